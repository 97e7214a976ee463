//! Random commands on the tree and on its specification; the states are compared after each command.

use ordalia_node::Value;
use ordalia_raft::StateMachine;
use ordalia_vocabulary::coordination::{CoordinationResponse, CreateMode, SessionNumber, WatchMode, WriteOp};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use crate::bugs::Bugs;
use crate::invariants::specification::{Specification, agrees};
use crate::tree::Tree;
use crate::tree::command::{Action, Command, View, Writer};

const PATHS: &[&str] =
    &["/a", "/b", "/a/x", "/a/y", "/a/x/z", "/b/s-", "/", "/a/", "wrong", "/a/x0000000000"];

/// A step. The sessions in its command are indices into the list of opened sessions.
#[derive(Clone, Debug)]
enum Step {
    Command(Action),
    /// Takes a snapshot and restores it.
    Restore,
}

fn path() -> impl Strategy<Value = String> {
    prop_oneof![
        12 => (0..6usize).prop_map(|position| PATHS[position].to_owned()),
        1 => (6..PATHS.len()).prop_map(|position| PATHS[position].to_owned()),
    ]
}

fn mode() -> impl Strategy<Value = CreateMode> {
    prop_oneof![
        3 => Just(CreateMode::Persistent),
        2 => Just(CreateMode::Ephemeral),
        1 => Just(CreateMode::Sequential),
        1 => Just(CreateMode::EphemeralSequential),
    ]
}

fn version() -> impl Strategy<Value = Option<u64>> {
    prop_oneof![3 => Just(None), 2 => (0..3u64).prop_map(Some)]
}

fn op() -> impl Strategy<Value = WriteOp> {
    // Numbers with all their digits, which a snapshot must keep exactly.
    let value = || (0.0..100.0f64).prop_map(Value::from);
    prop_oneof![
        4 => (path(), value(), mode()).prop_map(|(path, value, mode)| WriteOp::Create { path, value, mode }),
        3 => (path(), value(), version()).prop_map(|(path, value, version)| WriteOp::Set { path, value, version }),
        2 => (path(), version()).prop_map(|(path, version)| WriteOp::Remove { path, version }),
        1 => (path(), version()).prop_map(|(path, version)| WriteOp::Check { path, version }),
    ]
}

fn writer() -> impl Strategy<Value = Writer> {
    let seq = || proptest::option::weighted(0.3, 0..6u64);
    (proptest::option::weighted(0.7, 0..5u64), seq()).prop_map(|(session, seq)| Writer { session, seq })
}

fn step() -> impl Strategy<Value = Step> {
    let view = prop_oneof![Just(View::Data), Just(View::Existence), Just(View::Children)];
    let watch = (0..5u64, path(), view, any::<bool>()).prop_map(|(session, path, view, once)| {
        let mode = if once { WatchMode::Once } else { WatchMode::Persistent };
        Action::Watch { session, path, view, mode }
    });
    let action = prop_oneof![
        1 => Just(Action::Open(1000)),
        12 => (op(), writer()).prop_map(|(op, writer)| Action::Write(op, writer)),
        4 => (proptest::collection::vec(op(), 0..5), writer()).prop_map(|(ops, by)| Action::Multi(ops, by)),
        5 => watch,
        1 => (0..5u64, path()).prop_map(|(session, path)| Action::Unwatch(session, path)),
        1 => (0..5u64, any::<bool>()).prop_map(|(session, is_close)| match is_close {
            true => Action::Close(session),
            false => Action::Expire { session, leader_since: 0 },
        }),
        1 => (0..5u64, 0..8u64).prop_map(|(session, number)| Action::Acknowledge(session, number)),
    ];
    prop_oneof![12 => action.prop_map(Step::Command), 1 => Just(Step::Restore)]
}

/// Replaces indices of sessions by their numbers.
fn resolve(action: &mut Action, opened: &[SessionNumber]) {
    let number = |position: &mut u64| {
        *position = usize::try_from(*position)
            .ok()
            .and_then(|position| opened.get(position).copied())
            .unwrap_or(9999);
    };
    match action {
        Action::Open(_) | Action::Put(..) | Action::Swap(..) => {}
        Action::Close(session)
        | Action::Expire { session, .. }
        | Action::Acknowledge(session, _)
        | Action::Watch { session, .. }
        | Action::Unwatch(session, _) => number(session),
        Action::Write(_, writer) | Action::Multi(_, writer) => {
            writer.session.iter_mut().for_each(number);
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 300, failure_persistence: None, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn the_tree_agrees_with_its_specification(steps in proptest::collection::vec(step(), 1..60)) {
        let mut tree = Tree::default();
        let mut specification = Specification::default();
        let mut opened = Vec::new();
        for step in steps {
            let Step::Command(mut action) = step else {
                let text = serde_json::to_string(&tree.snapshot()).unwrap();
                let restored = Tree::restore(serde_json::from_str(&text).unwrap());
                prop_assert_eq!(&restored, &tree);
                tree = restored;
                continue;
            };
            resolve(&mut action, &opened);
            let reply = tree.apply(&Command { action: action.clone(), bugs: Bugs::default() });
            let expected = specification.apply(&action);
            prop_assert!(agrees(&reply, &expected), "{:?}: {:?}, not {:?}", action, reply, expected);
            if let Ok(CoordinationResponse::SessionOpened { session }) = reply {
                opened.push(session);
            }
            prop_assert_eq!(specification.compare(&tree), Ok(()));
            prop_assert_eq!(tree.audit(), Ok(()));
        }
    }
}
