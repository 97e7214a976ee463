//! The models, by their names on the command line.

use ordalia_history::Value;

use super::LinearizabilityChecker;
use super::model_info::ModelError;
use crate::models::MODELS;

fn known() -> String {
    MODELS.iter().map(|model| model.name).collect::<Vec<_>>().join(", ")
}

/// The checker for a model and an algorithm, both by name (`auto` for the default algorithm). `initial` is
/// the initial value of each object; `None` for the default of the model.
///
/// # Errors
/// Fails if there is no such model or algorithm, or if the initial value is not valid for the model.
pub fn linearizability_checker(
    model: &str,
    initial: Option<&Value>,
    algorithm: &str,
) -> Result<Box<dyn LinearizabilityChecker>, ModelError> {
    let info = MODELS.iter().find(|info| info.name == model);
    let info = info.ok_or_else(|| ModelError::UnknownModel { name: model.to_owned(), known: known() })?;
    (info.make)(initial, algorithm)
}
