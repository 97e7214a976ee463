//! Reads the options and bugs that a target declares.
//!
//! Each option and bug is declared once, and the declaration is used both by the command line and by the node
//! that reads the value. A target that embeds a core prepends the core's lists to its own with
//! [`joined!`](crate::joined), and the core reads its part of the same [`NodeConfig`].

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::marker::PhantomData;
use std::ops::{Bound, RangeBounds};

use serde::{Deserialize, Serialize};

use crate::{BugInfo, NodeConfig, NodeInfo, OptionDistribution, OptionInfo, StartError};

impl OptionInfo {
    /// Declares a numeric option. The simulator does not randomize it.
    pub const fn new(name: &'static str, default: &'static str, about: &'static str) -> Self {
        Self { name, values: &[], default, distribution: None, extremes: &[], about }
    }

    /// Declares an option that accepts one of `values`, the first of which is the default. The simulator does
    /// not randomize it.
    pub const fn one_of(name: &'static str, values: &'static [&'static str], about: &'static str) -> Self {
        Self { name, values, default: values[0], distribution: None, extremes: &[], about }
    }

    /// Lets the simulator sample the option from `values`.
    #[must_use]
    pub const fn sampled_from(self, values: &'static [&'static str]) -> Self {
        Self { distribution: Some(OptionDistribution::OneOf(values)), ..self }
    }

    /// Declares the [`extremes`](Self::extremes) of the option.
    #[must_use]
    pub const fn with_extremes(self, extremes: &'static [&'static str]) -> Self {
        Self { extremes, ..self }
    }

    /// Returns this option's value in `options`, or its default if unset.
    pub fn text<'a>(&self, options: &'a BTreeMap<String, String>) -> &'a str {
        options.get(self.name).map_or(self.default, String::as_str)
    }

    /// Parses the value of a numeric option.
    ///
    /// # Errors
    /// Fails if the value is not a number or is out of bounds. The message identifies the option and the
    /// expected values.
    pub fn read_number(
        &self,
        options: &BTreeMap<String, String>,
        bounds: impl RangeBounds<u64>,
    ) -> Result<u64, StartError> {
        self.text(options).parse().ok().filter(|number| bounds.contains(number)).ok_or_else(|| {
            let mut expected = "a whole number".to_owned();
            if let Bound::Included(min) = bounds.start_bound() {
                expected += &format!(" from {min}");
            }
            if let Bound::Included(max) = bounds.end_bound() {
                expected += &format!(" to {max}");
            }
            self.refuse(options, &expected)
        })
    }

    /// Returns the element of `choices` whose name matches the option's value.
    ///
    /// # Errors
    /// Fails if no element matches. The message identifies the option and the expected values.
    pub fn read_name<T: Copy>(
        &self,
        options: &BTreeMap<String, String>,
        choices: &[T],
        name: impl Fn(T) -> &'static str,
    ) -> Result<T, StartError> {
        let text = self.text(options);
        choices.iter().copied().find(|value| name(*value) == text).ok_or_else(|| {
            let (last, others) = self.values.split_last().unwrap_or((&"nothing", &[]));
            self.refuse(options, &format!("{} or {last}", others.join(", ")))
        })
    }

    /// Creates the error for an invalid value of this option. `expected` describes the accepted values.
    pub fn refuse(&self, options: &BTreeMap<String, String>, expected: &str) -> StartError {
        let found = self.text(options);
        StartError::Config(format!("option {}: expected {expected}, found {found:?}", self.name))
    }
}

impl NodeInfo {
    /// Checks that the configured node belongs to its cluster, and that its options and bugs are declared. The values of
    /// options are checked when they are read.
    ///
    /// # Errors
    /// Fails if the node is not in the cluster, or if an option or a bug is unknown. The message says what was expected.
    pub fn check(&self, config: &NodeConfig) -> Result<(), StartError> {
        if !config.nodes.contains(&config.id) {
            return Err(StartError::Config(format!("{} is not a member of the cluster", config.id)));
        }
        let bugs: Vec<&str> = self.bugs.iter().map(|bug| bug.name).collect();
        check_names("bug", config.bugs.iter(), &bugs)?;
        let options: Vec<&str> = self.options.iter().map(|option| option.name).collect();
        // The driver itself sets that one.
        let given = config.options.keys().filter(|name| *name != NodeConfig::API_URL);
        check_names("option", given, &options)
    }
}

