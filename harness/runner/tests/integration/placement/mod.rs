//! Tests of the module `placement`.

mod lifecycle;
mod orphans;
mod ports;
mod seam;
mod support;
