//! Classic BPF instructions, used to build seccomp filters.

use nix::libc::{BPF_ABS, BPF_JEQ, BPF_JMP, BPF_LD, BPF_W, sock_filter};

/// The offset of the system call number in `seccomp_data`.
pub const NUMBER: u32 = 0;

/// The offset of the architecture in `seccomp_data`.
pub const ARCH: u32 = 4;

/// The offset of the lower half of the instruction's address in `seccomp_data`.
pub const INSTRUCTION: u32 = 8;

/// A hint in the data of a notifying action: the call matters only if its first argument is a regular file. The kernel ignores it,
/// but the deterministic engine skips the other notifications.
pub const ONLY_FILES: u32 = 2;

/// A mark in the upper half of a descriptor argument: the deterministic engine and a clock need not intercept the call.
pub const UNTRACED: u32 = 0xA5C3_0DA1;

/// Returns the offset in `seccomp_data` of the lower half of the argument at the given zero-based index.
pub const fn argument(index: u32) -> u32 {
    16 + 8 * index
}

/// Builds a non-jump instruction.
pub fn statement(code: u32, k: u32) -> sock_filter {
    sock_filter { code: code as u16, jt: 0, jf: 0, k }
}

/// Loads the word at an offset of `seccomp_data`.
pub fn load(offset: u32) -> sock_filter {
    statement(BPF_LD | BPF_W | BPF_ABS, offset)
}

/// Skips the given number of instructions if the loaded word equals `value`.
pub fn skip_if(value: u32, instructions: u8) -> sock_filter {
    sock_filter { jt: instructions, ..statement(BPF_JMP | BPF_JEQ, value) }
}

/// Skips the given number of instructions unless the loaded word equals `value`.
pub fn skip_unless(value: u32, instructions: u8) -> sock_filter {
    sock_filter { jf: instructions, ..statement(BPF_JMP | BPF_JEQ, value) }
}
