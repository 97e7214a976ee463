//! Futexes; see `futex(2)`. The kernel's own are never used, because a thread would sleep in them.

use nix::errno::Errno;
use nix::libc;
use ordalia_supervisor::Memory;

use crate::tracer::Tracer;
use crate::tracer::call::{Action, Call, CallError, HandlerResult, require};
use crate::tracer::state::{Futex, Waiter};

const ALL_BITS: u32 = u32::MAX;

impl Tracer {
    pub(super) fn futex(&mut self, call: &mut Call) -> HandlerResult {
        let [address, operation, value, fourth, second_address, last] = call.arguments;
        let operation = operation as i32;
        let futex = Futex { pid: call.pid, address, is_shared: operation & libc::FUTEX_PRIVATE_FLAG == 0 };
        let second = Futex { address: second_address, ..futex };
        check_arguments(call)?;

        let woken = match operation & libc::FUTEX_CMD_MASK {
            libc::FUTEX_WAIT => return self.wait_on_futex(call, futex, ALL_BITS, None),
            libc::FUTEX_WAIT_BITSET => {
                let is_wall = operation & libc::FUTEX_CLOCK_REALTIME != 0;
                let clock = if is_wall { libc::CLOCK_REALTIME } else { libc::CLOCK_MONOTONIC };
                return self.wait_on_futex(call, futex, last as u32, Some(clock));
            }
            libc::FUTEX_WAKE => self.wake_waiters(futex, value as u32, ALL_BITS),
            libc::FUTEX_WAKE_BITSET => self.wake_waiters(futex, value as u32, last as u32),
            libc::FUTEX_CMP_REQUEUE if call.memory.read_u32(address)? != last as u32 => {
                return Err(Errno::EAGAIN.into());
            }
            // Waking a thread instead of moving it is allowed, because each waiter must expect spurious wake-ups.
            libc::FUTEX_REQUEUE | libc::FUTEX_CMP_REQUEUE => {
                self.wake_waiters(futex, (value as u32).saturating_add(fourth as u32), ALL_BITS)
            }
            libc::FUTEX_WAKE_OP => {
                let wakes_second = change_word(call.memory, second_address, last as u32)?;
                let first = self.wake_waiters(futex, value as u32, ALL_BITS);
                first + if wakes_second { self.wake_waiters(second, fourth as u32, ALL_BITS) } else { 0 }
            }
            // The C library makes this call to find out whether the kernel has priority inheritance. It then reports that such
            // mutexes are not supported.
            libc::FUTEX_UNLOCK_PI => return Err(Errno::ENOSYS.into()),
            libc::FUTEX_LOCK_PI
            | libc::FUTEX_LOCK_PI2
            | libc::FUTEX_TRYLOCK_PI
            | libc::FUTEX_WAIT_REQUEUE_PI
            | libc::FUTEX_CMP_REQUEUE_PI => {
                return Err(self.unsupported(call, "a futex with priority inheritance"));
            }
            _ => return Err(Errno::ENOSYS.into()),
        };
        Ok(Action::Return(woken))
    }

    /// `clock` is present if the timeout is an absolute time of that clock.
    fn wait_on_futex(
        &mut self,
        call: &mut Call,
        futex: Futex,
        bits: u32,
        clock: Option<i32>,
    ) -> HandlerResult {
        let tid = call.tid;
        let [_, _, value, timeout_address, ..] = call.arguments;
        let time_ns = call.memory.read_time(timeout_address, 1)?;
        if !std::mem::replace(&mut call.has_begun, true) {
            if call.memory.read_u32(futex.address)? != value as u32 {
                return Err(Errno::EAGAIN.into());
            }
            self.waiters.push(Waiter { tid, futex, value: value as u32, bits });
        }

        let Some(position) = self.waiters.iter().position(|waiter| waiter.tid == tid) else {
            return Ok(Action::Return(0));
        };
        if let Some(clock) = clock {
            self.wait_until(call, clock, time_ns);
        }
        let ending = if self.has_timed_out(call, time_ns) {
            Err(Errno::ETIMEDOUT.into())
        } else if !self.is_interrupted(tid) {
            return Ok(Action::Block);
        } else if timeout_address == 0 {
            Ok(Action::Interrupt)
        } else {
            Err(Errno::EINTR.into())
        };
        self.waiters.remove(position);
        ending
    }

