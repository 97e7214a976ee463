//! Decides how the supervisor responds to a system call, given the active faults.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::ops::Range;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use nix::errno::Errno;
use nix::libc;
use serde::{Deserialize, Serialize};

use crate::access::Access;
use crate::arguments::{WriteOutcome, check_write, file_range, synced_addresses};
use crate::call::{AllocationMode, Call, FileName};
use crate::caller::{Caller, Extent};
use crate::clock::{NodeClock, Skew};
use crate::crash_points::{CrashCountdown, CrashPointFilter, Step, Steps};
use crate::data::{Inode, path_of};
use crate::interruptions::Interruptions;
use crate::seccomp::{Notification, SyscallResponse};
use crate::space::Reservations;
use crate::stalls::Stalls;
use crate::sync_errors::{Sequence, SyncErrors};
use crate::transient::{SinceError, TransientError, TransientProgress};
use crate::unsynced::{CallTarget, UnsyncedChanges};
use crate::write::Write;
use crate::{
    AioOperation, AioRequest, DataDirectory, FileChange, InterceptOptions, Mapping, SupervisorError, aio,
    file_system, restarts, short_write,
};

/// A fault that alters a running node's system calls. Disk faults apply only to the node's data directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SyscallFault {
    /// Every sync and synchronous write is delayed by this duration.
    SlowSyncs(Duration),
    /// The sync of a file that has both grown and been overwritten since its last sync blocks until the fault ends.
    HeldGrowth,
    /// Writes and allocations that need space fail with `ENOSPC`.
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
    /// The number of writes that succeeded on a full disk, because their files already had the space.
    #[serde(default)]
    pub preallocated_writes: u64,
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

impl SyscallFaultEffect {
    /// Whether the node was exposed to the fault.
    pub fn is_effective(&self) -> bool {
        self.calls > 0 || self.preallocated_writes > 0
    }
}

#[derive(Debug)]
struct ActiveFault {
    disturbance: SyscallFault,
    effect: SyscallFaultEffect,
    transient: TransientProgress,
    stalls: Option<Stalls>,
}

