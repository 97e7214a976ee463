//! Groups the commands by purpose in the help of the program. Clap itself has only one list.

use clap::Command;
use clap::builder::Styles;

/// The headings, each with the names of its commands.
const GROUPS: [(&str, &[&str]); 5] = [
    ("Find bugs", &["run", "search", "sim", "shrink", "verify"]),
    ("Run many tests", &["campaign", "gate", "compare"]),
    ("Bring your own system or history", &["target", "doctor", "cluster", "check", "history"]),
    ("Inspect results", &["results", "explain"]),
    ("Reference", &["list", "manual"]),
];

/// Replaces the list of commands in the help with [`GROUPS`].
pub(super) fn with_groups(program: Command) -> Command {
    let styles = Styles::default();
    let header = styles.get_header();
    let literal = styles.get_literal();

    let mut template = String::from("{about-with-newline}\n{usage-heading} {usage}\n");
    for (heading, names) in GROUPS {
        template += &format!("\n{header}{heading}:{header:#}\n");
        for name in names {
            let about =
                program.find_subcommand(name).and_then(Command::get_about).cloned().unwrap_or_default();
            template += &format!("  {literal}{name:<8}{literal:#}  {about}\n");
        }
    }
    template += &format!("\n{header}Options:{header:#}\n{{options}}{{after-help}}");
    program.help_template(template)
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;

    #[test]
    fn each_visible_command_is_in_one_group() {
        let program = crate::args::Cli::command();
        let visible = program.get_subcommands().filter(|command| !command.is_hide_set());
        let grouped = GROUPS.iter().flat_map(|(_, names)| names.iter().copied());
        assert_eq!(Vec::from_iter(visible.map(Command::get_name)), Vec::from_iter(grouped));
    }
}
