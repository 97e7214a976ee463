#!/bin/sh
set -eu
cd "$(dirname "$0")/.."

install() {
    ./install-server hiqlite "$1" \
        "hiqlite = { version = '=$2', default-features = false, features = ['auto-heal', 'sqlite'] }" \
        "hiqlite-wal = '=$2'" "serde_json = '1'" "tracing-subscriber = '0.3'" \
        "tokio = { version = '1', features = ['io-util', 'macros', 'net', 'rt-multi-thread', 'time'] }"
}

install none 0.15.0
install published 0.14.0
