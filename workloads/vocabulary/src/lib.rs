//! Serde types for the requests and responses shared by several targets and workloads.
//!
//! The `ordalia-vocabulary` package is internal. Depend on `ordalia`, and use this API as `ordalia::vocabulary`.
//!
//! Requests specific to one workload and responses specific to one target are declared by that workload or
//! target.

pub mod coordination;
pub mod detection;
pub mod kv;
pub mod leader;
pub mod lease;
pub mod ledger;
pub mod lock;
pub mod lookup;
pub mod recipes;
pub mod replicated;
pub mod revisions;
pub mod scan;
pub mod txn;
pub mod word_count;

#[cfg(test)]
mod tests {
    use ordalia_node::Body;
    use serde::de::DeserializeOwned;

    use super::*;

    /// The request types in the error message of the enum.
    fn known<R: DeserializeOwned>() -> Vec<String> {
        let unknown: Body = serde_json::from_str(r#"{"type":""}"#).expect("a body");
        let error = unknown.read::<R>().map(|_| ()).expect_err("the type is unknown").to_string();
        error.split('`').skip(3).step_by(2).map(str::to_owned).collect()
    }

    #[test]
    fn the_lists_of_types_are_complete() {
        assert_eq!(known::<kv::KvRequest>(), kv::KvRequest::TYPES);
        assert_eq!(known::<leader::LeaderRequest>(), leader::LeaderRequest::TYPES);
        assert_eq!(known::<lease::LeaseRequest>(), lease::LeaseRequest::TYPES);
        assert_eq!(known::<coordination::CoordinationRequest>(), coordination::CoordinationRequest::TYPES);
        assert_eq!(known::<recipes::RecipeRequest>(), recipes::RecipeRequest::TYPES);
        assert_eq!(known::<revisions::RevisionRequest>(), revisions::RevisionRequest::TYPES);
    }
}
