//! Decides how the supervisor responds to a system call, given the active faults.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use nix::errno::Errno;
use serde::{Deserialize, Serialize};

use crate::access::Access;
use crate::call::{Call, ContentChange, FileName};
use crate::caller::{Caller, Extent};
use crate::clock::{FileTimes, Patch, Progress, Reading, Skew, Stat, Wait, true_time_ns};
use crate::crash_points::{CrashCountdown, CrashPointFilter, Step, Steps};
use crate::data::{Inode, path_of};
use crate::interruptions::Interruptions;
use crate::seccomp::{Notification, SyscallResponse};
use crate::stalls::Stalls;
use crate::transient::{SinceError, TransientError, TransientProgress};
use crate::unsynced::{Descriptor, UnsyncedChanges};
use crate::write::Write;
use crate::{
    AioOperation, AioRequest, DataDirectory, FileChange, InterceptOptions, SupervisorError, restarts,
    short_write,
};

/// A fault that alters a running node's system calls. Disk faults apply only to the node's data directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SyscallFault {
    /// Every sync and synchronous write is delayed by this duration.
    SlowSyncs(Duration),
    /// The sync of a file that has both grown and been overwritten since its last sync blocks until the fault ends.
    HeldGrowth,
    /// Writes and allocations fail with `ENOSPC`.
    FullDisk,
    /// Writes fail with `EIO`.
    FailingWrites,
    /// Syncs and synchronous writes fail with `EIO`, leaving the data unsynced.
    FailingSyncs,
    /// A few calls fail or are short, and then the disk works again.
    Transient(TransientError),
    /// Some calls are delayed, while the node's other threads keep running.
    Stalls {
        /// The maximum delay of one call.
        longest: Duration,
        /// The seed for the choice of the calls and their delays.
        seed: u64,
    },
    /// The wall clock is skewed.
    Clock(Skew),
    /// Once the node reaches a crash point, all intercepted calls block. The caller must then kill the node.
    Stop(CrashCountdown),
}

/// The observed effect of a [`SyscallFault`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SyscallFaultEffect {
    /// The number of calls that were delayed, failed, were short, read the skewed clock, or timed out according to it.
    pub calls: u64,
    /// The last skewed time that the node read, in milliseconds since the Unix epoch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub read_ms: Option<i64>,
    /// How far the node's last clock reading was ahead of the true time, in milliseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ahead_ms: Option<i64>,
    /// The crash point at which the node has stopped, such as `after rename(log.tmp, log), before fsync(.)`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub point: Option<String>,
    /// What the node has done since a transient error. Absent until a call has been affected.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub since_error: Option<SinceError>,
}

#[derive(Debug)]
struct ActiveFault {
    disturbance: SyscallFault,
    since: Instant,
    effect: SyscallFaultEffect,
    transient: TransientProgress,
    stalls: Option<Stalls>,
}

impl ActiveFault {
    fn new(disturbance: SyscallFault) -> Self {
        Self {
            disturbance,
            since: Instant::now(),
            effect: SyscallFaultEffect::default(),
            transient: TransientProgress::default(),
            stalls: match disturbance {
                SyscallFault::Stalls { longest, seed } => Some(Stalls::new(longest, seed)),
                _ => None,
            },
        }
    }

    fn effect(&self) -> SyscallFaultEffect {
        SyscallFaultEffect { since_error: self.transient.since_error(), ..self.effect.clone() }
    }

    /// The error with which this fault fails an access, if any.
    fn fail(&mut self, access: Access) -> Option<Errno> {
        match self.disturbance {
            SyscallFault::FullDisk if access.needs_space() => Some(Errno::ENOSPC),
            SyscallFault::FailingWrites if access.writes() => Some(Errno::EIO),
            SyscallFault::FailingSyncs if access.syncs() && access != Access::SilentSync => Some(Errno::EIO),
            SyscallFault::Transient(error) => self.transient.fail(error, access),
            _ => None,
        }
    }

