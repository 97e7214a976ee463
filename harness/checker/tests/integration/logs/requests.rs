//! A report of etcd's robustness tests is correct if a plain store gives its responses in some order of its requests.

use ordalia_checker::Verdict;
use ordalia_checker::properties::EtcdRobustnessChecker;
use ordalia_history::{Operation, Outcome};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde_json::{Map, Value, json};

use super::{judge, precedes};
use crate::support::objects::{Object, OperationResult, flip, simulate};

/// A store that keeps all its revisions. Each has the keys with their values, and their leases.
#[derive(Clone)]
struct Store(Vec<Map<String, Value>>);

impl Store {
    fn new() -> Self {
        Self(vec![Map::new()])
    }

    fn range(keys: &Map<String, Value>, range: &Value) -> Value {
        let asked = ["a", "b"].into_iter().filter(|key| range["End"] != "" || range["Start"] == *key);
        let found: Vec<&Value> = asked.filter_map(|key| keys.get(key)).collect();
        json!({"Count": found.len(), "KVs": found})
    }

    fn txn(&self, keys: &mut Map<String, Value>, txn: &Value) -> Value {
        let number = |keys: &Map<String, Value>, key: &Value, member: &str| {
            keys.get(key.as_str().unwrap()).map_or(0, |entry| entry[member].as_u64().unwrap())
        };
        let condition = &txn["Conditions"][0];
        let has_failed = !condition.is_null()
            && condition["ExpectedRevision"] != number(keys, &condition["Key"], "ModRevision");
        let step = &txn[if has_failed { "OperationsOnFailure" } else { "OperationsOnSuccess" }][0];
        let result = match step["Type"].as_str().unwrap() {
            "range-operation" => Self::range(keys, &step["Range"]),
            "delete-operation" => {
                json!({"Deleted": u8::from(keys.remove(step["Delete"]["Key"].as_str().unwrap()).is_some())})
            }
            _ => {
                let mut entry = step["Put"].clone();
                entry["Version"] = json!(number(keys, &entry["Key"], "Version") + 1);
                entry["ModRevision"] = json!(self.0.len() + 1);
                keys.insert(entry["Key"].as_str().unwrap().to_owned(), entry);
                json!({})
            }
        };
        json!({"Failure": has_failed, "Results": [result]})
    }
}

impl Object for Store {
    fn request(&self, rng: &mut ChaCha8Rng, domain: i64) -> (&'static str, Value) {
        let key = ["a", "b"][rng.random_range(0..2)];
        // The lease follows from the value, so that equal values give equal responses.
        let number = rng.random_range(0..domain);
        let put = json!({"Key": key, "Value": {"Value": number.to_string()}, "LeaseID": number % 2});
        let put = json!({"Type": "put-operation", "Put": put});
        let txn = match rng.random_range(0..9) {
            0 => return ("range", json!({"Range": {"Start": key, "End": "", "Revision": 0}})),
            1 | 2 => {
                return (
                    "range",
                    json!({"Range": {"Start": "a", "End": "z", "Revision": rng.random_range(0..3)}}),
                );
            }
            3 => return ("leaseRevoke", json!({"LeaseRevoke": {"LeaseID": 1}})),
            4 => json!({"OperationsOnSuccess": [{"Type": "delete-operation", "Delete": {"Key": key}}]}),
            5 => json!({
                "Conditions": [{"Key": key, "ExpectedRevision": 2 * rng.random_range(0..2)}],
                "OperationsOnSuccess": [put],
                "OperationsOnFailure": [{"Type": "range-operation", "Range": {"Start": key, "End": ""}}],
            }),
            _ => json!({"OperationsOnSuccess": [put]}),
        };
        ("txn", json!({"Txn": txn}))
    }

    fn respond(&mut self, f: &str, input: &Value) -> OperationResult {
        let mut keys = self.0.last().unwrap().clone();
        let mut response = json!({});
        match f {
            "txn" => response["Txn"] = self.txn(&mut keys, &input["Txn"]),
            "leaseRevoke" => keys.retain(|_, entry| entry["LeaseID"] != 1),
            _ => {
                let asked = input["Range"]["Revision"].as_u64().unwrap() as usize;
                let seen = if asked == 0 { &keys } else { self.0.get(asked - 1).ok_or("future")? };
                response["Range"] = Self::range(seen, &input["Range"]);
            }
        }
        if self.0.last() != Some(&keys) {
            self.0.push(keys);
        }
        response["Revision"] = json!(self.0.len());
        Ok(response)
    }
}

/// Whether the store gives all responses in some order of the operations that are ok, and of some crashed ones.
fn is_explained(store: &Store, left: &[&Operation]) -> bool {
    if left.iter().all(|operation| operation.outcome != Outcome::Ok) {
        return true;
    }
    for (at, next) in left.iter().enumerate() {
        if next.outcome == Outcome::Fail
            || left.iter().any(|other| other.outcome == Outcome::Ok && precedes(other, next))
        {
            continue;
        }
        let mut after = store.clone();
        let response = after.respond(&next.f, &next.input);
        let is_legal = next.outcome == Outcome::Info || response.as_ref() == Ok(&next.output);
        if is_legal && is_explained(&after, &[&left[..at], &left[at + 1..]].concat()) {
            return true;
        }
    }
    false
}

#[test]
fn a_report_is_valid_if_and_only_if_some_order_explains_it() {
    let mut valid = 0;
    let mut invalid = 0;
    for seed in 0..std::env::var("ORDALIA_SOAK").map_or(600, |rounds| rounds.parse().unwrap()) {
        let rng = &mut ChaCha8Rng::seed_from_u64(seed);
        let mut operations = simulate(rng, &mut Store::new(), 3, 7, 4);
        if seed % 2 == 1 {
            flip(rng, &mut operations, || Box::new(Store::new()), 4);
        }
        let judgement = judge(&EtcdRobustnessChecker, &operations);
        let is_legal = is_explained(&Store::new(), &Vec::from_iter(&operations));
        let shows_change = operations.iter().any(|one| one.output["Revision"].as_u64() > Some(1));
        let is_right = match judgement.valid {
            Verdict::Valid => is_legal,
            Verdict::Invalid => !is_legal,
            Verdict::Unknown => !is_legal || !shows_change,
        };
        assert!(is_right, "seed {seed}: {:?} {operations:#?}", judgement.reasons());
        valid += u32::from(judgement.valid == Verdict::Valid);
        invalid += u32::from(judgement.valid == Verdict::Invalid);
    }
    assert!(valid > 200 && invalid > 100, "{valid} {invalid}");
}
