//! Parses one object as an event.

use serde::Deserialize;

use super::json::{Reader, Refusal};
use crate::import::{Draft, Field, FieldSet};
use crate::name::SharedName;
use crate::{Event, EventType, MicroOps, OpError, Process, process};

/// The fields that every event has.
const REQUIRED: [(&str, Field); 5] = [
    ("index", Field::Index),
    ("time", Field::Time),
    ("process", Field::Process),
    ("type", Field::Type),
    ("f", Field::F),
];

const OPTIONAL: [(&str, Field); 5] = [
    ("key", Field::Key),
    ("value", Field::Value),
    ("error", Field::Error),
    ("node", Field::Node),
    ("intended", Field::Intended),
];

/// Parses the event of a line, with or without its newline. Unknown members are ignored.
pub(super) fn event(text: &[u8], draft: &mut Draft) -> Result<Event, Refusal> {
    let mut reader = Reader::new(text);
    object(&mut reader, draft)?;
    if reader.peek().is_some() {
        return reader.refuse("the end of the line");
    }
    if let Some((name, _)) = REQUIRED.iter().find(|(_, field)| !draft.fields.has(*field)) {
        return reader.refuse(format!("a member \"{name}\""));
    }
    finish_own(draft);
    Ok(draft.event.take())
}

/// Gives the fields of a draft the meaning that they have in our own files, where null is the same as no field.
#[inline]
pub(super) fn finish_own(draft: &mut Draft) {
    let Draft { event, fields, error, micro_ops, .. } = draft;
    if !error.is_null() {
        event.error = OpError::deserialize(error.take()).ok();
    }
    *fields = FieldSet::OWN
        .with_if(Field::Key, event.key.is_some())
        .with_if(Field::Value, !event.value.is_null() || micro_ops.is_some())
        .with_if(Field::Error, event.error.is_some())
        .with_if(Field::Node, event.node.is_some())
        .with_if(Field::Intended, event.intended.is_some());
}

/// Reads the members of the next object into a draft.
#[inline]
pub(super) fn object(reader: &mut Reader<'_>, draft: &mut Draft) -> Result<(), Refusal> {
    draft.clear();
    reader.expect(b'{', "{")?;
    if reader.take(b'}') {
        return Ok(());
    }
    loop {
        match standard_name(reader) {
            Some(field) => member(field, reader, draft)?,
            None => other_member(reader, draft)?,
        }
        if !reader.take(b',') {
            return reader.expect(b'}', ", or }");
        }
    }
}

/// Takes the name of one of our fields and its colon, if they are written in the usual way.
#[inline]
fn standard_name(reader: &mut Reader<'_>) -> Option<Field> {
    reader.peek();
    let (field, name): (_, &[u8]) = match reader.rest() {
        [b'"', b'f', b'"', b':', ..] => (Field::F, b"f"),
        rest if rest.starts_with(b"\"index\":") => (Field::Index, b"index"),
        rest if rest.starts_with(b"\"time\":") => (Field::Time, b"time"),
        rest if rest.starts_with(b"\"process\":") => (Field::Process, b"process"),
        rest if rest.starts_with(b"\"type\":") => (Field::Type, b"type"),
        rest if rest.starts_with(b"\"value\":") => (Field::Value, b"value"),
        rest if rest.starts_with(b"\"key\":") => (Field::Key, b"key"),
        rest if rest.starts_with(b"\"node\":") => (Field::Node, b"node"),
        _ => return None,
    };
    reader.skip(name.len() + 3);
    Some(field)
}

#[inline(never)]
fn other_member(reader: &mut Reader<'_>, draft: &mut Draft) -> Result<(), Refusal> {
    let name = reader.name()?;
    match REQUIRED.iter().chain(&OPTIONAL).find(|(known, _)| *known == name) {
        Some((_, field)) => member(*field, reader, draft),
        None => reader.value().map(|value| draft.others.push((name.into_owned(), value))),
    }
}

/// Reads the value of one of our fields.
#[inline(always)]
fn member(field: Field, reader: &mut Reader<'_>, draft: &mut Draft) -> Result<(), Refusal> {
    const TIME: &str = "a time in nanoseconds (an unsigned 64-bit integer)";
    let Draft { event, fields, error, names, takes_micro_ops, micro_ops, .. } = draft;
    if !fields.insert(field) {
        return reader.refuse(format!("only one \"{}\"", crate::FIELDS[field as usize].0));
    }
    match field {
        Field::Index => event.index = reader.unsigned("an index (an unsigned 64-bit integer)")?,
        Field::Time => event.time = reader.unsigned(TIME)?,
        Field::Process => event.process = process(reader)?,
        Field::Type => event.kind = kind(reader)?,
        Field::F => event.f.assign(reader.known_name(names, "an operation name in quotes")?),
        Field::Key => event.key = Some(reader.value()?).filter(|key| !key.is_null()),
        Field::Value => {
            match (*takes_micro_ops && reader.peek().is_some()).then(|| MicroOps::from_json(reader.rest())) {
                Some(Some((steps, length))) => {
                    reader.skip(length);
                    *micro_ops = Some(steps);
                }
                _ => event.value = reader.value()?,
            }
        }
        Field::Error => *error = reader.value()?,
        _ if reader.take_word(b"null") => {}
        Field::Node => event.node = Some(reader.known_name(names, "a node name in quotes")?.clone()),
        _ => event.intended = Some(reader.unsigned(TIME)?),
    }
    Ok(())
}

#[inline]
fn process(reader: &mut Reader<'_>) -> Result<Process, Refusal> {
    if reader.peek() != Some(b'"') {
        return reader.unsigned(process::EXPECTED).map(Process::Client);
    }
    let refusal = reader.refuse(process::EXPECTED);
    Process::named(&reader.string()?).map_or(refusal, Ok)
}

#[inline]
fn kind(reader: &mut Reader<'_>) -> Result<EventType, Refusal> {
    match () {
        () if reader.take_word(b"\"invoke\"") => Ok(EventType::Invoke),
        () if reader.take_word(b"\"ok\"") => Ok(EventType::Ok),
        () if reader.take_word(b"\"fail\"") => Ok(EventType::Fail),
        () if reader.take_word(b"\"info\"") => Ok(EventType::Info),
        () => reader.refuse("\"invoke\", \"ok\", \"fail\" or \"info\""),
    }
}
