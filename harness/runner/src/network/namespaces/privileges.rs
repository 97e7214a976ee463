//! Privileges for creating networks. An unprivileged user obtains them in a user namespace; see
//! `user_namespaces(7)`.

use std::sync::OnceLock;
use std::{fs, io};

use caps::{CapSet, Capability};
use nix::sched::{CloneFlags, unshare};
use nix::unistd::{getegid, geteuid};

use crate::network::namespaces::tools::{find, run};

/// Sysctls that can disable user namespaces, as (name, disabling value, enabling value).
const SYSCTLS: [(&str, &str, &str); 3] = [
    ("kernel.apparmor_restrict_unprivileged_userns", "1", "0"),
    ("kernel.unprivileged_userns_clone", "0", "1"),
    ("user.max_user_namespaces", "0", "15000"),
];

/// Acquires the privileges needed to create a [`Router`](crate::network::namespaces::Router). The first call
/// must happen before the process starts any threads. The process keeps its user ID, files and network.
///
/// # Errors
/// Fails if this machine does not allow network namespaces. The error explains why and how to enable them.
pub fn acquire() -> Result<(), &'static io::Error> {
    static ACQUIRED: OnceLock<io::Result<()>> = OnceLock::new();
    ACQUIRED.get_or_init(try_acquire).as_ref().copied()
}

fn try_acquire() -> io::Result<()> {
    let nft = find("nft")?;
    let ip = find("ip")?;
    let has = |right| caps::has_cap(None, CapSet::Effective, right).unwrap_or(false);
    let is_root = has(Capability::CAP_SYS_ADMIN) && has(Capability::CAP_NET_ADMIN);
    // Entering a user namespace cannot be undone, so test the required features in subprocesses first.
    let flags = if is_root { "-n" } else { "-Urn" };
    run("unshare", &[flags, "true"], "").map_err(|error| forbidden(&error))?;
    let no_module = |error| io::Error::other(format!("{error}; try: sudo modprobe -a veth nf_tables"));
    run("unshare", &[flags, &ip.to_string_lossy(), "link", "add", "type", "veth"], "").map_err(no_module)?;
    run("unshare", &[flags, &nft.to_string_lossy(), "add table inet test"], "").map_err(no_module)?;
    if is_root {
        Ok(())
    } else {
        enter().map_err(|error| io::Error::other(format!("cannot enter a user namespace: {error}")))
    }
}

fn enter() -> io::Result<()> {
    let user = geteuid();
    let group = getegid();
    unshare(CloneFlags::CLONE_NEWUSER)?;
    // Keep the same IDs as outside, because many databases refuse to run as root.
    fs::write("/proc/self/setgroups", "deny")?;
    fs::write("/proc/self/uid_map", format!("{user} {user} 1"))?;
    fs::write("/proc/self/gid_map", format!("{group} {group} 1"))?;
    // Make the capability ambient, so that `ip` and `nft` inherit it.
    let pass_on = |set| caps::raise(None, set, Capability::CAP_NET_ADMIN).map_err(io::Error::other);
    [CapSet::Inheritable, CapSet::Ambient].into_iter().try_for_each(pass_on)
}

fn forbidden(error: &io::Error) -> io::Error {
    let value =
        |name: &str| fs::read_to_string(format!("/proc/sys/{}", name.replace('.', "/"))).unwrap_or_default();
    let remedy = match SYSCTLS.iter().find(|(name, forbids, _)| value(name).trim() == *forbids) {
        Some((name, _, allows)) => format!("allow them with: sudo sysctl {name}={allows}"),
        None => "in Docker, allow them with: docker run --privileged".to_owned(),
    };
    io::Error::other(format!("user namespaces are forbidden here ({error}); {remedy}"))
}
