//! The program in classic BPF that decides which system calls the supervisor sees.

use nix::libc::{self, BPF_ABS, BPF_ALU, BPF_AND, BPF_JEQ, BPF_JMP, BPF_LD, BPF_RET, BPF_W, sock_filter};

use super::rule::{Condition, Rule};

/// The value of `seccomp_data::arch` for the calls whose numbers we know (`AUDIT_ARCH_*`).
pub(super) const ARCHITECTURE: Option<u32> = match () {
    () if cfg!(target_arch = "x86_64") => Some(0xC000_003E),
    () if cfg!(all(target_arch = "aarch64", target_endian = "little")) => Some(0xC000_00B7),
    () => None,
};

/// Offsets in `seccomp_data`. Of an argument, the lower half comes first.
const NUMBER: u32 = 0;
const ARCH: u32 = 4;
const ARGUMENTS: u32 = 16;

/// The first rule that applies to a call decides, and all other calls are allowed.
pub(super) fn compile(architecture: u32, rules: &[Rule]) -> Vec<sock_filter> {
    let allow = statement(BPF_RET, libc::SECCOMP_RET_ALLOW);
    let mut program = vec![load(ARCH), sock_filter { jt: 1, ..skip_unless(architecture, 0) }, allow];
    for rule in rules {
        let action = match rule.is_refused {
            true => libc::SECCOMP_RET_ERRNO | libc::ENOSYS as u32,
            false => libc::SECCOMP_RET_USER_NOTIF,
        };
        // The body is built from its end, because a condition that fails skips all that follows it.
        let mut body = vec![statement(BPF_RET, action)];
        for condition in rule.conditions.iter().rev() {
            body.splice(..0, check(*condition, body.len() as u8));
        }
        program.extend([load(NUMBER), skip_unless(rule.number as u32, body.len() as u8)]);
        program.extend(body);
    }
    program.push(allow);
    program
}

/// Skips so many instructions unless a condition holds.
fn check(condition: Condition, instructions: u8) -> [sock_filter; 3] {
    let jump = if condition.is_negated {
        sock_filter { jt: instructions, ..skip_unless(condition.value, 0) }
    } else {
        skip_unless(condition.value, instructions)
    };
    [load(ARGUMENTS + 8 * condition.index), statement(BPF_ALU | BPF_AND, condition.mask), jump]
}

fn statement(code: u32, k: u32) -> sock_filter {
    sock_filter { code: code as u16, jt: 0, jf: 0, k }
}

fn load(offset: u32) -> sock_filter {
    statement(BPF_LD | BPF_W | BPF_ABS, offset)
}

/// Skips so many instructions unless the loaded word has this value.
fn skip_unless(value: u32, instructions: u8) -> sock_filter {
    sock_filter { jf: instructions, ..statement(BPF_JMP | BPF_JEQ, value) }
}
