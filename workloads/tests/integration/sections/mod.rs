//! Tests of the module `sections`.

mod rounds;
mod synthetic;