    /// Whether this fault shortens the next write.
    fn shortens(&mut self) -> bool {
        matches!(self.disturbance, SyscallFault::Transient(error) if self.transient.shortens(error))
    }

    /// How far this fault sets the wall clock ahead now, in nanoseconds.
    fn ahead_ns(&self) -> i64 {
        match self.disturbance {
            SyscallFault::Clock(skew) => skew.ahead_ns(self.since.elapsed()),
            _ => 0,
        }
    }
}

pub(crate) enum Decision {
    SyscallResponse(SyscallResponse),
    /// The call is decided again at this time, or when a fault ends.
    Wait(Instant),
}

impl Decision {
    fn is_failure(&self) -> bool {
        matches!(self, Self::SyscallResponse(SyscallResponse::Fail(_)))
    }
}

const CONTINUE: Decision = Decision::SyscallResponse(SyscallResponse::Continue);

/// How long a blocked call is held before it is decided again.
const HOLD: Duration = Duration::from_secs(3600);

/// All that the supervisor and its thread share.
#[derive(Debug)]
pub(crate) struct State {
    pub unsynced: UnsyncedChanges,
    pub interruptions: Interruptions,
    pub steps: Steps,
    data: DataDirectory,
    intercept: InterceptOptions,
    faults: BTreeMap<u64, ActiveFault>,
    /// Present if the clock is watched.
    patch: Option<Patch>,
    /// Why the clock of a process could not be changed.
    unpatched: Option<String>,
    /// Why a write could not be shortened.
    unshortened: Option<String>,
    file_times: FileTimes,
    /// What the node has given a deadline that follows only the true clock.
    true_timer: Option<&'static str>,
    /// Why the thread has ended.
    pub failure: Option<String>,
    pub is_over: bool,
}

impl State {
    pub(crate) fn new(data: &DataDirectory, intercept: InterceptOptions) -> Result<Self, SupervisorError> {
        Ok(Self {
            unsynced: UnsyncedChanges::new(data, intercept.directories),
            interruptions: Interruptions::default(),
            steps: Steps::default(),
            data: data.clone(),
            intercept,
            faults: BTreeMap::new(),
            patch: intercept.clock.then(Patch::new).transpose()?,
            unpatched: None,
            unshortened: None,
            file_times: FileTimes::default(),
            true_timer: None,
            failure: None,
            is_over: false,
        })
    }

    pub(crate) fn begin(&mut self, fault: u64, disturbance: SyscallFault) {
        if let SyscallFault::Clock(skew) = disturbance {
            self.file_times.begin(fault, skew);
        }
        self.faults.insert(fault, ActiveFault::new(disturbance));
    }

    pub(crate) fn effect(&self, fault: u64) -> SyscallFaultEffect {
        self.faults.get(&fault).map(ActiveFault::effect).unwrap_or_default()
    }

    pub(crate) fn end(&mut self, fault: u64) -> Result<SyscallFaultEffect, SupervisorError> {
        self.file_times.end(fault);
        let ended = self.faults.remove(&fault);
        if let Some(why) = &self.failure {
            return Err(SupervisorError::Ended(why.clone()));
        }
        let Some(ended) = ended else { return Ok(SyscallFaultEffect::default()) };
        if matches!(ended.disturbance, SyscallFault::Clock(_)) {
            if let Some(why) = &self.unpatched {
                return Err(SupervisorError::Clock(why.clone()));
            }
            if let Some(name) = self.true_timer {
                return Err(SupervisorError::Deadline(name));
            }
        }
        if matches!(ended.disturbance, SyscallFault::Transient(TransientError::ShortWrites(_)))
            && ended.effect.calls == 0
            && let Some(why) = self.unshortened.take()
        {
            return Err(SupervisorError::ShortWrite(why));
        }
        Ok(ended.effect())
    }

    /// See [`Supervisor::interference`](crate::Supervisor::interference).
    pub(crate) fn interference(&self) -> Option<String> {
        match self.true_timer {
            Some(name) if self.file_times.has_periods() => Some(SupervisorError::Deadline(name).to_string()),
            _ => self.interruptions.describe(),
        }
    }

