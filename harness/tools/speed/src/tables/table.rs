//! A table that compares Ordalia with other checkers on the same histories, with summary statistics.

use std::path::Path;
use std::time::Duration;

use crate::programs::{Measurement, Program, Property, Verdict};

/// The results of all programs for one history.
pub(super) struct Check {
    expected: Verdict,
    /// One entry for each program, Ordalia first.
    results: Vec<Option<Measurement>>,
}

pub(super) struct Table {
    /// The programs with their limits of CPU time in seconds, Ordalia first.
    programs: Vec<(Program, u64)>,
    checks: Vec<Check>,
    lines: Vec<String>,
}

impl Check {
    fn is_wrong(&self, program: usize) -> bool {
        self.results[program].is_some_and(|result| result.is_decided() && result.verdict != self.expected)
    }
}

impl Table {
    pub(super) fn new(own: (Program, u64), peers: Vec<Program>, peer_seconds: u64) -> Self {
        let programs = [own].into_iter().chain(peers.into_iter().map(|peer| (peer, peer_seconds))).collect();
        Self { programs, checks: Vec::new(), lines: Vec::new() }
    }

    /// Runs all programs on a history, one after the other.
    pub(super) fn measure(
        &self,
        property: Property<'_>,
        file: &Path,
        expected: Verdict,
    ) -> anyhow::Result<Check> {
        let results = self.programs.iter().map(|(program, seconds)| program.check(property, file, *seconds));
        Ok(Check { expected, results: results.collect::<Result<_, _>>()? })
    }

    /// Adds a row with the total time and the highest peak of some histories.
    pub(super) fn add(&mut self, name: &str, checks: Vec<Check>) {
        let verdict = match &checks[..] {
            [Check { expected: Verdict::Valid, .. }] => "valid",
            [_] => "invalid",
            _ => "both",
        };
        let mut cells = vec![name.to_owned(), verdict.to_owned()];
        for program in 0..self.programs.len() {
            let sum = total(&checks, program);
            let wrong =
                if checks.iter().any(|check| check.is_wrong(program)) { "**wrong verdict**, " } else { "" };
            cells.push(sum.map(|sum| format!("{wrong}{sum}")).unwrap_or_default());
            if program > 0 {
                cells.push(
                    total(&checks, 0).zip(sum).map(|(own, peer)| ratio(&own, &peer)).unwrap_or_default(),
                );
            }
        }
        let line = format!("| {} |", cells.join(" | "));
        crate::say(&line);
        self.lines.push(line);
        self.checks.extend(checks);
    }

    /// Whether no verdict of Ordalia was wrong.
    pub(super) fn is_right(&self) -> bool {
        !self.checks.iter().any(|check| check.is_wrong(0))
    }

    /// The versions, a summary for each peer, and the rows.
    pub(super) fn markdown(&self) -> anyhow::Result<String> {
        let mut text = String::new();
        let mut heads = vec!["history", "verdict"];
        for (at, (program, seconds)) in self.programs.iter().enumerate() {
            text += &format!("- {}.{}\n", program.version()?, self.summary(at, *seconds));
            heads.push(program.name());
            heads.extend((at > 0).then_some("ratio"));
        }
        let rule = "---|".repeat(heads.len());
        let lines = self.lines.join("\n");
        Ok(format!("{text}\n| {} |\n|{rule}\n{lines}\n", heads.join(" | ")))
    }

    /// How many histories a program decided, and how a peer compares with Ordalia on them.
    fn summary(&self, program: usize, seconds: u64) -> String {
        let pairs: Vec<_> =
            self.checks.iter().filter_map(|check| check.results[0].zip(check.results[program])).collect();
        if pairs.is_empty() {
            return String::new();
        }
        let decided = Vec::from_iter(pairs.iter().filter(|(_, peer)| peer.is_decided()));
        let mut text = format!(" It decided {} of {} within {seconds} s each.", decided.len(), pairs.len());
        let mut ratios = Vec::from_iter(decided.iter().map(|(own, peer)| peer.cpu.div_duration_f64(own.cpu)));
        ratios.sort_by(f64::total_cmp);
        if let (1.., [lowest, ..]) = (program, &ratios[..]) {
            let both = decided.iter().filter(|(own, _)| own.is_decided()).count();
            let median = ratios[ratios.len() / 2];
            text += &format!(
                "\n  Ordalia decided {both} of these. The lowest ratio is {lowest:.2}, and the median {median:.1}."
            );
        }
        let slow = decided.iter().filter(|(_, peer)| program > 0 && peer.cpu >= Duration::from_secs(1));
        if let Some(lowest) =
            slow.map(|(own, peer)| peer.cpu.div_duration_f64(own.cpu)).min_by(f64::total_cmp)
        {
            text += &format!(" Where it took a second or more, the lowest ratio is {lowest:.1}.");
        }
        text
    }
}

/// The sum of a program's times, its highest peak, and the verdict of an undecided history if there is one.
fn total(checks: &[Check], program: usize) -> Option<Measurement> {
    checks.iter().filter_map(|check| check.results[program]).reduce(|sum, measurement| Measurement {
        verdict: if sum.is_decided() { measurement.verdict } else { sum.verdict },
        cpu: sum.cpu + measurement.cpu,
        peak_bytes: sum.peak_bytes.max(measurement.peak_bytes),
    })
}

/// The time of a peer divided by that of Ordalia. It is a lower bound if the peer timed out.
fn ratio(own: &Measurement, peer: &Measurement) -> String {
    let bound = match peer.verdict {
        _ if !own.is_decided() => return String::new(),
        Verdict::Undecided => return String::new(),
        Verdict::TimedOut => "> ",
        Verdict::Valid | Verdict::Invalid => "",
    };
    let ratio = peer.cpu.div_duration_f64(own.cpu);
    format!("{bound}{ratio:.*}", usize::from(ratio < 10.0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_show_wrong_verdicts_lower_bounds_and_absent_peers() {
        let mut table =
            Table::new((Program::ordalia(Path::new("ordalia")), 10), vec![Program::porcupine()], 2);
        let took = |verdict, ms| {
            Some(Measurement { verdict, cpu: Duration::from_millis(ms), peak_bytes: 9_000_000 })
        };
        let check = |own, peer| vec![Check { expected: Verdict::Valid, results: vec![own, peer] }];
        table.add("a", check(took(Verdict::Valid, 20), took(Verdict::TimedOut, 2_000)));
        table.add("b", check(took(Verdict::Valid, 20), took(Verdict::Valid, 50)));
        assert!(table.is_right());
        table.add("c", check(took(Verdict::Invalid, 20), None));
        assert!(!table.is_right());
        let lines = [
            "| a | valid | 20 ms, 9 MB | over 2.0 s, 9 MB | > 100 |",
            "| b | valid | 20 ms, 9 MB | 50 ms, 9 MB | 2.5 |",
            "| c | valid | **wrong verdict**, 20 ms, 9 MB |  |  |",
        ];
        assert_eq!(table.lines, lines);
        assert!(
            table
                .summary(1, 2)
                .starts_with(" It decided 1 of 2 within 2 s each.\n  Ordalia decided 1 of these.")
        );
    }
}
