//! The colours of the page and the plots, for the light and the dark colour scheme.
//!
//! Plots are drawn in the light colours, which suit an SVG file on white. In the page each colour is replaced by its
//! CSS variable, which follows the reader's colour scheme.

use ordalia_history::{FaultEffect, FaultWindow};
use plotters::style::RGBColor;

/// A colour and the name of its CSS variable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ThemeColour {
    pub(crate) name: &'static str,
    light: u32,
    dark: u32,
}

/// Declares the colours and the list of them all.
macro_rules! inks {
    ($($constant:ident $name:literal $light:literal $dark:literal;)*) => {
        $(#[doc = concat!("The colour `", $name, "`.")]
        pub const $constant: ThemeColour = ThemeColour { name: $name, light: $light, dark: $dark };)*
        /// All colours. Their light variants must be distinct, because `with_variables` uses them as lookup
        /// keys.
        const ALL: &[ThemeColour] = &[$($constant),*];
    };
}

inks! {
    SURFACE "surface" 0xFFFFFF 0x171A20;
    PAPER "paper" 0xF5F6F8 0x0F1115;
    TEXT "text" 0x1A1F27 0xE4E8EE;
    MUTED "muted" 0x5A6472 0x97A1B0;
    GRID "grid" 0xE4E8ED 0x2A3039;
    OK "ok" 0x189252 0x45CC86;
    FAIL "fail" 0x7C8798 0x8E99AA;
    INFO "info" 0xCF7700 0xF1A839;
    BAD "bad" 0xCE232B 0xF7685D;
    BLUE "blue" 0x2F7AD2 0x6995FF;
    ORANGE "orange" 0xD9661A 0xFF9A57;
    VIOLET "violet" 0x8349D7 0xC0ABFF;
    TEAL "teal" 0x0E8C86 0x46CFC5;
    PINK "pink" 0xBF3B84 0xFF8CC3;
    KILL "kill" 0x33262B 0xFAF0E2;
    PAUSE "pause" 0x9665CC 0xC0ADF3;
    PARTITION "partition" 0x3796A4 0x6596D8;
    DELAY "delay" 0xB58310 0xE0B64A;
    LOSS "loss" 0x9A551A 0xC48A50;
    OTHER "other" 0x696680 0x94A7B6;
    LEADER "leader" 0x2F54C9 0x6D8DFF;
    FOLLOWER "follower" 0xCFD8E6 0x343D4C;
    CANDIDATE "candidate" 0xF0B429 0xD9A32A;
    SILENT "silent" 0xEDEFF2 0x20252D;
    ON_DARK "on-dark" 0xFEFEFE 0x0B0D11;
}

impl ThemeColour {
    /// Returns the light variant as `#RRGGBB`.
    pub fn hex(self) -> String {
        format!("#{:06X}", self.light)
    }

    /// The CSS variable.
    pub(crate) fn variable(self) -> String {
        format!("var(--{})", self.name)
    }

    /// The light form for the plotting library.
    pub(crate) fn rgb(self) -> RGBColor {
        let [_, red, green, blue] = self.light.to_be_bytes();
        RGBColor(red, green, blue)
    }
}

/// The declarations of all variables, for the light or the dark scheme.
fn declarations(dark: bool) -> String {
    let declare = |colour: &ThemeColour| {
        format!("--{}:#{:06x};", colour.name, if dark { colour.dark } else { colour.light })
    };
    ALL.iter().map(declare).collect()
}

/// A style sheet with the declarations of both schemes before its `rules`.
pub(crate) fn style(rules: &str) -> String {
    format!(
        ":root{{color-scheme:light dark;{}}}\n@media (prefers-color-scheme:dark){{:root{{{}}}}}\n{rules}",
        declarations(false),
        declarations(true)
    )
}

