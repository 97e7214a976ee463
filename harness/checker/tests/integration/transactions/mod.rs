//! Tests of the module `transactions`.

mod differential;
