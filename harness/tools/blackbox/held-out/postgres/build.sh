#!/bin/sh
set -eu
cd "$(dirname "$0")/.."

./install conda build/postgres/none postgresql==13.2 tzdata
./install conda build/postgres/missed-conflict postgresql==12.3 tzdata
./install pip build/postgres/client psycopg2-binary==2.9.10