/// A plot with its colours replaced by variables. Only whole attributes match, and quotes in text are
/// escaped, so text is never touched.
pub(crate) fn with_variables(svg: &str) -> String {
    ALL.iter().fold(svg.to_owned(), |svg, colour| {
        svg.replace(&format!("\"{}\"", colour.hex()), &format!("\"{}\"", colour.variable()))
    })
}

/// Returns a fault's colour, determined by whichever of its effects comes first in this list.
pub(crate) fn fault(fault: &FaultWindow) -> ThemeColour {
    const FAULT_COLOURS: [(FaultEffect, ThemeColour); 11] = [
        (FaultEffect::ChangesMembers, OTHER),
        (FaultEffect::ChangesVersion, OTHER),
        (FaultEffect::DisturbsDisk, OTHER),
        (FaultEffect::EndsProcess, KILL),
        (FaultEffect::Pauses, PAUSE),
        (FaultEffect::StallsThreads, PAUSE),
        (FaultEffect::CutsLinks, PARTITION),
        (FaultEffect::LosesMessages, LOSS),
        (FaultEffect::DuplicatesMessages, LOSS),
        (FaultEffect::DelaysMessages, DELAY),
        (FaultEffect::ReordersMessages, LOSS),
    ];
    FAULT_COLOURS.into_iter().find(|(effect, _)| fault.has(*effect)).map_or(OTHER, |(_, colour)| colour)
}

/// The colour of an operation: fixed for common names, else by its `position` among the names.
pub(crate) fn operation(f: &str, position: usize) -> ThemeColour {
    match f {
        "read" => BLUE,
        "write" => ORANGE,
        "cas" => VIOLET,
        _ => [TEAL, PINK, DELAY, BLUE, VIOLET, ORANGE][position % 6],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_light_colours_are_distinct() {
        let light: std::collections::BTreeSet<u32> = ALL.iter().map(|colour| colour.light).collect();
        assert_eq!(light.len(), ALL.len());
    }

    #[test]
    fn colours_in_attributes_become_variables_and_text_stays() {
        let svg = r##"<text fill="#CE232B">#CE232B</text>"##;
        assert_eq!(with_variables(svg), r##"<text fill="var(--bad)">#CE232B</text>"##);
    }

    /// The matrices are those of Machado, Oliveira and Fernandes (2009), for eyes without red, green or blue cones.
    #[test]
    fn colours_that_are_drawn_together_differ_for_colour_blind_readers() {
        let eyes: [[[f64; 3]; 3]; 3] = [
            [[0.152, 1.053, -0.205], [0.115, 0.786, 0.099], [-0.004, -0.048, 1.052]],
            [[0.367, 0.861, -0.228], [0.28, 0.673, 0.047], [-0.012, 0.043, 0.969]],
            [[1.256, -0.077, -0.179], [-0.078, 0.931, 0.148], [0.005, 0.691, 0.304]],
        ];
        let seen = |colour: u32, cone: [f64; 3]| {
            let light = colour
                .to_be_bytes()
                .into_iter()
                .skip(1)
                .zip(cone)
                .map(|(part, weight)| (f64::from(part) / 255.0).powf(2.2) * weight);
            255.0 * light.sum::<f64>().clamp(0.0, 1.0).powf(1.0 / 2.2)
        };
        for group in [
            &[OK, FAIL, INFO, BAD][..],
            &[KILL, PAUSE, PARTITION, DELAY, LOSS, OTHER],
            &[BLUE, ORANGE, VIOLET],
        ] {
            for (one, other) in group
                .iter()
                .flat_map(|one| group.iter().map(move |other| (one, other)))
                .filter(|(one, other)| one != other)
            {
                let differ = |a, b| {
                    eyes.iter().all(|eye| {
                        eye.iter().map(|cone| (seen(a, *cone) - seen(b, *cone)).powi(2)).sum::<f64>().sqrt()
                            > 45.0
                    })
                };
                assert!(
                    differ(one.light, other.light) && differ(one.dark, other.dark),
                    "{} and {}",
                    one.name,
                    other.name
                );
            }
        }
    }
}
