//! One setting of a test, as flags and files see it: a name, and a value that is written as text.

use std::path::PathBuf;
use std::time::Duration;

use super::{Concurrency, Engine, Rate, SETTINGS, TestPlan, ValueError, span, unknown};

/// A setting of a test. [`SETTINGS`] lists all of them.
#[derive(Clone, Copy, Debug)]
pub struct Setting {
    /// The name of the setting, and how it is presented.
    pub spec: SettingSpec,
    pub(super) documentation: &'static str,
    pub(super) read: fn(&TestPlan) -> Option<String>,
    pub(super) write: fn(&mut TestPlan, &str) -> Result<(), ValueError>,
    pub(super) copy: fn(&mut TestPlan, &TestPlan),
}

impl Setting {
    /// Looks up a setting. An underscore counts as a hyphen, because names in Python and Rust cannot have hyphens.
    pub fn find(name: &str) -> Option<&'static Self> {
        let name = name.replace('_', "-");
        SETTINGS.iter().find(|setting| setting.spec.name == name)
    }

    /// Looks up a setting like [`Setting::find`].
    ///
    /// # Errors
    /// Fails if there is no such setting. The message suggests the nearest name.
    pub fn require(name: &str) -> Result<&'static Self, ValueError> {
        let names = SETTINGS.iter().map(|setting| setting.spec.name);
        Self::find(name)
            .ok_or_else(|| ValueError::Unknown(unknown("setting", &name.replace('_', "-"), names)))
    }

    /// Returns the help text as a single line without a final full stop.
    pub fn help(&self) -> &'static str {
        self.documentation.trim().trim_end_matches('.')
    }

    /// Returns this setting's value in a plan as text, or `None` if it is unspecified or is a switch that is
    /// off.
    pub fn get(&self, plan: &TestPlan) -> Option<String> {
        (self.read)(plan)
    }

    /// Parses a value, and stores it in a plan. The values of a switch are `true` and `false`.
    ///
    /// # Errors
    /// Fails if the value is invalid. The message describes what was expected but does not include the
    /// setting's name.
    pub fn set(&self, plan: &mut TestPlan, text: &str) -> Result<(), ValueError> {
        (self.write)(plan, text)
    }

    /// Copies this setting's value from `source`.
    pub fn copy(&self, plan: &mut TestPlan, source: &TestPlan) {
        (self.copy)(plan, source);
    }

    /// Returns true if the setting is supported by this engine.
    pub fn applies_to(&self, engine: Engine) -> bool {
        self.spec.engines.contains(&engine)
    }

    /// Returns true if the two settings are mutually exclusive.
    pub fn conflicts_with(&self, other: &Self) -> bool {
        self.spec.excludes.contains(&other.spec.name) || other.spec.excludes.contains(&self.spec.name)
    }
}

ordalia_node::named! {
    /// The heading under which the help lists a setting.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum HelpSection {
        /// The test as a whole.
        Test = "Test",
        /// What the clients do.
        Load = "Load",
        /// What happens to the nodes and the network.
        Faults = "Faults",
        /// The system's timing. Calibration measures any unspecified values.
        Timing = "System timing",
        /// What is required of the system, and the limits of checking it.
        Checkers = "Checkers",
    }
}

/// The name of a setting, and how it is presented.
#[derive(Clone, Copy, Debug)]
pub struct SettingSpec {
    /// The name of the flag without its dashes, which is also the key in files: `client-timeout`.
    pub name: &'static str,
    /// The letter of the short flag.
    pub short: Option<char>,
    /// The placeholder of the value in the help. `None` for a switch.
    pub value_name: Option<&'static str>,
    /// The heading in the help.
    pub section: HelpSection,
    /// A description of the default for real tests.
    pub real_default: Option<&'static str>,
    /// A description of the default for simulated tests.
    pub simulated_default: Option<&'static str>,
    /// The settings that cannot be given together with this one.
    pub excludes: &'static [&'static str],
    /// The engines that support the setting.
    pub engines: &'static [Engine],
    /// True if the setting has no flag of its own, and is given as `--set KEY=VALUE` instead.
    pub is_advanced: bool,
}

impl SettingSpec {
    pub(super) const fn switch(name: &'static str, section: HelpSection) -> Self {
        Self {
            name,
            short: None,
            value_name: None,
            section,
            real_default: None,
            simulated_default: None,
            excludes: &[],
            engines: &Engine::ALL,
            is_advanced: false,
        }
    }

    pub(super) const fn value(name: &'static str, value_name: &'static str, section: HelpSection) -> Self {
        Self { value_name: Some(value_name), ..Self::switch(name, section) }
    }

    pub(super) const fn short(self, letter: char) -> Self {
        Self { short: Some(letter), ..self }
    }

    pub(super) const fn default(self, words: &'static str) -> Self {
        self.defaults(words, words)
    }

    pub(super) const fn defaults(self, real: &'static str, simulated: &'static str) -> Self {
        Self { real_default: Some(real), simulated_default: Some(simulated), ..self }
    }

    pub(super) const fn excludes(self, excludes: &'static [&'static str]) -> Self {
        Self { excludes, ..self }
    }

    pub(super) const fn advanced(self) -> Self {
        Self { is_advanced: true, ..self }
    }

    pub(super) const fn only(self, engines: &'static [Engine]) -> Self {
        Self { engines, ..self }
    }
}

/// The type of a setting's field in [`TestPlan`].
pub(super) trait Field {
    /// What the parser of the setting returns.
    type Value;

    fn store(&mut self, value: Self::Value);

    /// The value in the form that the parser reads. `None` if the setting is open or off.
    fn text(&self) -> Option<String>;
}

impl Field for bool {
    type Value = bool;

    fn store(&mut self, value: bool) {
        *self = value;
    }

    fn text(&self) -> Option<String> {
        self.then(|| "true".to_owned())
    }
}

/// Implements [`Field`] for the `Option` of each type, with the function that formats a value.
macro_rules! optional_fields {
    ($($type:ty => $format:expr,)+) => {$(
        impl Field for Option<$type> {
            type Value = $type;

            fn store(&mut self, value: $type) {
                *self = Some(value);
            }

            fn text(&self) -> Option<String> {
                self.as_ref().map($format)
            }
        }
    )+};
}

optional_fields! {
    String => String::clone,
    u16 => u16::to_string,
    u64 => u64::to_string,
    Concurrency => Concurrency::to_string,
    Engine => Engine::to_string,
    Rate => Rate::to_string,
    super::FailoverExpectation => ToString::to_string,
    super::PreloadSize => ToString::to_string,
    super::ValueSize => ToString::to_string,
    Vec<Duration> => |list| Vec::from_iter(list.iter().copied().map(span::text)).join(","),
    Duration => |duration| span::text(*duration),
    PathBuf => |path| path.display().to_string(),
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_may_have_underscores() {
        assert_eq!(Setting::find("client_timeout").unwrap().spec.name, "client-timeout");
    }

    #[test]
    fn an_unknown_name_gets_the_nearest_one() {
        let error = Setting::require("client_timout").unwrap_err().to_string();
        assert!(error.contains("did you mean \"client-timeout\"?"), "{error}");
    }

    #[test]
    fn settings_exclude_only_settings() {
        for name in SETTINGS.iter().flat_map(|setting| setting.spec.excludes) {
            assert!(Setting::find(name).is_some(), "{name}");
        }
    }
}
