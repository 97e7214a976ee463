//! Reads an operation with Jepsen's names straight into an event.

use serde_json::Value;

use super::parser::{Parser, ends_word};
use crate::import::{Draft, Field};
use crate::name::SharedName;
use crate::{EventType, MicroOps, Process};

impl Parser<'_> {
    /// Reads the next operation into a draft. If it is unusual or wrong in any way, this takes nothing and returns false.
    #[inline]
    pub(super) fn draft(&mut self, draft: &mut Draft) -> bool {
        let at = self.at;
        let line = self.line;
        draft.clear();
        self.depth = 1;
        let is_read = self.members(draft).is_some() && draft.finish();
        self.depth = 0;
        if !is_read {
            self.at = at;
            self.line = line;
            self.items.clear();
            self.tokens.clear();
        }
        is_read
    }

    #[inline]
    fn members(&mut self, draft: &mut Draft) -> Option<()> {
        if self.peek(0) == Some(b'#') {
            self.tag().ok()?;
        }
        if self.next_form().ok()?? != b'{' {
            return None;
        }
        self.at += 1;
        loop {
            match self.next_form().ok()?? {
                b':' => {}
                b'}' => {
                    self.at += 1;
                    return Some(());
                }
                _ => return None,
            }
            match self.standard_name() {
                Some(field) => self.member(field, draft)?,
                None => {
                    let Value::String(name) = self.value().ok()? else { return None };
                    draft.others.push((name, self.value().ok()?));
                }
            }
        }
    }

    /// Takes the name of one of our fields and the space after it.
    #[inline]
    fn standard_name(&mut self) -> Option<Field> {
        Some(match () {
            () if self.take_text(b":index ") => Field::Index,
            () if self.take_text(b":time ") => Field::Time,
            () if self.take_text(b":type ") => Field::Type,
            () if self.take_text(b":process ") => Field::Process,
            () if self.take_text(b":f ") => Field::F,
            () if self.take_text(b":value ") => Field::Value,
            () if self.take_text(b":error ") => Field::Error,
            () if self.take_text(b":node ") => Field::Node,
            () if self.take_text(b":key ") => Field::Key,
            () if self.take_text(b":intended ") => Field::Intended,
            () => return None,
        })
    }

    #[inline]
    fn member(&mut self, field: Field, draft: &mut Draft) -> Option<()> {
        let Draft { event, fields, error, names, takes_micro_ops, micro_ops, .. } = draft;
        if !fields.insert(field) {
            return None;
        }
        self.next_form().ok()?;
        match field {
            Field::Index => event.index = self.integer()?,
            Field::Time => event.time = self.integer()?,
            Field::Intended => event.intended = Some(self.integer()?),
            Field::Process => event.process = Process::Client(self.integer()?),
            Field::Type => event.kind = self.kind()?,
            Field::F => {
                let known = self.keyword().and_then(|word| names.position(word));
                self.at += known.map_or(0, |at| 1 + names.at(at).len());
                event.f.assign(match known {
                    Some(at) => names.at(at),
                    None => names.learn(self.value().ok()?.as_str()?),
                });
            }
            Field::Value if self.peek(0) != Some(b'#') => {
                if *takes_micro_ops && let Some((steps, length)) = MicroOps::from_edn(self.rest()) {
                    *micro_ops = Some(steps);
                    self.at += length;
                } else {
                    event.value = self.datum(Field::Value).ok()?;
                }
            }
            Field::Value => {
                let key;
                (key, event.value) = self.keyed().ok()?;
                if let Some(key) = key {
                    if !fields.insert(Field::Key) {
                        return None;
                    }
                    event.key = if key.is_null() { None } else { Some(key) };
                }
            }
            Field::Key => event.key = Some(self.datum(Field::Key).ok()?).filter(|key| !key.is_null()),
            Field::Node => event.node = Some(names.name(self.value().ok()?.as_str()?)),
            _ => *error = self.value().ok()?,
        }
        Some(())
    }

    #[inline]
    fn kind(&mut self) -> Option<EventType> {
        let kind = match () {
            () if self.take_text(b":invoke") => EventType::Invoke,
            () if self.take_text(b":ok") => EventType::Ok,
            () if self.take_text(b":fail") => EventType::Fail,
            () if self.take_text(b":info") => EventType::Info,
            () => return None,
        };
        self.peek(0).is_some_and(ends_word).then_some(kind)
    }
}
