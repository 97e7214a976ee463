//! Tests of the module `campaign`.

mod work;
