//! Finds the simulation's current location in user code.

use std::backtrace::Backtrace;

/// How many functions are shown, from the innermost.
const SHOWN: usize = 6;

/// The functions of these crates are the way into the user's code, or out of it.
const HIDDEN: [&str; 9] =
    ["std", "core", "alloc", "tokio", "mio", "socket2", "turmoil", "scoped_tls", "ordalia_turmoil"];

/// The innermost functions of the caller that are not part of the runtime, each on a line with its source if that is known.
pub(super) fn here() -> String {
    describe(&Backtrace::force_capture().to_string())
}

/// The standard library gives the frames of a backtrace only as text.
fn describe(backtrace: &str) -> String {
    let mut frames: Vec<(&str, Option<&str>)> = Vec::new();
    for line in backtrace.lines().map(str::trim) {
        match (line.strip_prefix("at "), frames.last_mut()) {
            (Some(source), Some(frame)) => frame.1 = Some(source),
            _ => frames.push((line.split_once(": ").map_or(line, |(_, function)| function), None)),
        }
    }
    let show = |(function, source): (&str, Option<&str>)| match source {
        Some(source) => format!("  {function} ({source})"),
        None => format!("  {function}"),
    };
    let shown = Vec::from_iter(frames.into_iter().filter(|frame| is_users(*frame)).take(SHOWN).map(show));
    if shown.is_empty() {
        "  an unknown location; build with `debug = \"line-tables-only\"`".to_owned()
    } else {
        shown.join("\n")
    }
}

/// An inlined function may have no path in its name, so its source counts too.
fn is_users((function, source): (&str, Option<&str>)) -> bool {
    let is_hidden_source = |source: &str| {
        let in_crate = |name: &&str| {
            source.contains(&format!("/{}-", name.replace('_', "-"))) && source.contains("/registry/")
        };
        let is_ours = ["sandbox/", "cluster/", "engine.rs"]
            .iter()
            .any(|part| source.contains(&format!("turmoil/src/{part}")));
        is_ours
            || source.starts_with("/rustc/")
            || source.contains("/sysdeps/")
            || source.contains("/nptl/")
            || HIDDEN.iter().any(in_crate)
    };
    match function.trim_start_matches(['<', '&']).split_once("::") {
        Some((first, _)) => !HIDDEN.contains(&first) && !source.is_some_and(is_hidden_source),
        None => source.is_some_and(|source| {
            source.contains(".rs:") && !is_hidden_source(source) && !source.contains("src/sandbox/")
        }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_functions_of_the_user_are_shown() {
        let backtrace = "   0: ordalia_turmoil::sandbox::forbid
   1: socket
   2: <mio::net::TcpListener>::bind
   3: poll<T>
             at /rustc/1/library/core/src/future.rs:1:2
   4: bind
             at /registry/src/index/tokio-1.54.0/src/net.rs:1:2
   5: {async_fn#0}
             at ./src/server.rs:10:5
   6: <store::Kv as ordalia_turmoil::Service>::node
   7: tokio::task::poll";
        let expected =
            "  {async_fn#0} (./src/server.rs:10:5)\n  <store::Kv as ordalia_turmoil::Service>::node";
        assert_eq!(describe(backtrace), expected);
    }
}
