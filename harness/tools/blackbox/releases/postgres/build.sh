#!/bin/sh
set -eu
cd "$(dirname "$0")/.."

support/install-packages conda build/postgres/none postgresql==13.2 tzdata
support/install-packages conda build/postgres/missed-conflict postgresql==12.3 tzdata
support/install-packages pip build/postgres/client psycopg2-binary==2.9.10
