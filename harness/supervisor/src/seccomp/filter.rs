//! The classic BPF program that selects which system calls the supervisor intercepts.

use nix::libc::{self, BPF_ALU, BPF_AND, BPF_RET, sock_filter};

use super::bpf::{ARCH, NUMBER, ONLY_FILES, argument, load, skip_if, skip_unless, statement};
use super::rule::{Condition, Rule};

/// The value of `seccomp_data::arch` for the calls whose numbers we know (`AUDIT_ARCH_*`).
pub(super) const ARCHITECTURE: Option<u32> = match () {
    () if cfg!(target_arch = "x86_64") => Some(0xC000_003E),
    () if cfg!(all(target_arch = "aarch64", target_endian = "little")) => Some(0xC000_00B7),
    () => None,
};

/// The first rule that applies to a call decides, and all other calls are allowed.
pub(super) fn compile(architecture: u32, rules: &[Rule]) -> Vec<sock_filter> {
    let allow = statement(BPF_RET, libc::SECCOMP_RET_ALLOW);
    let mut program = vec![load(ARCH), skip_if(architecture, 1), allow];
    for rule in rules {
        let action = match rule.is_refused {
            true => libc::SECCOMP_RET_ERRNO | libc::ENOSYS as u32,
            false if rule.is_only_for_files => libc::SECCOMP_RET_USER_NOTIF | ONLY_FILES,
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
        skip_if(condition.value, instructions)
    } else {
        skip_unless(condition.value, instructions)
    };
    [load(argument(condition.index)), statement(BPF_ALU | BPF_AND, condition.mask), jump]
}
