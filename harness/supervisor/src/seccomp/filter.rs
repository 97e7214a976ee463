//! The classic BPF program that selects which system calls the supervisor intercepts.

use std::sync::Arc;

use nix::libc::{self, BPF_ALU, BPF_AND, BPF_RET, sock_filter};

use super::bpf::{ARCH, NUMBER, ONLY_FILES, argument, load, skip_if, skip_unless, statement};
use super::rule::{Condition, Rule};
use crate::SupervisorError;

/// The value of `seccomp_data::arch` for the calls whose numbers we know (`AUDIT_ARCH_*`).
const ARCHITECTURE: Option<u32> = match () {
    () if cfg!(target_arch = "x86_64") => Some(0xC000_003E),
    () if cfg!(all(target_arch = "aarch64", target_endian = "little")) => Some(0xC000_00B7),
    () => None,
};

/// The instructions that send a call to the listener.
pub(super) fn notify(rule: &Rule) -> Vec<sock_filter> {
    let hint = if rule.is_only_for_files { ONLY_FILES } else { 0 };
    vec![statement(BPF_RET, libc::SECCOMP_RET_USER_NOTIF | hint)]
}

/// The first rule that applies to a call decides, and all other calls are allowed. `intercept` returns the instructions for
/// a call that is not refused.
pub(crate) fn compile(
    rules: &[Rule],
    intercept: fn(&Rule) -> Vec<sock_filter>,
) -> Result<Arc<[sock_filter]>, SupervisorError> {
    let needed = "an x86-64 or ARM64 processor";
    let architecture = ARCHITECTURE.ok_or(SupervisorError::Processor { needed })?;
    let allow = statement(BPF_RET, libc::SECCOMP_RET_ALLOW);
    let refuse = statement(BPF_RET, libc::SECCOMP_RET_ERRNO | libc::ENOSYS as u32);
    let mut program = vec![load(ARCH), skip_if(architecture, 1), allow];
    for rule in rules {
        // The body is built from its end, because a condition that fails skips all that follows it.
        let mut body = if rule.is_refused { vec![refuse] } else { intercept(rule) };
        for condition in rule.conditions.iter().rev() {
            body.splice(..0, check(*condition, body.len() as u8));
        }
        program.extend([load(NUMBER), skip_unless(rule.number as u32, body.len() as u8)]);
        program.extend(body);
    }
    program.push(allow);
    Ok(program.into())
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