impl ActiveFault {
    fn new(disturbance: SyscallFault) -> Self {
        Self {
            disturbance,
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

    fn fills_disk(&self) -> bool {
        matches!(
            self.disturbance,
            SyscallFault::FullDisk | SyscallFault::Transient(TransientError::BriefFull(_))
        )
    }

    /// The error with which this fault fails an access, if any.
    fn fail(&mut self, access: Access) -> Option<Errno> {
        self.effect.preallocated_writes +=
            u64::from(self.fills_disk() && access.writes() && !access.needs_space());
        match self.disturbance {
            SyscallFault::FullDisk if access.needs_space() => Some(Errno::ENOSPC),
            SyscallFault::FailingWrites if access.writes() => Some(Errno::EIO),
            SyscallFault::FailingSyncs if access.syncs() && access != Access::SilentSync => Some(Errno::EIO),
            SyscallFault::Transient(error) => self.transient.fail(error, access),
            _ => None,
        }
    }

    /// Whether this fault shortens the next write.
    fn shortens(&mut self, access: Access) -> bool {
        matches!(self.disturbance, SyscallFault::Transient(error) if self.transient.shortens(error, access))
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

const fn fail(errno: Errno) -> Decision {
    Decision::SyscallResponse(SyscallResponse::Fail(errno))
}

/// How long a blocked call is held before it is decided again.
const HOLD: Duration = Duration::from_hours(1);

/// All that the supervisor and its thread share.
#[derive(Debug)]
pub(crate) struct State {
    pub unsynced: UnsyncedChanges,
    pub sync_errors: SyncErrors,
    reservations: Reservations,
    pub interruptions: Interruptions,
    pub steps: Steps,
    data: DataDirectory,
    intercept: InterceptOptions,
    faults: BTreeMap<u64, ActiveFault>,
    /// Present if the node's wall clock can be skewed.
    pub clock: Option<NodeClock>,
    /// Why a write could not be shortened.
    unshortened: Option<String>,
    /// Why the thread has ended.
    pub failure: Option<String>,
    pub is_over: bool,
}

impl State {
    pub(crate) fn new(data: &DataDirectory, intercept: InterceptOptions) -> Result<Self, SupervisorError> {
        Ok(Self {
            unsynced: UnsyncedChanges::new(data, intercept.directories),
            sync_errors: SyncErrors::default(),
            reservations: Reservations::default(),
            interruptions: Interruptions::default(),
            steps: Steps::default(),
            data: data.clone(),
            intercept,
            faults: BTreeMap::new(),
            clock: intercept.clock.then(NodeClock::new).transpose()?,
            unshortened: None,
            failure: None,
            is_over: false,
        })
    }

    pub(crate) fn begin(&mut self, fault: u64, disturbance: SyscallFault) {
        if let (SyscallFault::Clock(skew), Some(clock)) = (disturbance, &mut self.clock) {
            clock.begin(fault, skew);
        }
        self.faults.insert(fault, ActiveFault::new(disturbance));
    }

    pub(crate) fn effect(&self, fault: u64) -> SyscallFaultEffect {
        let of_clock = self.clock.as_ref().and_then(|clock| clock.effect(fault));
        of_clock.or_else(|| self.faults.get(&fault).map(ActiveFault::effect)).unwrap_or_default()
    }

    pub(crate) fn end(&mut self, fault: u64) -> Result<SyscallFaultEffect, SupervisorError> {
        let of_clock = self.clock.as_mut().and_then(|clock| clock.end(fault));
        let ended = self.faults.remove(&fault);
        if let Some(why) = &self.failure {
            return Err(SupervisorError::Ended(why.clone()));
        }
        if let Some(effect) = of_clock {
            return effect;
        }
        let Some(mut ended) = ended else { return Ok(SyscallFaultEffect::default()) };
        if matches!(ended.disturbance, SyscallFault::Transient(TransientError::ShortWrites(_)))
            && ended.effect.calls == 0
            && let Some(why) = self.unshortened.take()
        {
            return Err(SupervisorError::ShortWrite(why));
        }
        // A node has not recovered from an error that it has yet to receive.
        if self.sync_errors.has_uninformed_writers() {
            ended.transient.forget_syncs();
        }
        Ok(ended.effect())
    }

    /// See [`Supervisor::interference`](crate::Supervisor::interference).
    pub(crate) fn interference(&self) -> Option<String> {
        let escape = self.clock.as_ref().and_then(NodeClock::escape);
        escape.map(|error| error.to_string()).or_else(|| self.interruptions.describe())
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
            Call::Submit { context, .. } if !aio::is_context(caller.memory(), context) => Ok(CONTINUE),
            Call::Submit { list, count, .. } => {
                self.submit(caller, &AioRequest::read_all(caller.memory(), list, count), since)
            }
            Call::Allocate { descriptor, mode, offset, length } => match file_range(offset, length) {
                Some(offsets) => self.allocate(caller, descriptor, mode, offsets),
                None => Ok(CONTINUE),
            },
            Call::Resize { file, length } => {
                length.map_or(Ok(CONTINUE), |length| self.resize(caller, file, length))
            }
            Call::Map { descriptor, is_writable } => self.map(caller, descriptor, is_writable),
            Call::MakeWritable { address, length } => self.make_writable(caller, address, length),
            Call::Sync { descriptor } => self.sync(caller, descriptor, since),
            Call::SyncMemory { address, length, flags } => {
                self.sync_memory(caller, address, length, flags, since)
            }
            Call::SyncFileSystem { descriptor } => self.sync_file_system(caller, descriptor, since),
            Call::SyncAll => Ok(self.disturb(Access::SilentSync, since).unwrap_or_else(|| {
                self.sync_all();
                CONTINUE
            })),
            Call::SetSignalAction { signal, address } => {
                let is_risky = self.interruptions.note_action(caller, signal, address);
                if is_risky && notification.is_interruptible {
                    restarts::enable(caller, self.intercept);
                }
                Ok(CONTINUE)
            }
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
    pub(crate) fn decide_unseen(&mut self, error: &io::Error) -> Decision {
        // With a closed descriptor or a wrong address, the call does nothing.
        if !matches!(error.raw_os_error().map(Errno::from_raw), Some(Errno::ENOENT | Errno::EFAULT)) {
            self.unsynced.sync_unseen(error);
        }
        CONTINUE
    }

    /// Reports a write or a sync that no fault can affect.
    fn only_observe(&mut self, caller: Caller, call: Call) -> io::Result<()> {
        let (Call::Write(Write { descriptor, .. }) | Call::Sync { descriptor }) = call else { return Ok(()) };
        let Some(file) = self.unsynced.look_up(caller.link(descriptor))? else { return Ok(()) };
        if let Call::Write(write) = call {
            if let WriteOutcome::Writes(extent) = check_write(caller, write)? {
                self.unsynced.observe_write(caller, &file, write, extent, false);
            }
        } else if caller.open_file(descriptor)?.is_usable() {
            self.unsynced.observe(&file, FileChange::Sync { has_failed: false });
        }
        Ok(())
    }

    fn write(&mut self, caller: Caller, write: Write, since: Option<Instant>) -> io::Result<Decision> {
        let target = self.unsynced.look_up(caller.link(write.descriptor))?;
        let Some(file) = target.filter(|target| target.is_file) else { return Ok(CONTINUE) };
        let extent = match check_write(caller, write)? {
            WriteOutcome::Writes(extent) => extent,
            WriteOutcome::Nothing => return Ok(CONTINUE),
            WriteOutcome::Unsupported => return Ok(fail(Errno::EOPNOTSUPP)),
        };
        let start = extent.offset.unwrap_or(file.length);
        let needs_space = self.lacks_space(&file, start..start.saturating_add(extent.length));
        let access = Access::Write { is_durable: extent.is_durable, needs_space };
        let sequence = Sequence::File(file.inode.number);
        if file.is_data
            && let Some(decision) = self.disturb(access, since).or_else(|| {
                (extent.is_durable && self.reports_error(caller, write.descriptor, sequence))
                    .then_some(fail(Errno::EIO))
            })
        {
            if decision.is_failure() {
                self.unsynced.observe_write(caller, &file, write, extent, true);
            }
            return Ok(decision);
        }
        self.unsynced.write(caller, &file, extent);
        let short_length = if file.is_data { self.shorten(caller, write, access) } else { None };
        let length = short_length.map_or(extent.length, |length| length as u64);
        self.unsynced.observe_write(caller, &file, write, Extent { length, ..extent }, false);
        Ok(short_length
            .map_or(CONTINUE, |length| Decision::SyscallResponse(SyscallResponse::Return(length as i64))))
    }

    /// Whether a fault fills the disk, and a file needs more space for these offsets.
    fn lacks_space(&self, file: &CallTarget, offsets: Range<u64>) -> bool {
        file.is_data
            && self.faults.values().any(ActiveFault::fills_disk)
            && !self.reservations.cover(file, offsets)
    }

    /// Carries out a part of a write if a fault demands that, and returns the length of that part.
    fn shorten(&mut self, caller: Caller, write: Write, access: Access) -> Option<usize> {
        let fault = self.faults.values_mut().find_map(|fault| fault.shortens(access).then_some(fault))?;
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
            // The kernel submits nothing after a request with an unsuitable descriptor.
            let Ok(file) = caller.open_file(request.descriptor) else { break };
            let (decision, syncs) = match request.operation {
                AioOperation::Write if file.is_writable() => {
                    let outcome = check_write(caller, request.write)?;
                    let is_durable = matches!(outcome, WriteOutcome::Writes(extent) if extent.is_durable);
                    (self.write(caller, request.write, since)?, is_durable)
                }
                AioOperation::Sync if file.is_usable() => {
                    (self.sync(caller, request.descriptor, since)?, true)
                }
                AioOperation::Other if file.is_usable() => continue,
                _ => break,
            };
            if !matches!(decision, Decision::SyscallResponse(SyscallResponse::Continue)) {
                return Ok(decision);
            }
            if syncs {
                self.unsynced.note_return(caller);
                synced.extend(self.unsynced.look_up(caller.link(request.descriptor))?);
            }
        }
        for file in &synced {
            self.unsynced.sync(file);
        }
        Ok(CONTINUE)
    }

    fn allocate(
        &mut self,
        caller: Caller,
        descriptor: i32,
        mode: AllocationMode,
        offsets: Range<u64>,
    ) -> io::Result<Decision> {
        let target = self.unsynced.look_up(caller.link(descriptor))?;
        let Some(file) = target.filter(|target| target.is_file) else { return Ok(CONTINUE) };
        if !caller.open_file(descriptor)?.is_writable() {
            return Ok(CONTINUE);
        }
        if matches!(mode, AllocationMode::Reserve | AllocationMode::Zero) {
            if self.lacks_space(&file, offsets.clone())
                && let Some(decision) = self.disturb(Access::Allocation, None)
            {
                return Ok(decision);
            }
            self.reservations.reserve(&file, offsets.clone());
        }
        self.unsynced.note_lengths();
        match mode {
            AllocationMode::Reserve => {}
            AllocationMode::Zero => self.unsynced.zero(caller, &file, &offsets),
            AllocationMode::PunchHole => {
                self.reservations.release(&file, &offsets);
                self.unsynced.zero(caller, &file, &offsets);
            }
            AllocationMode::Shift => self.unsynced.shift(caller, &file),
            AllocationMode::Unsupported => return Ok(fail(Errno::EOPNOTSUPP)),
        }
        Ok(CONTINUE)
    }

    fn resize(&mut self, caller: Caller, file: FileName, length: u64) -> io::Result<Decision> {
        self.unsynced.note_lengths();
        // This keeps the link valid.
        let handle;
        let link = match file {
            FileName::Descriptor(descriptor) if !caller.open_file(descriptor)?.is_writable() => {
                return Ok(CONTINUE);
            }
            FileName::Descriptor(descriptor) => caller.link(descriptor),
            FileName::Path { directory, address } => {
                // Most such files do not exist yet, so they have nothing to lose.
                let Ok(found) = caller.open_at(directory, address, 0) else { return Ok(CONTINUE) };
                handle = File::from(found);
                path_of(&handle)
            }
        };
        if let Some(target) = self.unsynced.look_up(link)? {
            if length <= target.length {
                self.reservations.release(&target, &(length..u64::MAX));
            }
            self.unsynced.resize(&target, length);
        }
        Ok(CONTINUE)
    }

    fn map(&mut self, caller: Caller, descriptor: i32, is_writable: bool) -> io::Result<Decision> {
        let target = self.unsynced.look_up(caller.link(descriptor))?;
        let Some(file) = target.filter(|target| target.is_file) else { return Ok(CONTINUE) };
        // With any other descriptor, the call fails or its mapping can neither change nor sync the file.
        let opened = caller.open_file(descriptor)?;
        if !(opened.is_readable() && opened.is_writable()) {
            return Ok(CONTINUE);
        }
        if is_writable {
            self.unsynced.map(&file);
        } else {
            self.unsynced.map_for_reading(&file);
        }
        Ok(CONTINUE)
    }

    fn make_writable(&mut self, caller: Caller, address: u64, length: u64) -> io::Result<Decision> {
        // Allocators make this call often, and the list of mappings is long.
        if self.unsynced.has_mappings_for_reading() {
            for (mapping, _) in caller.shared_at(&(address..address.saturating_add(length)))? {
                self.unsynced.make_writable(mapping.inode)?;
            }
        }
        Ok(CONTINUE)
    }

    fn sync(&mut self, caller: Caller, descriptor: i32, since: Option<Instant>) -> io::Result<Decision> {
        let Some(target) = self.unsynced.look_up(caller.link(descriptor))? else { return Ok(CONTINUE) };
        if !caller.open_file(descriptor)?.is_usable() {
            return Ok(CONTINUE);
        }
        if target.is_data && self.holds_growth(target.inode, since) {
            return Ok(Decision::Wait(Instant::now() + HOLD));
        }
        let sequence = Sequence::File(target.inode.number);
        if target.is_data
            && let Some(decision) = self.disturb_sync(&[target.inode.number], since)
        {
            if decision.is_failure() {
                self.reports_error(caller, descriptor, sequence);
                self.unsynced.observe(&target, FileChange::Sync { has_failed: true });
            }
            return Ok(decision);
        }
        // A sync that reports an earlier error still writes what is dirty now.
        let has_failed = target.is_data && self.reports_error(caller, descriptor, sequence);
        self.unsynced.observe(&target, FileChange::Sync { has_failed });
        self.unsynced.sync(&target);
        Ok(if has_failed { fail(Errno::EIO) } else { CONTINUE })
    }

    fn sync_file_system(
        &mut self,
        caller: Caller,
        descriptor: i32,
        since: Option<Instant>,
    ) -> io::Result<Decision> {
        if !caller.open_file(descriptor)?.is_usable()
            || !file_system::is_synced_with(&self.data, &caller.link(descriptor))
        {
            return Ok(CONTINUE);
        }
        if let Some(decision) = self.disturb_sync(&self.unsynced.dirty_data(), since) {
            if decision.is_failure() {
                self.reports_error(caller, descriptor, Sequence::FileSystem);
            }
            return Ok(decision);
        }
        self.sync_all();
        Ok(if self.reports_error(caller, descriptor, Sequence::FileSystem) {
            fail(Errno::EIO)
        } else {
            CONTINUE
        })
    }

    fn sync_all(&mut self) {
        self.unsynced.observer.report(PathBuf::new(), None, FileChange::Sync { has_failed: false });
        self.unsynced.sync_all();
    }

    /// Whether a sync through this descriptor reports a failed writeback.
    fn reports_error(&mut self, caller: Caller, descriptor: i32, sequence: Sequence) -> bool {
        let is_reported = self.sync_errors.report(&self.data, caller, descriptor, sequence);
        if is_reported {
            self.faults.values_mut().for_each(|fault| fault.transient.forget_syncs());
        }
        is_reported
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

    /// Like Linux, this syncs the mapped parts of a range even if others are not mapped.
    fn sync_memory(
        &mut self,
        caller: Caller,
        address: u64,
        length: u64,
        flags: i32,
        since: Option<Instant>,
    ) -> io::Result<Decision> {
        let Some(mut addresses) = synced_addresses(address, length, flags) else { return Ok(CONTINUE) };
        if flags & libc::MS_INVALIDATE != 0 {
            // The call fails when it reaches locked memory.
            addresses.end = Mapping::first_locked(caller.0, &addresses).unwrap_or(addresses.end);
        }
        let mut parts = caller.shared_at(&addresses)?;
        parts.retain(|(mapping, _)| {
            (mapping.is_writable
                || self.unsynced.may_be_mapped_for_writing(mapping.inode)
                    && !mapping.has_read_only_descriptor(caller.0))
                && file_system::may_hold(&self.data, mapping)
        });
        let mut inodes = Vec::from_iter(parts.iter().map(|(mapping, _)| mapping.inode));
        inodes.retain(|inode| self.unsynced.is_mapped_data(*inode));
        if !inodes.is_empty()
            && let Some(decision) = self.disturb_sync(&inodes, since)
        {
            return Ok(decision);
        }
        for (mapping, offsets) in parts {
            self.unsynced.sync_mapping(&mapping, &offsets);
        }
        Ok(CONTINUE)
    }

    /// What the faults do with a sync of the inodes with these numbers; `None` if it takes place now.
    fn disturb_sync(&mut self, inodes: &[u64], since: Option<Instant>) -> Option<Decision> {
        let access = if self.unsynced.has_data_in(inodes) { Access::Writeback } else { Access::Sync };
        let decision = self.disturb(access, since)?;
        if decision.is_failure() {
            self.sync_errors.record(&self.unsynced.note_failed_sync(inodes));
        }
        Some(decision)
    }

    /// What the faults do with an access; `None` if it takes place now.
    fn disturb(&mut self, access: Access, since: Option<Instant>) -> Option<Decision> {
        let mut delay = Duration::ZERO;
        for fault in self.faults.values_mut() {
            if let Some(errno) = fault.fail(access) {
                fault.effect.calls += 1;
                return Some(fail(errno));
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
}
