//! A target as text, as on the command line and in files: `kv --reads lease --bug NAME`.

use std::path::PathBuf;

use super::ValueError;
use crate::plan::TestPlan;

/// The flags after a target's name that are not options of the target.
const BUG: &str = "bug";
const EXECUTABLE: &str = "executable";
const HOSTS: &str = "hosts";

#[doc(hidden)]
impl TestPlan {
    /// Returns a copy of the plan with the target parsed from `text`. Does not check whether the target and
    /// its options exist.
    ///
    /// # Errors
    /// Fails if the text is malformed.
    pub fn with_target(&self, text: &str) -> Result<Self, ValueError> {
        let words = shlex::split(text)
            .ok_or_else(|| ValueError::Invalid(format!("unterminated quote in {text:?}")))?;
        let mut words = words.into_iter();
        let example = "expected a target such as \"NAME --option VALUE\"";
        let target = words.next().filter(|word| !word.starts_with('-') && !word.is_empty());
        let target = target.ok_or_else(|| ValueError::Invalid(format!("{example}, found {text:?}")))?;
        let mut plan = Self {
            target,
            options: [].into(),
            bugs: Vec::new(),
            executable: None,
            hosts: Vec::new(),
            ..self.clone()
        };
        while let Some(word) = words.next() {
            let flag = word.strip_prefix("--").filter(|flag| !flag.is_empty());
            let flag = flag.ok_or_else(|| {
                ValueError::Invalid(format!(
                    "expected an option such as --reads after the target's name, found {word:?}"
                ))
            })?;
            let (name, value) = match flag.split_once('=') {
                Some((name, value)) => (name, Some(value.to_owned())),
                None => (flag, words.next()),
            };
            plan.take(
                name,
                value.ok_or_else(|| ValueError::Invalid(format!("expected a value after --{name}")))?,
            )?;
        }
        plan.bugs.sort();
        plan.bugs.dedup();
        Ok(plan)
    }

    fn take(&mut self, name: &str, value: String) -> Result<(), ValueError> {
        let previous = match name {
            BUG => {
                self.bugs.push(value);
                None
            }
            EXECUTABLE => self.executable.replace(PathBuf::from(value)).map(|_| ()),
            HOSTS => {
                self.hosts = value.split(',').map(str::to_owned).collect();
                None
            }
            _ => self.options.insert(name.to_owned(), value).map(|_| ()),
        };
        previous.map_or(Ok(()), |()| Err(ValueError::Invalid(format!("--{name} is specified twice"))))
    }

    /// Returns true if `target` is the path to a target file.
    pub fn is_file(target: &str) -> bool {
        target.to_ascii_lowercase().ends_with(".toml") || Self::is_compose_file(target)
    }

    /// Returns true if `target` is the path to a Compose file.
    pub fn is_compose_file(target: &str) -> bool {
        let target = target.to_ascii_lowercase();
        target.ends_with(".yaml") || target.ends_with(".yml")
    }

    /// Formats the target and its options, sorted by name.
    pub fn target_words(&self) -> String {
        let mut words = crate::plan::Command::new([self.target.as_str()]);
        self.write_target(&mut words);
        words.to_string()
    }

    /// Returns the target, its options and the given settings, each with its name. The seeds are omitted.
    pub fn named_settings(&self) -> Vec<(String, String)> {
        let lists =
            [("bugs", &self.bugs), ("hosts", &self.hosts)].into_iter().filter(|(_, list)| !list.is_empty());
        let mut named = vec![("target".to_owned(), self.target.clone())];
        named.extend(self.options.clone());
        named.extend(lists.map(|(name, list)| (name.to_owned(), list.join(","))));
        named
            .extend(self.executable.iter().map(|path| ("executable".to_owned(), path.display().to_string())));
        named.extend(self.given().map(|(setting, value)| (setting.spec.name.to_owned(), value)));
        named
    }

    /// Adds the options and bugs of the target, its executable and its hosts.
    pub(crate) fn write_target(&self, command: &mut crate::plan::Command) {
        for (name, value) in &self.options {
            command.flag(&format!("--{name}"), value);
        }
        for bug in &self.bugs {
            command.flag(&format!("--{BUG}"), bug);
        }
        let executable = self.executable.as_ref().map(|path| path.display());
        command.flag_if(&format!("--{EXECUTABLE}"), executable);
        command.flag_if(&format!("--{HOSTS}"), Some(self.hosts.join(",")).filter(|hosts| !hosts.is_empty()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_formatted_target_is_parsed_again() {
        let text =
            "raft-kv --reads lease --snapshot-every 7 --bug lost-session --executable 'old build/ordalia'";
        let plan = TestPlan::default().with_target(text).unwrap();
        assert_eq!((plan.options["reads"].as_str(), plan.bugs[0].as_str()), ("lease", "lost-session"));
        assert_eq!(plan.target_words(), text);
        assert_eq!(
            TestPlan::default().with_target("raft-kv --reads=lease").unwrap().options["reads"],
            "lease"
        );
    }

    #[test]
    fn errors_say_what_is_wrong() {
        let refused = |text: &str| TestPlan::default().with_target(text).unwrap_err().to_string();
        assert!(
            refused(" ").contains("expected a target") && refused("--reads x").contains("expected a target")
        );
        assert!(refused("raft-kv 'x").contains("unterminated quote"));
        assert!(refused("raft-kv -t 10s").contains("found \"-t\""));
        assert!(refused("raft-kv --reads").contains("expected a value after --reads"));
        assert!(refused("raft-kv --reads a --reads b").contains("--reads is specified twice"));
    }
}
