#!/bin/sh
set -eu
cd "$(dirname "$0")/.."

../releases/support/install-packages pip build/turso/none pyturso==0.8.0
../releases/support/install-packages pip build/turso/published pyturso==0.7.2
