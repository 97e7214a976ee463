//! The size of a command.

use ordalia_node::Value;
use ordalia_vocabulary::coordination::WriteOp;

use super::command::{Action, Command};

/// The size of a command without its texts and values, in bytes.
const FRAME: usize = 32;

/// The approximate size of a command in bytes.
pub(super) fn weigh(command: &Command) -> usize {
    FRAME
        + match &command.action {
            Action::Write(op, _) => weigh_op(op),
            Action::Multi(ops, _) => ops.iter().map(weigh_op).sum(),
            Action::Put(path, value) => path.len() + weigh_value(value),
            Action::Swap(path, from, to, _) => path.len() + weigh_value(from) + weigh_value(to),
            Action::Watch { path, .. } | Action::Unwatch(_, path) => path.len(),
            _ => 0,
        }
}

fn weigh_op(op: &WriteOp) -> usize {
    FRAME
        + match op {
            WriteOp::Create { path, value, .. } | WriteOp::Set { path, value, .. } => {
                path.len() + weigh_value(value)
            }
            WriteOp::Remove { path, .. } | WriteOp::Check { path, .. } => path.len(),
        }
}

/// The approximate length of a value as JSON. The nesting depth of values is limited when they are parsed.
pub(crate) fn weigh_value(value: &Value) -> usize {
    match value {
        Value::Null | Value::Bool(_) | Value::Number(_) => 8,
        Value::String(text) => text.len() + 2,
        Value::Array(items) => 2 + items.iter().map(|item| 1 + weigh_value(item)).sum::<usize>(),
        Value::Object(fields) => {
            2 + fields.iter().map(|(name, item)| name.len() + 4 + weigh_value(item)).sum::<usize>()
        }
    }
}