    /// Returns the time until which a new call stalls before it is decided, if it does.
    pub(crate) fn stall(&mut self, notification: &Notification) -> Option<Instant> {
        self.faults.values_mut().find_map(|fault| {
            let until = fault.stalls.as_mut()?.choose(notification.number, Instant::now())?;
            fault.effect.calls += 1;
            Some(until)
        })
    }

    /// Decides a call. One that was delayed has the time of its first decision. Fails if the call cannot be inspected.
    pub(crate) fn decide(
        &mut self,
        notification: &Notification,
        since: Option<Instant>,
    ) -> io::Result<Decision> {
        let caller = Caller(notification.thread);
        self.unsynced.note_return(caller);
        let call = Call::new(notification.number, notification.arguments);
        let is_stopped = self.faults.values().any(|fault| fault.effect.point.is_some());
        if is_stopped || (self.intercept.steps && since.is_none() && self.stops_before(call, caller)) {
            return Ok(Decision::Wait(Instant::now() + HOLD));
        }
        match call {
            // Crash points alone need no undo log.
            Call::Write(_) | Call::Allocate { .. } | Call::Resize { .. } | Call::Sync { .. }
                if !self.intercept.files =>
            {
                if self.intercept.steps {
                    // Without an undo log, nothing depends on seeing the call.
                    let _ = self.only_observe(caller, call);
                }
                Ok(CONTINUE)
            }
            Call::Write(write) => self.write(caller, write, since),
            Call::Submit { list, count } => {
                self.submit(caller, &AioRequest::read_all(caller.memory(), list, count), since)
            }
            Call::Allocate { descriptor, change } => self.allocate(caller, descriptor, change),
            Call::Resize { file, length } => self.resize(caller, file, length),
            Call::Map { descriptor, is_writable } => self.map(caller, descriptor, is_writable),
            Call::MakeWritable { address, length } => self.make_writable(caller, address, length),
            Call::Sync { descriptor } => self.sync(caller, descriptor, since),
            Call::SyncMemory { address, length } => self.sync_memory(caller, address, length, since),
            Call::SyncAll { may_fail } => {
                let access = if may_fail { Access::Sync } else { Access::SilentSync };
                Ok(self.disturb(access, since).unwrap_or_else(|| self.sync_all()))
            }
            Call::ReadClock(reading) => Ok(self.read_clock(caller, reading)),
            Call::Wait(wait) => Ok(self.wait(caller, wait, since)),
            Call::SetTimer(timer) => {
                if timer.is_of_wall_clock(caller) {
                    self.true_timer = Some(timer.name);
                }
                Ok(CONTINUE)
            }
            Call::Stat(stat) => Ok(self.stat(caller, stat)),
            Call::SetFileTimes { address } => {
                self.file_times.note_given(caller, address);
                Ok(CONTINUE)
            }
            Call::SetSignalAction { signal, address } => {
                let is_risky = self.interruptions.note_action(caller, signal, address);
                if is_risky && notification.is_interruptible {
                    restarts::enable(caller, self.intercept);
                }
                Ok(CONTINUE)
            }
            Call::Start => self.patch.iter().try_for_each(|patch| patch.apply(caller)).map(|()| CONTINUE),
            Call::Rename { .. } | Call::Unlink(_) | Call::Send | Call::Other => Ok(CONTINUE),
        }
    }

    /// Counts the step that a call takes, and returns true if the node must stop before it.
    fn stops_before(&mut self, call: Call, caller: Caller) -> bool {
        let Some(step) = Step::inspect(call, caller, &self.data) else { return false };
        self.steps.advance(step);
        for fault in self.faults.values_mut() {
            if let SyscallFault::Stop(countdown) = &mut fault.disturbance
                && let Some(point) = self.steps.reach(countdown)
            {
                fault.effect.point = Some(point);
                return countdown.points != CrashPointFilter::AfterSend;
            }
        }
        false
    }

