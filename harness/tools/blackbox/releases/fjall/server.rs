//! A key-value service on fjall's optimistic transactions. Arguments: ADDRESS DATA

#[path = "../support/http_store.rs"]
mod http_store;

use fjall::{KeyspaceCreateOptions, OptimisticTxDatabase, OptimisticTxKeyspace, PersistMode, Readable};
use http_store::{Result, Store};

struct Fjall {
    database: OptimisticTxDatabase,
    keyspace: OptimisticTxKeyspace,
}

impl Store for Fjall {
    fn get(&self, key: &str) -> Result<Option<Vec<u8>>> {
        Ok(self.database.read_tx().get(&self.keyspace, key)?.map(|value| value.to_vec()))
    }

    /// Repeats the transaction until it commits without a conflict.
    fn put(&self, key: &str, value: &[u8]) -> Result<()> {
        loop {
            let mut transaction = self.database.write_tx()?.durability(Some(PersistMode::SyncAll));
            if transaction.get(&self.keyspace, key)?.as_deref() != Some(value) {
                transaction.insert(&self.keyspace, key, value);
            }
            if transaction.commit()?.is_ok() {
                return Ok(());
            }
        }
    }
}

fn main() -> Result<()> {
    let [_, address, data] = &std::env::args().collect::<Vec<_>>()[..] else {
        return Err("usage: server ADDRESS DATA".into());
    };
    let database = OptimisticTxDatabase::builder(format!("{data}/db")).open()?;
    let keyspace = database.keyspace("kv", KeyspaceCreateOptions::default)?;
    http_store::serve(address, &Fjall { database, keyspace })
}
