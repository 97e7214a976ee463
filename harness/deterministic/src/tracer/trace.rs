//! The proof that two runs are the same: a record of each call, with which the second run is compared while it runs.

use std::fs::File;
use std::io::{self, BufReader, BufWriter, Read, Write};

use super::call::{Action, Call};
use super::names::call_name;
use crate::random::mix;
use crate::time::START_NS;
use crate::{Failure, Guest, Records, Settings, TerminationReason};

/// One call: its number, the lower bits of its thread's id, and a hash of its time, its result and its data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Entry {
    number: u16,
    tid: u16,
    hash: u32,
}

#[derive(Debug)]
pub(super) struct Trace {
    file: BufWriter<File>,
    expected: Option<BufReader<File>>,
    pub calls: u64,
    pub digest: u64,
}

impl Entry {
    fn to_word(self) -> u64 {
        u64::from(self.number) << 48 | u64::from(self.tid) << 32 | u64::from(self.hash)
    }

    fn from_word(word: u64) -> Self {
        Self { number: (word >> 48) as u16, tid: (word >> 32) as u16, hash: word as u32 }
    }
}

impl Trace {
    pub fn new(settings: &Settings) -> io::Result<Self> {
        let expected = settings.expected_trace.as_ref().map(File::open).transpose()?.map(BufReader::new);
        let file = BufWriter::new(File::create(Records(&settings.records).trace())?);
        Ok(Self { file, expected, calls: 0, digest: 0 })
    }

    /// Records a call. The inner error has the call that was expected instead, or `None` if the first run had ended.
    pub fn record(
        &mut self,
        call: &Call,
        action: Action,
        now_ns: u64,
    ) -> Result<Result<(), Option<Entry>>, Failure> {
        let result = match action {
            Action::Return(result) | Action::Yield(result) => result as u64,
            _ => 0,
        };
        let hash = mix(&[now_ns, result, call.checksum.into()]) as u32;
        let entry = Entry { number: call.number as u16, tid: call.tid as u16, hash };
        self.calls += 1;
        self.digest = mix(&[self.digest, entry.to_word()]);
        self.file.write_all(&entry.to_word().to_le_bytes()).map_err(Failure::internal("write its trace"))?;

        if self.expected.is_none() {
            return Ok(Ok(()));
        }
        let expected = self.next_expected();
        Ok(if expected == Some(entry) { Ok(()) } else { Err(expected) })
    }

    /// Describes how the last call differs from the expected one.
    pub fn divergence(&self, guest: &Guest, call: &Call, expected: Option<Entry>, now_ns: u64) -> Failure {
        let name = call_name(call.number);
        let difference = match expected {
            None => format!("{guest} called {name}, but the first run had already ended"),
            Some(first) if first.number == call.number as u16 && first.tid == call.tid as u16 => {
                format!("{guest} called {name} in both runs, but with different data or at a different time")
            }
            Some(first) => {
                format!(
                    "{guest} called {name}, but in the first run thread {} called {}",
                    first.tid,
                    call_name(first.number.into())
                )
            }
        };
        Failure::Diverged { number: self.calls, elapsed_ns: now_ns - START_NS, difference }
    }

    /// Completes the file. Fails if the run has ended before the expected one.
    pub fn finish(&mut self, ending: &TerminationReason, now_ns: u64) -> Result<(), Failure> {
        self.file.flush().map_err(Failure::internal("write its trace"))?;
        match self.next_expected() {
            Some(first) if *ending != TerminationReason::Stopped => {
                let name = call_name(first.number.into());
                let difference =
                    format!("this run has ended, but in the first run thread {} called {name}", first.tid);
                Err(Failure::Diverged { number: self.calls + 1, elapsed_ns: now_ns - START_NS, difference })
            }
            _ => Ok(()),
        }
    }

    fn next_expected(&mut self) -> Option<Entry> {
        let mut bytes = [0; 8];
        self.expected.as_mut()?.read_exact(&mut bytes).ok()?;
        Some(Entry::from_word(u64::from_le_bytes(bytes)))
    }
}
