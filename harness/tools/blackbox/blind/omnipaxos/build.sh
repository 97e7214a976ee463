#!/bin/sh
set -eu
cd "$(dirname "$0")/.."

install() {
    ./install-server omnipaxos "$1" "omnipaxos = { version = '=$2', features = ['serde'] }" \
        "serde = { version = '1', features = ['derive'] }" "serde_json = '1'"
}

install none 0.2.1
install published 0.2.0