    /// Decides a call that could not be inspected, although its thread is alive.
    pub(crate) fn decide_unseen(&mut self, notification: &Notification, error: &io::Error) -> Decision {
        match Call::new(notification.number, notification.arguments) {
            Call::Start => self.unpatched = Some(error.to_string()),
            // With a closed descriptor or a wrong address, the call does nothing.
            _ if matches!(error.raw_os_error().map(Errno::from_raw), Some(Errno::ENOENT | Errno::EFAULT)) => {
            }
            _ => self.unsynced.sync_unseen(error),
        }
        CONTINUE
    }

    /// Reports a write or a sync that no fault can affect.
    fn only_observe(&mut self, caller: Caller, call: Call) -> io::Result<()> {
        let (Call::Write(Write { descriptor, .. }) | Call::Sync { descriptor }) = call else { return Ok(()) };
        let Some(file) = self.unsynced.look_up(caller.link(descriptor))? else { return Ok(()) };
        match call {
            Call::Write(write) => {
                self.unsynced.observe_write(caller, &file, write, caller.extent(write)?, false)
            }
            _ => self.unsynced.observe(&file, FileChange::Sync { has_failed: false }),
        }
        Ok(())
    }

    fn sync_all(&mut self) -> Decision {
        self.unsynced.observer.report(PathBuf::new(), None, FileChange::Sync { has_failed: false });
        self.unsynced.sync_all();
        CONTINUE
    }

    fn write(&mut self, caller: Caller, write: Write, since: Option<Instant>) -> io::Result<Decision> {
        let target = self.unsynced.look_up(caller.link(write.descriptor))?;
        let Some(file) = target.filter(|target| target.is_file) else { return Ok(CONTINUE) };
        let extent = caller.extent(write)?;
        let access = if extent.is_durable { Access::DurableWrite } else { Access::Write };
        if file.is_data
            && let Some(decision) = self.disturb(access, since)
        {
            if decision.is_failure() {
                self.unsynced.observe_write(caller, &file, write, extent, true);
            }
            return Ok(decision);
        }
        self.unsynced.write(caller, &file, extent);
        let short_length = if file.is_data { self.shorten(caller, write) } else { None };
        let length = short_length.map_or(extent.length, |length| length as u64);
        self.unsynced.observe_write(caller, &file, write, Extent { length, ..extent }, false);
        Ok(short_length
            .map_or(CONTINUE, |length| Decision::SyscallResponse(SyscallResponse::Return(length as i64))))
    }

    /// Carries out a part of a write if a fault demands that, and returns the length of that part.
    fn shorten(&mut self, caller: Caller, write: Write) -> Option<usize> {
        let fault = self.faults.values_mut().find_map(|fault| fault.shortens().then_some(fault))?;
        let length = short_write::perform(caller, write).unwrap_or_else(|error| {
            self.unshortened = Some(error.to_string());
            None
        })?;
        fault.effect.calls += 1;
        fault.transient.note_error();
        Some(length)
    }

    /// The completion of an asynchronous request cannot be seen. So one that syncs makes its whole file durable when it is
    /// submitted, which errs on the side of keeping data.
    fn submit(
        &mut self,
        caller: Caller,
        requests: &[AioRequest],
        since: Option<Instant>,
    ) -> io::Result<Decision> {
        let mut synced = Vec::new();
        for request in requests {
            let (decision, syncs) = match request.operation {
                AioOperation::Write => {
                    (self.write(caller, request.write, since)?, caller.extent(request.write)?.is_durable)
                }
                AioOperation::Sync => (self.sync(caller, request.descriptor, since)?, true),
                AioOperation::Other => continue,
            };
            if !matches!(decision, Decision::SyscallResponse(SyscallResponse::Continue)) {
                return Ok(decision);
            }
            if syncs {
                synced.extend(self.unsynced.look_up(caller.link(request.descriptor))?);
            }
        }
        for file in &synced {
            self.unsynced.sync(file);
        }
        Ok(CONTINUE)
    }

