//! The models, by their names on the command line.

use ordalia_history::Value;

use super::LinearizabilityChecker;
use super::model_info::ModelError;
use crate::models::MODELS;

fn known() -> String {
    MODELS.iter().map(|model| model.name).collect::<Vec<_>>().join(", ")
}

/// Creates a checker for the named model and algorithm (`auto` selects the default algorithm). `initial` is
/// each object's initial value, or `None` for the model's default.
///
/// # Errors
/// Fails if the model or algorithm is unknown, or if the initial value is invalid for the model.
pub fn linearizability_checker(
    model: &str,
    initial: Option<&Value>,
    algorithm: &str,
) -> Result<Box<dyn LinearizabilityChecker>, ModelError> {
    let info = MODELS.iter().find(|info| info.name == model);
    let info = info.ok_or_else(|| ModelError::UnknownModel { name: model.to_owned(), known: known() })?;
    (info.make)(initial, algorithm)
}
