//! Raw system calls. The filter lets every call from the stub through.

use core::arch::asm;

use super::super::layout::number;

pub const EINTR: i64 = 4;
pub const EAGAIN: i64 = 11;
pub const ENOMEM: i64 = 12;
pub const EACCES: i64 = 13;
pub const ETIMEDOUT: i64 = 110;
pub const EINPROGRESS: i64 = 115;

pub const WRITABLE: u64 = 3;
pub const EXECUTABLE: u64 = 5;
pub const MADV_WIPEONFORK: u64 = 18;

pub type Arguments = [u64; 6];

/// Returns the call's result, or its negated error number.
pub unsafe fn syscall(number: i64, &[first, second, third, fourth, fifth, sixth]: &Arguments) -> i64 {
    let result;
    // SAFETY: these are the registers of the kernel's calling convention. The caller vouches for the call itself.
    unsafe {
        asm!(
            "syscall",
            inlateout("rax") number => result,
            in("rdi") first, in("rsi") second, in("rdx") third, in("r10") fourth, in("r8") fifth, in("r9") sixth,
            lateout("rcx") _, lateout("r11") _,
            options(nostack),
        );
    }
    result
}

/// Maps private memory, at `address` if that is free.
pub fn map(address: u64, bytes: usize, protection: u64) -> i64 {
    const PRIVATE_AND_ANONYMOUS: u64 = 0x22;
    // SAFETY: without `MAP_FIXED`, the call replaces nothing.
    unsafe { syscall(number::MMAP, &[address, bytes as u64, protection, PRIVATE_AND_ANONYMOUS, u64::MAX, 0]) }
}