    /// Wakes at most so many threads, and returns their number. Like the kernel, it wakes one even if the limit is 0.
    fn wake_waiters(&mut self, futex: Futex, limit: u32, bits: u32) -> i64 {
        let is_meant = |waiter: &mut Waiter| waiter.bits & bits != 0 && waiter.futex.is_same_as(futex);
        let woken = Vec::from_iter(self.waiters.extract_if(.., is_meant).take(limit.max(1) as usize));
        for waiter in &woken {
            self.wake(waiter.tid);
        }
        woken.len() as i64
    }

    /// Wakes the waiters whose futexes the kernel has changed at the end of a thread: for `pthread_join`, or for a robust mutex.
    /// These are never private. With a process id, only the waiters of that process are looked at.
    pub(in crate::tracer) fn wake_changed_futexes(&mut self, pid: Option<i32>) {
        let has_changed = |waiter: &mut Waiter| {
            let is_concerned = waiter.futex.is_shared && pid.is_none_or(|pid| pid == waiter.futex.pid);
            is_concerned && Memory(waiter.tid).read_u32(waiter.futex.address) != Ok(waiter.value)
        };
        for waiter in Vec::from_iter(self.waiters.extract_if(.., has_changed)) {
            self.wake(waiter.tid);
        }
    }
}

fn check_arguments(call: &Call) -> Result<(), Errno> {
    let [address, operation, count, second_count, second_address, bits] = call.arguments;
    require(address % 4 == 0)?;
    match operation as i32 & libc::FUTEX_CMD_MASK {
        libc::FUTEX_WAKE if operation as i32 & libc::FUTEX_CLOCK_REALTIME != 0 => Err(Errno::ENOSYS),
        libc::FUTEX_WAIT_BITSET | libc::FUTEX_WAKE_BITSET => require(bits as u32 != 0),
        libc::FUTEX_REQUEUE | libc::FUTEX_CMP_REQUEUE => {
            require(second_address % 4 == 0 && count as i32 >= 0 && second_count as i32 >= 0)
        }
        libc::FUTEX_WAKE_OP => require(second_address % 4 == 0),
        _ => Ok(()),
    }
}

/// Carries out the operation of `FUTEX_WAKE_OP` on a word, and returns the result of its comparison.
fn change_word(memory: Memory, address: u64, encoded: u32) -> Result<bool, CallError> {
    // The two operands are signed numbers of twelve bits.
    let mut operand = (encoded << 8) as i32 >> 20;
    let compared = (encoded << 20) as i32 >> 20;
    if encoded >> 31 != 0 {
        operand = 1 << (operand & 31);
    }
    let old = memory.read_u32(address)? as i32;
    let new = match (encoded >> 28 & 7) as i32 {
        libc::FUTEX_OP_SET => operand,
        libc::FUTEX_OP_ADD => old.wrapping_add(operand),
        libc::FUTEX_OP_OR => old | operand,
        libc::FUTEX_OP_ANDN => old & !operand,
        libc::FUTEX_OP_XOR => old ^ operand,
        _ => return Err(Errno::ENOSYS.into()),
    };
    memory.write_u32(address, new as u32)?;
    match (encoded >> 24 & 15) as i32 {
        libc::FUTEX_OP_CMP_EQ => Ok(old == compared),
        libc::FUTEX_OP_CMP_NE => Ok(old != compared),
        libc::FUTEX_OP_CMP_LT => Ok(old < compared),
        libc::FUTEX_OP_CMP_LE => Ok(old <= compared),
        libc::FUTEX_OP_CMP_GT => Ok(old > compared),
        libc::FUTEX_OP_CMP_GE => Ok(old >= compared),
        _ => Err(Errno::ENOSYS.into()),
    }
}
