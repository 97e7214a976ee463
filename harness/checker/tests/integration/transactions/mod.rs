//! Tests of the module `transactions`.

mod differential;
mod micro_ops;
mod ranges;
