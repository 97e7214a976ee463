//! The guests' seccomp filter. Any call that it does not list stops the calling thread.

use nix::libc::{self, BPF_RET, sock_filter};
use ordalia_supervisor::bpf::{ARCH, NUMBER, UNTRACED, argument, load, skip_if, skip_unless, statement};

/// `AUDIT_ARCH_X86_64`.
const ARCHITECTURE: u32 = 0xC000_003E;

/// The calls that never block, and whose results depend only on what the guests have done before.
#[rustfmt::skip]
pub(super) const PASSING: &[i64] = {
    use libc::*;
    &[
        // Memory.
        SYS_mmap, SYS_munmap, SYS_mprotect, SYS_madvise, SYS_mremap, SYS_brk, SYS_msync, SYS_mlock, SYS_mlock2, SYS_munlock,
        SYS_mlockall, SYS_munlockall, SYS_mincore, SYS_membarrier, SYS_pkey_alloc, SYS_pkey_free, SYS_pkey_mprotect,
        SYS_shmget, SYS_shmat, SYS_shmdt, SYS_shmctl, SYS_memfd_create, SYS_process_vm_readv, SYS_process_vm_writev,
        // The state of a thread or a process.
        SYS_rt_sigprocmask, SYS_rt_sigaction, SYS_rt_sigreturn, SYS_rt_sigpending, SYS_sigaltstack, SYS_set_tid_address,
        SYS_set_robust_list, SYS_get_robust_list, SYS_arch_prctl, SYS_prctl, SYS_personality, SYS_uname, SYS_umask,
        SYS_getpid, SYS_gettid, SYS_getppid, SYS_getpgrp, SYS_getpgid, SYS_setpgid, SYS_getsid, SYS_setsid,
        SYS_getuid, SYS_geteuid, SYS_getgid, SYS_getegid, SYS_getgroups, SYS_getresuid, SYS_getresgid, SYS_capget, SYS_capset,
        SYS_setuid, SYS_setgid, SYS_setreuid, SYS_setregid, SYS_setresuid, SYS_setresgid, SYS_setfsuid, SYS_setfsgid,
        SYS_setgroups, SYS_prlimit64, SYS_getrlimit, SYS_setrlimit, SYS_clock_getres, SYS_sched_getparam,
        SYS_sched_getscheduler, SYS_sched_get_priority_min, SYS_sched_get_priority_max,
        // Descriptors.
        SYS_close, SYS_close_range, SYS_dup, SYS_dup2, SYS_dup3, SYS_pipe, SYS_pipe2, SYS_socketpair, SYS_eventfd, SYS_eventfd2,
        SYS_epoll_create, SYS_epoll_create1, SYS_epoll_ctl, SYS_inotify_init, SYS_inotify_init1, SYS_inotify_add_watch,
        SYS_inotify_rm_watch,
        // Files and directories.
        SYS_lseek, SYS_fallocate, SYS_fadvise64, SYS_readahead, SYS_sync_file_range, SYS_getdents, SYS_getdents64, SYS_getcwd,
        SYS_chdir, SYS_fchdir, SYS_access, SYS_faccessat, SYS_faccessat2, SYS_readlink, SYS_readlinkat, SYS_symlink,
        SYS_symlinkat, SYS_mknod, SYS_mknodat, SYS_chmod, SYS_fchmod, SYS_fchmodat, SYS_chown, SYS_fchown, SYS_lchown,
        SYS_fchownat, SYS_getxattr, SYS_lgetxattr, SYS_fgetxattr, SYS_setxattr, SYS_lsetxattr, SYS_fsetxattr, SYS_listxattr,
        SYS_llistxattr, SYS_flistxattr, SYS_removexattr, SYS_lremovexattr, SYS_fremovexattr, SYS_io_setup, SYS_io_destroy, SYS_io_cancel,
    ]
};

/// The calls that standard libraries try all the time, and do without. They fail with `ENOSYS` and are not reported.
const PROBED: &[i64] =
    &[libc::SYS_rseq, libc::SYS_statx, libc::SYS_clone3, libc::SYS_copy_file_range, libc::SYS_pidfd_open];

/// The other calls that fail with `ENOSYS`, as on an older kernel.
#[rustfmt::skip]
pub(super) const ABSENT: &[i64] = {
    use libc::*;
    /// `io_pgetevents`, `cachestat`, `statmount` and `listmount`, for which the C library has no names yet.
    const UNNAMED: [i64; 4] = [333, 451, 457, 458];
    &[
        SYS_io_uring_setup, SYS_pidfd_send_signal, SYS_pidfd_getfd, SYS_futex_waitv, SYS_get_mempolicy, SYS_set_mempolicy, SYS_mbind,
        SYS_move_pages, SYS_migrate_pages, SYS_sched_getattr, SYS_sched_setattr, SYS_name_to_handle_at, SYS_userfaultfd,
        SYS_perf_event_open, SYS_landlock_create_ruleset, SYS_fchmodat2, SYS_mseal, SYS_kcmp, SYS_keyctl, SYS_add_key,
        SYS_request_key, UNNAMED[0], UNNAMED[1], UNNAMED[2], UNNAMED[3],
    ]
};

