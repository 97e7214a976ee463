//! The namespaces of the guests, and the start of the first one.
//!
//! The files of the machine are read-only, except for a private copy of the working directory. The network namespace is empty.
//! `/tmp`, `/run` and `/dev` are new file systems in
//! memory, and `/sys` has only a few made-up files.

use std::ffi::OsString;
use std::fs::{self, File};
use std::io;
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::linux::net::SocketAddrExt;
use std::os::unix::fs::{MetadataExt, PermissionsExt, symlink};
use std::os::unix::net::{SocketAddr, UnixListener};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{self, Command};

use nix::errno::Errno;
use nix::fcntl::{OFlag, open};
use nix::libc;
use nix::mount::{MntFlags, MsFlags, mount, umount2};
use nix::sched::{CloneFlags, CpuSet, sched_getaffinity, sched_setaffinity, unshare};
use nix::sys::personality::{self, Persona};
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use nix::sys::signal::{Signal, raise};
use nix::sys::stat::{Mode, umask};
use nix::sys::{prctl, ptrace, statvfs};
use nix::unistd::{self, ForkResult, Pid};

use super::{filter, interface, sys};
use crate::{Failure, GUEST_DIRECTORY, GUEST_OUTPUT, Settings};

/// The directory that `TMPDIR` points to. It is writable even if `/tmp` is the host's.
const TEMPORARY_DIRECTORY: &str = "/run/tmp";

/// The id that root has inside. Many databases refuse to run as root, and programs expect an id that has a name.
const NOBODY: u32 = 65_534;

const DEVICES: [&str; 5] = ["null", "zero", "full", "random", "urandom"];

/// The limits of the guests are fixed, because programs size their tables by them.
const MAX_FILES: u64 = 16_384;
const STACK_BYTES: u64 = 8 << 20;

/// Binds this process and all guests to the processor that the fewest engines use, as long as the result is kept.
///
/// The engine and a guest take turns thousands of times in a second, which is several times faster on one processor.
pub(super) fn claim_processor() -> Option<UnixListener> {
    const MAX_SHARERS: usize = 64;
    let this = Pid::from_raw(0);
    let allowed = sched_getaffinity(this).ok()?;
    for round in 0..MAX_SHARERS {
        for processor in (0..CpuSet::count()).filter(|processor| allowed.is_set(*processor) == Ok(true)) {
            // An abstract socket is a lock that needs no file, and that ends with its process.
            let name = SocketAddr::from_abstract_name(format!("ordalia-engine-{processor}-{round}")).ok()?;
            if let Ok(claim) = UnixListener::bind_addr(&name) {
                let mut chosen = CpuSet::new();
                chosen.set(processor).ok()?;
                sched_setaffinity(this, &chosen).ok()?;
                return Some(claim);
            }
        }
    }
    None
}

/// Creates the namespaces, and returns in their process 1. The calling process only waits for that process.
#[expect(unsafe_code, reason = "a fork: see the SAFETY comment")]
pub(super) fn enter(settings: &Settings) -> Result<(), Failure> {
    let inside = |id: u32| if id == 0 { NOBODY } else { id };
    let user = unistd::geteuid().as_raw();
    let group = unistd::getegid().as_raw();
    let kinds = CloneFlags::CLONE_NEWUSER
        | CloneFlags::CLONE_NEWNS
        | CloneFlags::CLONE_NEWPID
        | CloneFlags::CLONE_NEWNET
        | CloneFlags::CLONE_NEWUTS
        | CloneFlags::CLONE_NEWIPC;
    unshare(kinds).map_err(Failure::unavailable("create a user namespace"))?;
    fs::write("/proc/self/setgroups", "deny")
        .and_then(|()| fs::write("/proc/self/uid_map", format!("{} {user} 1", inside(user))))
        .and_then(|()| fs::write("/proc/self/gid_map", format!("{} {group} 1", inside(group))))
        .map_err(Failure::unavailable("use a user namespace"))?;

    // Each of the two processes dies with its parent. If the controller has died before, its closed pipe ends the engine.
    prctl::set_pdeathsig(Signal::SIGKILL).map_err(Failure::internal("tie its lifetime to the controller"))?;
    // SAFETY: `unshare` fails with `CLONE_NEWUSER` in a multi-threaded process, and no thread has started since.
    if let ForkResult::Parent { child } = unsafe { sys::fork() }.map_err(Failure::internal("fork"))? {
        let (_, status) =
            sys::wait(Some(child.as_raw()), 0).map_err(Failure::internal("wait for its child"))?;
        process::exit(exit_status(status));
    }
    prctl::set_pdeathsig(Signal::SIGKILL).map_err(Failure::internal("tie its lifetime to the controller"))?;

    interface::disable_autoconfiguration();
    mount_all(settings).map_err(Failure::unavailable("mount the guests' file systems"))?;
    set_up_machine().map_err(Failure::unavailable("set up the network namespace"))
}

