//! The claims and their results as a document.

use ordalia_history::verdict::text::{one_line, shorten};

use super::testing::{SEEDS_BEYOND, TIME_LIMIT};
use super::{ClaimCounterexample, TargetClaim};

/// Writes the claims as Markdown: a table for each target, and the tests that violate the claims.
pub fn markdown(program: &str, rows: &[TargetClaim]) -> String {
    let mut text = format!(
        "# Findings\n\n`{program} list claims --markdown` generates this page from \
         `results/claims.json`. Do not edit it. `ordalia-detection claims`\nretests all claims in the \
         simulator, with a load phase of {TIME_LIMIT:?}.\n\nEach claim is tested twice. It must hold \
         while its assumptions are met, and must fail within {SEEDS_BEYOND} seeds when they are \
         not,\nwhich shows that the test is able to detect a violation.\n"
    );
    for rows in rows.chunk_by(|a, b| a.target.info.name == b.target.info.name) {
        text += &format!("\n## {}\n\n", rows[0].target.info.name);
        text += "| claim | checker | assumptions | within them | beyond them |\n|---|---|---|---|---|\n";
        text.extend(rows.iter().map(line));
        let outcomes = rows
            .iter()
            .flat_map(|row| &row.tested)
            .flat_map(|tested| tested.beyond.iter().chain([&tested.within]));
        text.extend(outcomes.flat_map(|outcome| &outcome.violation).map(example));
    }
    text
}

fn line(row: &TargetClaim) -> String {
    let claim = row.claim;
    let with = if claim.options.is_empty() { String::new() } else { format!(", with `{}`", claim.options) };
    format!(
        "| {}{with} | `{}` | {} | {} | {} |\n",
        claim.about,
        claim.checker,
        row.assumes(),
        row.within(),
        row.beyond()
    )
}

fn example(ClaimCounterexample { command, reason, .. }: &ClaimCounterexample) -> String {
    format!("\n```console\n$ {}\n{}\n```\n", one_line(command), shorten(&one_line(reason), 500))
}