fn check_names<'a>(
    what: &str,
    mut names: impl Iterator<Item = &'a String>,
    known: &[&str],
) -> Result<(), StartError> {
    match names.find(|name| !known.contains(&name.as_str())) {
        Some(name) => {
            Err(StartError::Config(format!("unknown {what} {name:?}; known: {}", known.join(", "))))
        }
        None => Ok(()),
    }
}

/// A bug that can be planted in a target, declared with [`bugs!`](crate::bugs).
pub trait Bug: Copy + 'static {
    /// Descriptions of all bugs of this type, in declaration order.
    const INFO: &'static [BugInfo];

    /// Returns the bug's index among all bugs of its type.
    fn index(self) -> usize;
}

/// The set of bugs planted in a target or an embedded core. `B` can define up to 32 bugs.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent, bound = "")]
pub struct PlantedBugs<B>(u32, PhantomData<B>);

impl<B> Default for PlantedBugs<B> {
    fn default() -> Self {
        Self(0, PhantomData)
    }
}

impl<B> fmt::Debug for PlantedBugs<B> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Bugs").field(&self.0).finish()
    }
}

impl<B> PlantedBugs<B> {
    /// Returns true if no bug is planted.
    pub const fn is_empty(&self) -> bool {
        self.0 == 0
    }
}

impl<B: Bug> PlantedBugs<B> {
    /// Creates a set from the bugs listed in `names`. Unknown names are ignored, because they may belong to
    /// an embedded core or to the enclosing node. [`NodeInfo::check`] rejects names that belong to neither.
    pub fn among(names: &BTreeSet<String>) -> Self {
        let bits = B::INFO.iter().enumerate().filter(|(_, info)| names.contains(info.name));
        Self(bits.fold(0, |bits, (index, _)| bits | 1 << index), PhantomData)
    }

    /// Adds `bug` to the planted bugs.
    pub fn plant(&mut self, bug: B) {
        self.0 |= 1 << bug.index();
    }

    /// Returns true if `bug` is planted.
    pub fn has(self, bug: B) -> bool {
        self.0 & (1 << bug.index()) != 0
    }
}

/// Declares the bugs that can be planted in a target, or in a core that targets embed. Each has a name for the command
/// line, a description, and the options that are needed to find it, if the defaults do not suffice.
///
/// The macro generates a `Bug` enum, a `Bugs` set type, and an `INFO` list for
/// [`NodeInfo::bugs`](crate::NodeInfo::bugs).
///
/// ```
/// mod bugs {
///     ordalia_node::bugs! {
///         ForgetVote = "forget-vote", "votes are not persisted";
///         LeaseForever = "lease-forever", "a read lease never runs out", with "reads" = "lease";
///     }
/// }
/// use bugs::{Bug, Bugs};
///
/// let planted = Bugs::among(&["lease-forever".to_owned(), "another-targets".to_owned()].into());
/// assert!(planted.has(Bug::LeaseForever) && !planted.has(Bug::ForgetVote));
/// assert_eq!(bugs::INFO[1].with, [("reads", "lease")]);
/// ```
#[macro_export]
macro_rules! bugs {
    ($($bug:ident = $name:literal, $about:literal $(, with $option:literal = $value:literal)*;)*) => {
        /// A bug that can be planted.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Bug {
            $(#[doc = $about] $bug,)*
        }

        /// Descriptions of all bugs, in declaration order.
        pub const INFO: &[$crate::BugInfo] = &[$($crate::BugInfo {
            name: $name,
            about: $about,
            with: &[$(($option, $value)),*],
        },)*];

        /// A set of planted bugs.
        pub type Bugs = $crate::PlantedBugs<Bug>;

        impl Bug {
            /// Returns this bug's name and description.
            pub const fn info(self) -> $crate::BugInfo {
                INFO[self as usize]
            }
        }

        impl $crate::Bug for Bug {
            const INFO: &'static [$crate::BugInfo] = INFO;

            fn index(self) -> usize {
                self as usize
            }
        }
    };
}

