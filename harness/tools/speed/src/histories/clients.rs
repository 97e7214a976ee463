//! Saturated clients of one object: each invokes its next operation as soon as one completes.
//!
//! In each step a random client goes on: its operation takes effect, or completes. So the history is linearizable, unless
//! it has a stale read.

use std::io::{self, Write};

use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

use super::Shape;
use super::objects::{Object, OperationResult, Request, Sampler, new_object};

/// The number of operations that are invoked between the end of the stale value and its read.
const STALENESS: u64 = 200;

/// An operation that is invoked.
struct Pending {
    process: u64,
    request: Request,
    /// The result, once the operation has taken effect.
    answer: Option<OperationResult>,
}

struct Clients<'a> {
    shape: &'a Shape,
    out: &'a mut dyn Write,
    rng: ChaCha8Rng,
    object: Box<dyn Object>,
    sampler: Sampler,
    pending: Vec<Pending>,
    events: u64,
    invoked: u64,
    /// The next unused process. A client whose operation has crashed goes on as a new process.
    fresh: u64,
}

/// Writes the history.
pub(super) fn run(shape: &Shape, out: &mut dyn Write) -> io::Result<()> {
    let mut clients = Clients {
        shape,
        out,
        rng: ChaCha8Rng::seed_from_u64(shape.seed),
        object: new_object(shape.kind),
        sampler: Sampler::new(shape),
        pending: Vec::new(),
        events: 0,
        invoked: 0,
        fresh: 0,
    };
    for _ in 0..shape.clients {
        let process = clients.new_process();
        clients.invoke(process)?;
    }
    if shape.stale {
        clients.run_until(shape.operations / 4 * 3)?;
        clients.read_stale()?;
    }
    clients.run_until(shape.operations)?;
    while !clients.pending.is_empty() {
        clients.step()?;
    }
    Ok(())
}

impl Clients<'_> {
    fn new_process(&mut self) -> u64 {
        self.fresh += 1;
        self.fresh - 1
    }

    fn run_until(&mut self, invoked: u64) -> io::Result<()> {
        while self.invoked < invoked {
            if let Some(process) = self.step()? {
                self.invoke(process)?;
            }
        }
        Ok(())
    }

    fn invoke(&mut self, process: u64) -> io::Result<()> {
        let request = self.object.request(process, &mut self.sampler);
        self.invoked += 1;
        self.event(process, "invoke", &request, &OperationResult::Done)?;
        self.pending.push(Pending { process, request, answer: None });
        Ok(())
    }

    /// Lets a random client go on. Returns its process if it is ready for another operation.
    fn step(&mut self) -> io::Result<Option<u64>> {
        let at = self.rng.random_range(0..self.pending.len());
        let Pending { process, request, answer } = self.pending.swap_remove(at);
        if let Some(answer) = answer {
            self.complete(process, &request, &answer)?;
            return Ok(Some(process));
        }
        if self.rng.random_ratio(self.shape.crashed, 100) && self.object.may_crash(process, &request) {
            if self.rng.random_bool(0.5) {
                self.object.execute(process, &request);
            }
            self.event(process, "info", &request, &OperationResult::Failed("timeout"))?;
            return Ok(Some(self.new_process()));
        }
        let answer = self.object.execute(process, &request);
        self.pending.push(Pending { process, request, answer: Some(answer) });
        Ok(None)
    }

    /// One more client writes a value, and reads it when it is certainly gone.
    fn read_stale(&mut self) -> io::Result<()> {
        let process = self.new_process();
        for request in self.object.before_stale_read(&mut self.sampler) {
            self.perform(process, &request, None)?;
        }
        while self.object.stale_read().is_none() {
            self.run_until(self.invoked + 1)?;
        }
        self.run_until(self.invoked + STALENESS)?;
        match self.object.stale_read() {
            Some((request, value)) => self.perform(process, &request, Some(OperationResult::Value(value))),
            None => Ok(()),
        }
    }

    /// An operation that takes as long as the average one. It is not executed if its result is given.
    fn perform(
        &mut self,
        process: u64,
        request: &Request,
        answer: Option<OperationResult>,
    ) -> io::Result<()> {
        let half = u64::from(self.shape.clients.div_ceil(2));
        self.invoked += 1;
        self.event(process, "invoke", request, &OperationResult::Done)?;
        self.run_until(self.invoked + half)?;
        let answer = answer.unwrap_or_else(|| self.object.execute(process, request));
        self.run_until(self.invoked + half)?;
        self.complete(process, request, &answer)
    }

    fn complete(&mut self, process: u64, request: &Request, answer: &OperationResult) -> io::Result<()> {
        self.event(
            process,
            if matches!(answer, OperationResult::Failed(_)) { "fail" } else { "ok" },
            request,
            answer,
        )
    }

    fn event(
        &mut self,
        process: u64,
        kind: &str,
        request: &Request,
        answer: &OperationResult,
    ) -> io::Result<()> {
        let Request { f, key, argument } = request;
        let out = &mut self.out;
        let index = self.events;
        let time = index * 1_000;
        self.events += 1;
        write!(out, r#"{{"index":{index},"time":{time},"process":{process},"type":"{kind}","f":"{f}","#)?;
        if let Some(key) = key {
            write!(out, r#""key":"k{key}","#)?;
        }
        match answer {
            OperationResult::Done => writeln!(out, r#""value":{argument}}}"#),
            OperationResult::Value(value) => writeln!(out, r#""value":{value}}}"#),
            OperationResult::Failed(error) => writeln!(out, r#""value":{argument},"error":"{error}"}}"#),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::histories::Kind;

    #[test]
    fn the_stale_value_is_written_once_and_read_much_later() {
        let kind = Kind::CasRegister;
        let values = Some(5);
        let shape = Shape { kind, operations: 2_000, clients: 20, crashed: 10, values, stale: true, seed: 3 };
        let mut out = Vec::new();
        run(&shape, &mut out).unwrap();
        let text = String::from_utf8(out).unwrap();
        let at = |part: &str| {
            Vec::from_iter((0..).zip(text.lines()).filter(|it| it.1.contains(part)).map(|it| it.0))
        };
        let written: Vec<u64> = at(r#""ok","f":"write","value":0}"#);
        let read = at(r#""read","value":0}"#);
        assert_eq!((at("invoke").len(), text.lines().count(), written.len()), (2_000, 4_000, 1));
        assert!(read.last().unwrap() - written[0] > 2 * STALENESS);
        assert!((150..250).contains(&at("timeout").len()));
    }
}
