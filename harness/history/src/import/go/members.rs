//! The members of the input or of the output of an operation.

use serde_json::{Map, Value};

use super::zero::is_zero;
use crate::import::columns::Columns;
use crate::import::fields::Field;
use crate::import::words::folded;
use crate::{ImportOptions, ParseError};

/// The same members with their names in lower case.
pub(super) fn lower_case(members: Map<String, Value>) -> Map<String, Value> {
    members.into_iter().map(|(name, value)| (name.trim_start_matches(':').to_lowercase(), value)).collect()
}

/// The members of a struct that have not been taken yet.
pub(super) struct Members<'a> {
    import: &'a ImportOptions,
    left: Map<String, Value>,
    /// The names of the members that were taken, each with the field that it has gone into.
    taken: Vec<(String, Field)>,
}

impl<'a> Members<'a> {
    /// Takes the struct of this name out of a record. Any other value stays there, and has no members.
    pub fn take_from(record: &mut Map<String, Value>, name: &str, import: &'a ImportOptions) -> Self {
        let mut left = Map::new();
        if let Some(Value::Object(members)) = record.get_mut(name) {
            left = lower_case(std::mem::take(members));
            record.remove(name);
        }
        Self { import, left, taken: Vec::new() }
    }

    /// The member that has the first of these names. One that the user has mapped or ignored is left to that setting.
    fn find(&self, names: &[&str]) -> Option<(&String, &Value)> {
        for wanted in names {
            let found = self.left.iter().find(|(name, _)| folded(name) == *wanted);
            if found.is_some() && !self.import.names_field(wanted) {
                return found;
            }
        }
        None
    }

    /// The value of the member that has the first of these names.
    pub fn peek(&self, names: &[&str]) -> Option<&Value> {
        self.find(names).map(|(_, value)| value)
    }

    /// Takes the member that has the first of these names, and notes that it is used for a field.
    pub fn take(&mut self, names: &[&str], field: Field) -> Option<Value> {
        let name = self.find(names)?.0.clone();
        let value = self.left.remove(&name);
        self.taken.push((name, field));
        value
    }

    /// Changes the member that has the first of these names, if there is one.
    pub fn replace(&mut self, names: &[&str], value: Value) {
        if let Some((name, _)) = self.find(names) {
            let name = name.clone();
            self.left.insert(name, value);
        }
    }

    /// Makes fields of a record of the members that are left.
    pub fn merge_into(
        self,
        record: &mut Map<String, Value>,
        columns: &mut Columns<'_>,
        line: u64,
    ) -> Result<(), ParseError> {
        for (name, field) in self.taken {
            // Both structs have a value, and the record has them as its input and its output.
            if name != "value" {
                let at = columns.find(&name, line)?;
                columns.all[at].used_as.get_or_insert(field);
            }
        }
        for (name, value) in self.left {
            let at = columns.find(&name, line)?;
            columns.all[at].is_member = true;
            // If both structs have a member of this name, a zero value must not hide the other one.
            if !is_zero(&value) || !record.contains_key(&name) {
                record.insert(name, value);
            }
        }
        Ok(())
    }
}
