//! The root of the stub's own crate, which the build script compiles without the standard library.

#![no_std]
#![no_main]

#[path = "../layout.rs"]
mod layout;
#[path = "mod.rs"]
mod stub;

// The order and the size of the first six jumps are those of the entry points in `layout`.
core::arch::global_asm!(
    ".section .entries, \"ax\"",
    ".globl _start",
    "_start: jmp {start}",
    ".balign 8; jmp 2f",
    ".balign 8; jmp {clock_gettime}",
    ".balign 8; jmp {gettimeofday}",
    ".balign 8; jmp {time}",
    ".balign 8; jmp 3f",
    // This takes the place of a `syscall` instruction, so it preserves all registers except rax, rcx and r11. The address after
    // that instruction is in rcx, and the stack to use in r11. The function may change the return address.
    ".macro in_place_of_syscall function",
    "xchg rsp, r11; push r11",
    "push rcx; push r9; push r8; push r10; push rdx; push rsi; push rdi",
    "mov rdi, rax; mov rsi, rsp; lea rdx, [rsp + 48]",
    "push rbp; mov rbp, rsp; and rsp, -16; sub rsp, 256",
    ".irp n, 0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15; movaps [rsp + 16 * \\n], xmm\\n; .endr",
    "call \\function",
    ".irp n, 0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15; movaps xmm\\n, [rsp + 16 * \\n]; .endr",
    "leave",
    "pop rdi; pop rsi; pop rdx; pop r10; pop r8; pop r9; pop rcx",
    "pop rsp",
    "jmp rcx",
    ".endm",
    "2: in_place_of_syscall {call}",
    "3: in_place_of_syscall {shortcut}",
    // The compiler expects the C library to provide these.
    ".globl memcpy, memset",
    "memcpy: mov rax, rdi; mov rcx, rdx; rep movsb; ret",
    "memset: mov r8, rdi; mov eax, esi; mov rcx, rdx; rep stosb; mov rax, r8; ret",
    start = sym stub::start,
    call = sym stub::call,
    shortcut = sym stub::shortcut,
    clock_gettime = sym stub::clock_gettime,
    gettimeofday = sym stub::gettimeofday,
    time = sym stub::time,
);

#[panic_handler]
fn panic(_: &core::panic::PanicInfo<'_>) -> ! {
    // SAFETY: this instruction only raises SIGILL.
    unsafe { core::arch::asm!("ud2", options(noreturn)) }
}