    fn allocate(&mut self, caller: Caller, descriptor: i32, change: ContentChange) -> io::Result<Decision> {
        let Some(file) = self.unsynced.look_up(caller.link(descriptor))? else { return Ok(CONTINUE) };
        if file.is_data
            && let Some(decision) = self.disturb(Access::Allocation, None)
        {
            return Ok(decision);
        }
        self.unsynced.note_lengths();
        match change {
            ContentChange::None => {}
            ContentChange::Zeros { offset, length } => self.unsynced.zero(caller, &file, offset, length),
            ContentChange::Other => self.unsynced.erase(caller, &file),
        }
        Ok(CONTINUE)
    }

    fn resize(&mut self, caller: Caller, file: FileName, length: u64) -> io::Result<Decision> {
        self.unsynced.note_lengths();
        // This keeps the link valid.
        let handle;
        let link = match file {
            FileName::Descriptor(descriptor) => caller.link(descriptor),
            FileName::Path { directory, address } => {
                // Most such files do not exist yet, so they have nothing to lose.
                let Ok(found) = caller.open_at(directory, address, 0) else { return Ok(CONTINUE) };
                handle = File::from(found);
                path_of(&handle)
            }
        };
        if let Some(target) = self.unsynced.look_up(link)? {
            self.unsynced.resize(&target, length);
        }
        Ok(CONTINUE)
    }

    fn map(&mut self, caller: Caller, descriptor: i32, is_writable: bool) -> io::Result<Decision> {
        let target = self.unsynced.look_up(caller.link(descriptor))?;
        let Some(file) = target.filter(|target| target.is_file) else { return Ok(CONTINUE) };
        if is_writable {
            self.unsynced.map(&file);
        } else if caller.is_open_for_writing(descriptor)? {
            self.unsynced.map_for_reading(&file);
        }
        Ok(CONTINUE)
    }

    fn make_writable(&mut self, caller: Caller, address: u64, length: u64) -> io::Result<Decision> {
        // Allocators make this call often, and the list of mappings is long.
        if self.unsynced.has_mappings_for_reading() {
            for (inode, _) in caller.mapped_at(&(address..address.saturating_add(length)))? {
                self.unsynced.make_writable(inode)?;
            }
        }
        Ok(CONTINUE)
    }

    fn sync(&mut self, caller: Caller, descriptor: i32, since: Option<Instant>) -> io::Result<Decision> {
        let Some(target) = self.unsynced.look_up(caller.link(descriptor))? else { return Ok(CONTINUE) };
        if target.is_data && self.holds_growth(target.inode, since) {
            return Ok(Decision::Wait(Instant::now() + HOLD));
        }
        let descriptor = || Some(Descriptor { process: caller.process()?, number: descriptor });
        if target.is_data
            && let Some(decision) = self.disturb_sync(&[target.inode.number], descriptor, since)
        {
            if decision.is_failure() {
                self.unsynced.observe(&target, FileChange::Sync { has_failed: true });
            }
            return Ok(decision);
        }
        self.unsynced.observe(&target, FileChange::Sync { has_failed: false });
        self.unsynced.skip_failed_writes(target.inode, descriptor);
        self.unsynced.sync(&target);
        Ok(CONTINUE)
    }

    /// Whether a [`SyscallFault::HeldGrowth`] blocks the sync of this file.
    fn holds_growth(&mut self, inode: Inode, since: Option<Instant>) -> bool {
        let fault = self.faults.values_mut().find(|fault| fault.disturbance == SyscallFault::HeldGrowth);
        let Some(fault) = fault else { return false };
        if !self.unsynced.has_growth_and_overwrite(inode) {
            return false;
        }
        fault.effect.calls += u64::from(since.is_none());
        true
    }

    fn sync_memory(
        &mut self,
        caller: Caller,
        address: u64,
        length: u64,
        since: Option<Instant>,
    ) -> io::Result<Decision> {
        let parts = caller.mapped_at(&(address..address.saturating_add(length)))?;
        let mut inodes = Vec::from_iter(parts.iter().map(|(inode, _)| *inode));
        inodes.retain(|inode| self.unsynced.is_mapped_data(*inode));
        if !inodes.is_empty()
            && let Some(decision) = self.disturb_sync(&inodes, || None, since)
        {
            return Ok(decision);
        }
        for (inode, offsets) in parts {
            self.unsynced.sync_part(inode, &offsets);
        }
        Ok(CONTINUE)
    }

