//! Drawing helpers for the plots in a workload's section. All plots use them, which keeps their style
//! consistent.

pub use crate::bands::text_width;
pub use crate::plots::frame::{
    Axis, Frame, LEFT, LegendSymbol, RIGHT, SMALL, cross, legend, px, triangle, with_legend,
};
