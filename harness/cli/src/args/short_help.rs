//! Shortens the help under `-h` to the common options. `--help`, the man pages and the reference have all of them.

use clap::Command;

/// The commands that have too many options for one screen, each with its common flags.
const COMMON_FLAGS: [(&str, &str); 7] = [
    ("run", "workload nodes time-limit rate faults schedule claim seed replay engine bug json"),
    ("search", "workload nodes faults claim budget jobs engine bug junit json"),
    ("sim", "workload nodes time-limit faults seeds seed budget fail-fast shrink bug junit json"),
    ("compare", "workload nodes time-limit concurrency rate faults seeds budget by engine runs json"),
    ("check", "model level checker initial format map check-time html minimal json"),
    ("campaign", "budget jobs real-jobs fail-fast shrink resume shard on junit json"),
    ("gate", "baseline campaign update accept budget jobs markdown github junit"),
];

/// Hides the uncommon flags of each command.
pub(super) fn shorten(mut program: Command) -> Command {
    for (name, common) in COMMON_FLAGS {
        let hint = format!("See `{} {name} --help` for all options and examples.", program.get_name());
        program = program.mut_subcommand(name, |command| {
            command.after_help(hint).mut_args(|flag| {
                let is_common = flag.get_long().is_none_or(|long| common.split(' ').any(|name| name == long));
                flag.hide(!is_common).help_heading(None)
            })
        });
    }
    program
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;
    use crate::args::Cli;

    #[test]
    fn the_short_help_has_the_common_flags_and_fits_on_a_screen() {
        let mut program = shorten(Cli::command().term_width(100));
        program.build();
        for (name, common) in COMMON_FLAGS {
            let help = program.find_subcommand_mut(name).unwrap().render_help().to_string();
            assert!(help.lines().count() <= 40, "{help}");
            for flag in common.split(' ') {
                assert!(help.contains(&format!(" --{flag}")), "{name} lacks --{flag}");
            }
        }
    }
}