/// The status with which a shell would report the end of a process.
pub(super) fn exit_status(status: i32) -> i32 {
    if libc::WIFEXITED(status) { libc::WEXITSTATUS(status) } else { 128 + libc::WTERMSIG(status) }
}

fn mount_all(settings: &Settings) -> io::Result<()> {
    mount(None::<&str>, "/", None::<&str>, MsFlags::MS_REC | MsFlags::MS_PRIVATE, None::<&str>)?;
    // This mount must come first: the kernel refuses a writable `/proc` once the old one is read-only.
    let flags = MsFlags::MS_NOSUID | MsFlags::MS_NODEV | MsFlags::MS_NOEXEC;
    mount(Some("proc"), "/proc", Some("proc"), flags, None::<&str>)?;
    sys::make_read_only(c"/")?;
    mount(None::<&str>, "/proc", None::<&str>, flags | MsFlags::MS_REMOUNT | MsFlags::MS_BIND, None::<&str>)?;

    // If the user is root, the kernel would let a guest change the settings of the machine through these.
    for settings in [c"/proc/sys", c"/proc/sysrq-trigger", c"/proc/irq", c"/proc/bus", c"/proc/fs"] {
        match mount(Some(settings), settings, None::<&str>, MsFlags::MS_BIND, None::<&str>) {
            Err(Errno::ENOENT) => {}
            bound => bound.and_then(|()| sys::make_read_only(settings))?,
        }
    }

    let mut visible = settings.visible.clone();
    visible.push(settings.working_directory.clone());
    // A user who works directly in /tmp needs all of it.
    if !visible.iter().any(|path| path == Path::new("/tmp")) {
        replace_directory("/tmp", &entries_of("/tmp", &visible))?;
    }
    replace_directory("/run", &entries_of("/run", &visible))?;
    replace_directory("/dev", &DEVICES.map(OsString::from))?;
    // A new file system has the sticky bit. With that, only the owner of a device could open it as `>/dev/null` does.
    fs::set_permissions("/dev", fs::Permissions::from_mode(0o755))?;
    replace_directory("/sys", &[])?;

    for directory in [GUEST_DIRECTORY, TEMPORARY_DIRECTORY, "/dev/shm", "/sys/devices/system/cpu/cpu0"] {
        fs::create_dir_all(directory)?;
    }
    for (name, descriptor) in [("fd", ""), ("stdin", "/0"), ("stdout", "/1"), ("stderr", "/2")] {
        symlink(format!("/proc/self/fd{descriptor}"), Path::new("/dev").join(name))?;
    }
    // On multiple processors, runtimes such as Go's spin without making system calls.
    for name in ["online", "possible", "present"] {
        fs::write(Path::new("/sys/devices/system/cpu").join(name), "0\n")?;
    }
    for (name, text) in &settings.files {
        fs::write(Path::new(GUEST_DIRECTORY).join(name), text)?;
    }
    Ok(())
}

/// Covers the working directory with an overlay, so that the guests' changes to it stay in memory. Returns the overlay's device.
///
/// Fails if the directory contains a mount point, or if the kernel allows no overlay in a user namespace. It then stays read-only.
pub(super) fn mount_private_copy(directory: &Path) -> io::Result<u64> {
    let [changes, scratch] = ["/run/overlay/changes", "/run/overlay/scratch"];
    fs::create_dir_all(changes)?;
    fs::create_dir_all(scratch)?;
    // The directory's own path could contain the separators of the options.
    let original = File::open(directory)?;
    let options = format!(
        "userxattr,lowerdir=/proc/self/fd/{},upperdir={changes},workdir={scratch}",
        original.as_raw_fd()
    );
    mount(Some("overlay"), directory, Some("overlay"), MsFlags::MS_NOATIME, Some(options.as_str()))?;
    Ok(fs::metadata(directory)?.dev())
}

/// Uncovers the working directory, whose original files are the inputs of the run.
pub(super) fn unmount_private_copy(directory: &Path) -> Result<(), Failure> {
    umount2(directory, MntFlags::MNT_DETACH).map_err(Failure::internal("unmount the working directory"))
}