    /// What the faults do with a sync of the inodes with these numbers; `None` if it takes place now.
    fn disturb_sync(
        &mut self,
        inodes: &[u64],
        descriptor: impl FnOnce() -> Option<Descriptor>,
        since: Option<Instant>,
    ) -> Option<Decision> {
        let access = if self.unsynced.has_data_in(inodes) { Access::Writeback } else { Access::Sync };
        let decision = self.disturb(access, since)?;
        if decision.is_failure() {
            self.unsynced.note_failed_sync(inodes, descriptor());
        }
        Some(decision)
    }

    /// What the faults do with an access; `None` if it takes place now.
    fn disturb(&mut self, access: Access, since: Option<Instant>) -> Option<Decision> {
        let mut delay = Duration::ZERO;
        for fault in self.faults.values_mut() {
            if let Some(errno) = fault.fail(access) {
                fault.effect.calls += 1;
                return Some(Decision::SyscallResponse(SyscallResponse::Fail(errno)));
            }
            if let SyscallFault::SlowSyncs(more) = fault.disturbance
                && access.syncs()
            {
                delay = delay.saturating_add(more);
                fault.effect.calls += u64::from(since.is_none());
            }
        }
        let now = Instant::now();
        since.unwrap_or(now).checked_add(delay).filter(|until| *until > now).map(Decision::Wait)
    }

    /// How far the wall clock of the node is ahead now, in nanoseconds.
    fn ahead_ns(&self) -> i64 {
        self.faults.values().map(ActiveFault::ahead_ns).fold(0, i64::saturating_add)
    }

    /// Notes that a call has met this time of a clock that is so far ahead.
    fn note_wrong_time(&mut self, time_ns: i64, ahead_ns: i64) {
        for fault in self.faults.values_mut().filter(|fault| fault.ahead_ns() != 0) {
            fault.effect.calls += 1;
            fault.effect.read_ms = Some(time_ns / 1_000_000);
            fault.effect.ahead_ms = Some(ahead_ns / 1_000_000);
        }
    }

    fn read_clock(&mut self, caller: Caller, reading: Reading) -> Decision {
        let ahead_ns = self.ahead_ns();
        if ahead_ns == 0 {
            return CONTINUE;
        }
        // On error, defer to the kernel so that an invalid address fails as usual.
        let Ok((read_ns, result)) = reading.respond(caller, ahead_ns) else { return CONTINUE };
        self.note_wrong_time(read_ns, ahead_ns);
        Decision::SyscallResponse(SyscallResponse::Return(result))
    }

    /// A wait is held even while the clock is right, because it may jump before the deadline.
    fn wait(&mut self, caller: Caller, wait: Wait, since: Option<Instant>) -> Decision {
        let ahead_ns = self.ahead_ns();
        let now_ns = true_time_ns().saturating_add(ahead_ns);
        let waited = since.map_or(Duration::ZERO, |since| since.elapsed());
        match wait.progress(caller, now_ns, waited) {
            Ok(Progress::Due(response)) => {
                self.note_wrong_time(now_ns, ahead_ns);
                Decision::SyscallResponse(response)
            }
            Ok(Progress::Ended(response)) => Decision::SyscallResponse(response),
            Ok(Progress::Waiting(interval)) => Decision::Wait(Instant::now() + interval),
            // Defer to the kernel so that an invalid address fails as usual.
            Err(_) => CONTINUE,
        }
    }

    fn stat(&self, caller: Caller, stat: Stat) -> Decision {
        // On error, defer to the kernel so that a missing file is reported as usual.
        if self.file_times.has_periods() && stat.respond(caller, &self.file_times).unwrap_or(false) {
            return Decision::SyscallResponse(SyscallResponse::Return(0));
        }
        CONTINUE
    }
}
