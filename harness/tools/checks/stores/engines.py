"""Backends built on embedded storage engines. Each imports its library on demand, to keep restarts fast."""

import sqlite3
from functools import partial

from files import fsync_path


class Lmdb:
    def __init__(self, durable, writemap=False):
        import lmdb

        self.environment = lmdb.open(".", map_size=64 << 20, writemap=writemap, sync=durable)
        fsync_path(".")

    def get(self, key):
        with self.environment.begin() as transaction:
            return transaction.get(key.encode())

    def put(self, key, value):
        with self.environment.begin(write=True) as transaction:
            transaction.put(key.encode(), value)


class RocksDb:
    def __init__(self, durable, direct=False):
        import rocksdict

        options = rocksdict.Options(raw_mode=True)
        if direct:
            options.set_use_direct_io_for_flush_and_compaction(True)
            options.set_bytes_per_sync(4096)
        write_options = rocksdict.WriteOptions()
        write_options.sync = durable
        self.database = rocksdict.Rdict("db", options)
        self.database.set_write_options(write_options)
        fsync_path(".")

    def get(self, key):
        return self.database.get(key.encode())

    def put(self, key, value):
        self.database.put(key.encode(), value)


class LevelDb:
    def __init__(self, durable):
        import plyvel

        self.durable = durable
        self.database = plyvel.DB("db", create_if_missing=True)
        fsync_path(".")
        fsync_path("db")

    def get(self, key):
        return self.database.get(key.encode())

    def put(self, key, value):
        self.database.put(key.encode(), value, sync=self.durable)


class Sqlite:
    def __init__(self, durable, journal):
        # Deleting a rollback journal is the commit. EXTRA syncs that deletion, and FULL does not.
        unsafe_level = "NORMAL" if journal == "wal" else "FULL"
        self.connection = sqlite3.connect("db", isolation_level=None, check_same_thread=False)
        self.connection.executescript(f"""
            PRAGMA journal_mode = {journal};
            PRAGMA synchronous = {"EXTRA" if durable else unsafe_level};
            CREATE TABLE IF NOT EXISTS entries (key PRIMARY KEY, value);
        """)

    def get(self, key):
        row = self.connection.execute("SELECT value FROM entries WHERE key = ?", [key]).fetchone()
        return row[0] if row else None

    def put(self, key, value):
        self.connection.execute("REPLACE INTO entries VALUES (?, ?)", [key, value])


BACKENDS = {
    "lmdb": Lmdb,
    "lmdb-writemap": partial(Lmdb, writemap=True),
    "rocksdb": RocksDb,
    "rocksdb-direct": partial(RocksDb, direct=True),
    "leveldb": LevelDb,
    **{f"sqlite-{journal}": partial(Sqlite, journal=journal) for journal in ["wal", "delete", "truncate", "persist"]},
}
