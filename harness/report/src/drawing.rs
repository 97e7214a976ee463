//! The drawing functions for the plots of a workload's section. All plots use them and look alike.

pub use crate::bands::text_width;
pub use crate::plots::frame::{
    Axis, Frame, LEFT, Mark, RIGHT, SMALL, cross, legend, px, triangle, with_legend,
};
