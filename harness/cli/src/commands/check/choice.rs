//! Chooses the model for a history: the given one, or the one that its operations fit.

use ordalia::Failure;
use ordalia_checker::linearizable::{MODELS, ModelInfo, Words};
use ordalia_checker::transactions::Isolation;
use ordalia_checker::{Judgement, TestVerdict, Verdict};
use ordalia_history::{Event, EventType, Operation, Value};

use super::transactions::is_model;
use crate::args::CheckArgs;
use crate::streams::note;

/// The model for histories without operations. Their verdict is unknown with every model.
const FOR_EMPTY: &str = "cas-register";

/// Whether the flags ask for an isolation level; `None` if they leave that to the history.
///
/// # Errors
/// Fails if the flags contradict each other.
pub fn as_transactions(args: &CheckArgs) -> Result<Option<bool>, Failure> {
    let has_level = args.level.is_some() || args.checkers.iter().any(|name| name == Isolation::NAME);
    match args.model.as_deref() {
        Some(model) if has_level && !is_model(model) => Err(Failure::usage(format!(
            "isolation levels need the model list-append or rw-register, found {model}"
        ))),
        Some(model) => Ok(Some(is_model(model))),
        None => Ok((has_level
            || !args.checkers.is_empty()
            || args.initial.as_ref().is_some_and(|each| each.contains(['=', '{'])))
        .then_some(has_level)),
    }
}

/// The checker of a history that is not one of objects, if it is recognised. The reason is printed.
pub fn checker(events: &[Event]) -> Option<String> {
    let clients = || events.iter().filter(|event| event.process.is_client());
    let has_only = |names: [&str; 2]| clients().all(|event| names.contains(&event.f.as_str()));
    let read = &clients().find(|event| event.f == "read" && event.kind == EventType::Ok)?.value;
    let has_balances = read.as_object().is_some_and(|accounts| accounts.values().any(Value::is_number));
    let (name, why) = if has_balances && has_only(["read", "transfer"]) {
        ("bank", "reads return the balances of accounts")
    } else if read[1][0] == "r" && has_only(["read", "write"]) {
        ("long-fork", "each read is of a group of keys")
    } else {
        return None;
    };
    note!("ordalia: using the checker {name}, because {why}; --checker or --model selects another");
    Some(name.to_owned())
}

/// An unknown verdict, if the names of the operations say too little to guess their model.
pub fn too_little(operations: &[Operation]) -> Option<TestVerdict> {
    let words = Words::of(operations);
    let only = ["read", "add"].into_iter().find(|name| words.has(&[name], &[]))?;
    let mut judgement = Judgement::new(Verdict::Unknown);
    judgement.unknown(
        "ambiguous-model",
        format!("the only operation is {only}, which many models have; name the model with --model"),
    );
    Some(TestVerdict::compose([("model".to_owned(), judgement)].into()))
}

/// The model for a history. If none is given, it is guessed from the operations, and printed.
///
/// # Errors
/// Fails if no model is given, and the operations fit none or several.
pub fn model(named: Option<&str>, operations: &[Operation]) -> Result<String, Failure> {
    if let Some(named) = named {
        return Ok(named.to_owned());
    }
    let words = Words::of(operations);
    if words.names().is_empty() {
        return Ok(FOR_EMPTY.to_owned());
    }
    let names = words.names().iter().copied().collect::<Vec<_>>().join(", ");
    let fitting = fitting_models(&words);
    match fitting[..] {
        [one] => {
            note!(
                "ordalia: using the model {one}, guessed from the operations {names}; --model selects another"
            );
            Ok(one.to_owned())
        }
        [] => Err(Failure::usage(format!(
            "no model has the operations {names}; rename them with --rename OLD=NEW, or select one with --model: {}",
            MODELS.iter().map(|model| model.name).collect::<Vec<_>>().join(", ")
        ))),
        _ => Err(Failure::usage(format!(
            "several models have the operations {names}; select {} with --model",
            fitting.join(" or ")
        ))),
    }
}

/// The models that fit the names of the operations. If names are not enough, the results decide.
fn fitting_models(words: &Words<'_>) -> Vec<&'static str> {
    MODELS.iter().filter(|model| (model.fits)(words)).map(|model| model.name).collect()
}

/// The other models that support the operations.
pub fn other_models(model: &str, operations: &[Operation]) -> Vec<&'static str> {
    let fits = |info: &&ModelInfo| {
        info.name != model
            && (info.make)(None, "auto").is_ok_and(|other| other.fits(operations.into()).is_ok())
    };
    MODELS.iter().filter(fits).map(|info| info.name).collect()
}

#[cfg(test)]
mod tests {
    use ordalia_checker::History;

    use super::*;

    fn operations(lines: &[&str]) -> Vec<Operation> {
        let event = |(index, line): (usize, &&str)| -> Event {
            serde_json::from_str(&format!("{{\"index\":{index},\"time\":{index},{line}}}")).unwrap()
        };
        History::new(lines.iter().enumerate().map(event).collect()).unwrap().operations
    }

    fn fitting(lines: &[&str]) -> Vec<&'static str> {
        fitting_models(&Words::of(&operations(lines)))
    }

    #[test]
    fn the_model_is_guessed_from_names_and_results() {
        let invoke = |f: &str| format!(r#""process":1,"type":"invoke","f":"{f}","value":null"#);
        let ok = |f: &str, value: &str| format!(r#""process":1,"type":"ok","f":"{f}","value":{value}"#);
        assert_eq!(fitting(&[&invoke("read")]), ["register"]);
        assert_eq!(fitting(&[&invoke("cas")]), ["cas-register"]);
        assert_eq!(fitting(&[&invoke("append")]), ["kv"]);
        assert_eq!(fitting(&[&invoke("frob")]), [""; 0]);
        assert_eq!(fitting(&[&invoke("enqueue")]), ["fifo-queue", "unordered-queue"]);
        assert_eq!(fitting(&[&invoke("add"), &ok("add", "1"), &invoke("read"), &ok("read", "[1]")]), ["set"]);
        assert_eq!(
            fitting(&[&invoke("add"), &ok("add", "1"), &invoke("read"), &ok("read", "1")]),
            ["counter"]
        );
        assert_eq!(fitting(&[&invoke("acquire"), &ok("acquire", "null")]), ["mutex"]);
        assert_eq!(fitting(&[&invoke("acquire"), &ok("acquire", "7")]), ["fenced-lock"]);
    }
}