/// Concatenates constant lists, such as an embedded core's options and the enclosing target's options.
///
/// ```
/// const CORE: &[&str] = &["read", "write"];
/// const ALL: &[&str] = ordalia_node::joined!(CORE, &["cas"]);
/// assert_eq!(ALL, ["read", "write", "cas"]);
/// ```
#[macro_export]
macro_rules! joined {
    ($first:expr $(, $other:expr)+) => {
        &$crate::concat::<_, { $first.len() $(+ $other.len())+ }>($first, &[$($other),+])
    };
}

/// Concatenates lists at compile time, for [`joined!`](crate::joined). `first` must not be empty, and `N` must be the
/// total length.
pub const fn concat<T: Copy, const N: usize>(first: &[T], others: &[&[T]]) -> [T; N] {
    let mut joined = [first[0]; N];
    let mut list = first;
    let mut next = 0;
    let mut index = 0;
    let mut from = 0;
    while index < N {
        if from == list.len() {
            list = others[next];
            next = next + 1;
            from = 0;
            continue;
        }
        joined[index] = list[from];
        index = index + 1;
        from = from + 1;
    }
    joined
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::NodeId;

    const PACE: OptionInfo = OptionInfo::new("pace", "7", "how fast");
    const COLOUR: OptionInfo =
        OptionInfo { values: &["red", "green", "blue"], ..OptionInfo::new("colour", "red", "which") };
    const INFO: NodeInfo = NodeInfo {
        name: "painter",
        about: "paints",
        supports: &[],
        options: joined!(&[PACE], &[COLOUR]),
        bugs: &[BugInfo { name: "drips", about: "it drips", with: &[] }],
    };

    fn given(name: &str, value: &str) -> BTreeMap<String, String> {
        [(name.to_owned(), value.to_owned())].into()
    }

    fn said<T>(result: Result<T, StartError>) -> String {
        result.err().map(|error| error.to_string()).unwrap_or_default()
    }

    #[test]
    fn options_are_given_or_have_their_default() {
        let name = |value: &'static str| value;
        assert_eq!(PACE.read_number(&BTreeMap::new(), 1..).unwrap(), 7);
        assert_eq!(PACE.read_number(&given("pace", "9"), 1..=9).unwrap(), 9);
        assert_eq!(COLOUR.read_name(&BTreeMap::new(), COLOUR.values, name).unwrap(), "red");
        assert_eq!(COLOUR.read_name(&given("colour", "blue"), COLOUR.values, name).unwrap(), "blue");
    }

    #[test]
    fn what_is_not_understood_is_named() {
        let pace = |value, most| said(PACE.read_number(&given("pace", value), 1..=most));
        assert_eq!(pace("10", 9), r#"option pace: expected a whole number from 1 to 9, found "10""#);
        assert_eq!(pace("fast", 9), r#"option pace: expected a whole number from 1 to 9, found "fast""#);
        let open = said(PACE.read_number(&given("pace", "0"), 1..));
        assert_eq!(open, r#"option pace: expected a whole number from 1, found "0""#);
        let colour = said(COLOUR.read_name(&given("colour", "grey"), COLOUR.values, |value| value));
        assert_eq!(colour, r#"option colour: expected red, green or blue, found "grey""#);
    }

    #[test]
    fn only_what_is_declared_is_taken() {
        let nodes = NodeId::all(3);
        let config = |option: &str, bug: &str| NodeConfig {
            id: nodes[0],
            nodes: nodes.clone(),
            options: given(option, "8"),
            bugs: [bug.to_owned()].into(),
        };
        INFO.check(&config("pace", "drips")).unwrap();
        INFO.check(&config(NodeConfig::API_URL, "drips")).unwrap();
        let unknown = said(INFO.check(&config("paces", "drips")));
        assert_eq!(unknown, r#"unknown option "paces"; known: pace, colour"#);
        let unknown = said(INFO.check(&config("pace", "drip")));
        assert_eq!(unknown, r#"unknown bug "drip"; known: drips"#);
        let stranger = NodeConfig { id: NodeId::new(4), ..config("pace", "drips") };
        assert_eq!(said(INFO.check(&stranger)), "n4 is not a member of the cluster");
    }
}
