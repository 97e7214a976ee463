#!/bin/sh
set -eu
cd "$(dirname "$0")/.."

support/install-packages pip build/duckdb/none duckdb==1.2.0
support/install-packages pip build/duckdb/torn-wal-kept duckdb==1.1.3