/// The names of the entries of a directory that contain one of these paths, in order.
fn entries_of(directory: &str, paths: &[PathBuf]) -> Vec<OsString> {
    let mut names = Vec::new();
    for path in paths {
        let first = path.strip_prefix(directory).ok().and_then(|rest| rest.iter().next());
        names.extend(first.map(OsString::from));
    }
    names.sort();
    names.dedup();
    names
}

/// Covers a directory with an empty file system in memory, and shows some of its former entries in it.
fn replace_directory(directory: &str, kept: &[OsString]) -> io::Result<()> {
    let mut handles: Vec<(PathBuf, OwnedFd)> = Vec::new();
    for name in kept {
        let path = Path::new(directory).join(name);
        if let Ok(handle) = open(&path, OFlag::O_PATH | OFlag::O_CLOEXEC, Mode::empty()) {
            handles.push((path, handle));
        }
    }
    mount(Some("tmpfs"), directory, Some("tmpfs"), MsFlags::MS_NOATIME, None::<&str>)?;
    for (path, handle) in handles {
        let source = PathBuf::from(format!("/proc/self/fd/{}", handle.as_raw_fd()));
        if source.is_dir() {
            fs::create_dir(&path)?
        } else {
            fs::write(&path, "")?
        }
        mount(Some(&source), &path, None::<&str>, MsFlags::MS_BIND | MsFlags::MS_REC, None::<&str>)?;
    }
    Ok(())
}

fn set_up_machine() -> io::Result<()> {
    unistd::sethostname("localhost")?;
    // No packet uses the loopback interface, but programs look for it.
    interface::bring_up("lo")?;
    // The engine has a descriptor for each socket of each guest.
    let (_, most_files) = getrlimit(Resource::RLIMIT_NOFILE)?;
    Ok(setrlimit(Resource::RLIMIT_NOFILE, most_files, most_files)?)
}

/// Fails if the files of the guests have used up their memory, because then their writes have failed.
pub(super) fn check_space() -> Result<(), Failure> {
    let space = statvfs::statvfs(GUEST_DIRECTORY)
        .map_err(Failure::internal("measure the size of the guests' files"))?;
    if space.blocks_available() * 100 < space.blocks() {
        return Err(Failure::Internal(
            "the guests' files have filled half of the machine's memory".to_owned(),
        ));
    }
    Ok(())
}

/// Forks the first guest, and returns its id. It stops itself with SIGSTOP before it installs its filter.
#[expect(unsafe_code, reason = "a fork: see the SAFETY comment")]
pub(super) fn start_first_guest(settings: &Settings) -> Result<i32, Failure> {
    // SAFETY: this is the single-threaded child of the fork in `enter`, and the tracer never starts a thread.
    match unsafe { sys::fork() }.map_err(Failure::internal("fork"))? {
        ForkResult::Parent { child } => Ok(child.as_raw()),
        ForkResult::Child => {
            let Err(error) = become_guest(settings);
            let _ = unistd::write(
                io::stderr(),
                format!("cannot start {:?}: {error}\n", settings.command).as_bytes(),
            );
            process::exit(127)
        }
    }
}

fn become_guest(settings: &Settings) -> io::Result<std::convert::Infallible> {
    let output =
        File::options().create(true).append(true).open(Path::new(GUEST_DIRECTORY).join(GUEST_OUTPUT))?;
    unistd::dup2_stdin(File::open("/dev/null")?)?;
    unistd::dup2_stdout(&output)?;
    unistd::dup2_stderr(&output)?;
    unistd::setsid()?;
    umask(Mode::S_IWGRP | Mode::S_IWOTH);
    sys::reset_inheritance()?;
    std::env::set_current_dir(&settings.working_directory)?;

    for (resource, wanted) in [
        (Resource::RLIMIT_NOFILE, MAX_FILES),
        (Resource::RLIMIT_STACK, STACK_BYTES),
        (Resource::RLIMIT_CORE, 0),
    ] {
        let (_, most) = getrlimit(resource)?;
        let hard = if resource == Resource::RLIMIT_STACK { most } else { wanted.min(most) };
        setrlimit(resource, wanted.min(most), hard)?;
    }
    personality::set(Persona::ADDR_NO_RANDOMIZE)?;

    let (program, arguments) = settings.command.split_first().ok_or(io::ErrorKind::InvalidInput)?;
    let mut command = Command::new(program);
    command.args(arguments).env_clear().envs(&settings.environment).env("TMPDIR", TEMPORARY_DIRECTORY);
    let filter = filter::compile();
    ptrace::traceme()?;
    raise(Signal::SIGSTOP)?;
    prctl::set_no_new_privs()?;
    sys::restrict(&filter)?;
    Err(command.exec())
}
