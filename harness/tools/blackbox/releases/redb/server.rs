//! A key-value service on redb. Arguments: ADDRESS DATA

#[path = "../support/http_store.rs"]
mod http_store;

use http_store::{Result, Store};
use redb::{Database, ReadableDatabase, TableDefinition};

const TABLE: TableDefinition<&str, &[u8]> = TableDefinition::new("kv");

impl Store for Database {
    fn get(&self, key: &str) -> Result<Option<Vec<u8>>> {
        let table = self.begin_read()?.open_table(TABLE)?;
        Ok(table.get(key)?.map(|value| value.value().to_vec()))
    }

    fn put(&self, key: &str, value: &[u8]) -> Result<()> {
        let transaction = self.begin_write()?;
        transaction.open_table(TABLE)?.insert(key, value)?;
        Ok(transaction.commit()?)
    }
}

fn main() -> Result<()> {
    let [_, address, data] = &std::env::args().collect::<Vec<_>>()[..] else {
        return Err("usage: server ADDRESS DATA".into());
    };
    let database = Database::create(format!("{data}/kv.redb"))?;
    // Reads fail until a write has created the table.
    database.put("created", b"")?;
    http_store::serve(address, &database)
}
