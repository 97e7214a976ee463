//! Tests of the module `metrics`.

mod figures;
