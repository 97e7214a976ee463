//! Tests for the `placement` module.

mod lifecycle;
mod orphans;
mod ports;
mod seam;
mod support;
