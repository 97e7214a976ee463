//! Checks that an atomic integer is a linearizable register: `cargo run -p ordalia-checker --example own_model`.

use std::sync::atomic::AtomicU32;
use std::sync::atomic::Ordering::SeqCst;

use ordalia_checker::{Recorder, SequentialSpec};

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Register(u32);

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Op {
    Read,
    Swap(u32),
}

impl SequentialSpec for Register {
    type Op = Op;
    type Output = u32;

    fn init() -> Self {
        Self(0)
    }

    fn step(&mut self, op: &Op) -> u32 {
        match *op {
            Op::Read => self.0,
            Op::Swap(value) => std::mem::replace(&mut self.0, value),
        }
    }
}

#[expect(clippy::disallowed_methods, reason = "an example may panic")]
fn main() {
    let recorder = &Recorder::<Register>::default();
    let register = &AtomicU32::new(0);
    std::thread::scope(|scope| {
        for thread in 0..4 {
            scope.spawn(move || {
                for value in (thread..1000).step_by(4) {
                    recorder.record(Op::Swap(value), || register.swap(value, SeqCst));
                    recorder.record(Op::Read, || register.load(SeqCst));
                }
            });
        }
    });
    recorder.assert_linearizable();
}