/// The calls that fail with `EPERM`, as they do for an ordinary user in a container.
#[rustfmt::skip]
pub(super) const FORBIDDEN: &[i64] = {
    use libc::*;
    &[
        SYS_unshare, SYS_setns, SYS_mount, SYS_umount2, SYS_chroot, SYS_pivot_root, SYS_ptrace, SYS_bpf, SYS_settimeofday,
        SYS_clock_settime, SYS_sethostname, SYS_setdomainname, SYS_reboot, SYS_syslog,
    ]
};

/// The commands of `fcntl` that wait for a lock. All others pass.
pub(super) const WAITING_LOCKS: [i32; 2] = [libc::F_SETLKW, libc::F_OFD_SETLKW];

/// The requests of `ioctl` that pass, because they are frequent and mean the same for every descriptor.
const PASSING_REQUESTS: [u32; 5] = [
    libc::FIONBIO as u32,
    libc::FIOCLEX as u32,
    libc::FIONCLEX as u32,
    libc::TCGETS as u32,
    libc::FS_IOC_GETFLAGS as u32,
];

/// The calls that pass if the supervisor has marked them with [`UNTRACED`].
const MARKABLE: &[i64] = {
    use libc::*;
    &[SYS_read, SYS_write, SYS_pread64, SYS_openat, SYS_newfstatat, SYS_pidfd_open, SYS_pidfd_getfd]
};

/// The `maxevents`, `timeout` and `sigmask` of the `epoll_pwait` that Go's scheduler makes whenever it looks for work. It is never
/// a busy wait, so it passes.
const GO_POLL: [(u32, u32); 3] = [(argument(2), 128), (argument(3), 0), (argument(4), 0)];

const PASS: u32 = libc::SECCOMP_RET_ALLOW;
const STOP: u32 = libc::SECCOMP_RET_TRACE;

/// Lets a call pass if the words at these offsets have these values, and takes another action otherwise.
fn pass_if(number: i64, conditions: &[(u32, u32)], otherwise: u32) -> Vec<sock_filter> {
    let mut body = Vec::new();
    for &(offset, value) in conditions {
        body.extend([load(offset), skip_if(value, 1), statement(BPF_RET, otherwise)]);
    }
    body.push(statement(BPF_RET, PASS));
    body.insert(0, skip_unless(number as u32, body.len() as u8));
    body
}

pub(super) fn compile() -> Vec<sock_filter> {
    let fail = |errno: i32| libc::SECCOMP_RET_ERRNO | errno as u32;

    // The calls of 32-bit programs have other numbers.
    let refuse = statement(BPF_RET, fail(libc::ENOSYS));
    let mut program = vec![load(ARCH), skip_if(ARCHITECTURE, 1), refuse, load(NUMBER)];

    let upper_half = argument(0) + 4;
    for number in MARKABLE {
        let unmarked = if PROBED.contains(number) { fail(libc::ENOSYS) } else { STOP };
        program.extend(pass_if(*number, &[(upper_half, UNTRACED)], unmarked));
    }
    program.extend(pass_if(libc::SYS_epoll_pwait, &GO_POLL, STOP));

    let by_argument = [
        (libc::SYS_fcntl, WAITING_LOCKS.map(|command| command as u32).to_vec(), STOP, PASS),
        (libc::SYS_ioctl, PASSING_REQUESTS.to_vec(), PASS, STOP),
    ];
    for (number, values, for_these, for_others) in by_argument {
        let mut body = vec![load(argument(1))];
        for value in values {
            body.extend([skip_unless(value, 1), statement(BPF_RET, for_these)]);
        }
        body.push(statement(BPF_RET, for_others));
        program.push(skip_unless(number as u32, body.len() as u8));
        program.extend(body);
    }

    // Code from a file may need breakpoints.
    let is_set =
        |flag: i32, jt, jf| sock_filter { jt, jf, ..statement(libc::BPF_JMP | libc::BPF_JSET, flag as u32) };
    let body = [
        load(argument(2)),
        is_set(libc::PROT_EXEC, 0, 3),
        load(argument(3)),
        is_set(libc::MAP_ANONYMOUS, 1, 0),
        statement(BPF_RET, STOP),
        statement(BPF_RET, PASS),
    ];
    program.push(skip_unless(libc::SYS_mmap as u32, body.len() as u8));
    program.extend(body);

    for (numbers, action) in [(PASSING, PASS), (PROBED, fail(libc::ENOSYS))] {
        for number in numbers {
            program.extend([skip_unless(*number as u32, 1), statement(BPF_RET, action)]);
        }
    }
    program.push(statement(BPF_RET, STOP));
    program
}
