#!/bin/sh
set -eu
cd "$(dirname "$0")/.."

./install conda build/mongodb/none mongodb==4.2.8
./install conda build/mongodb/commit-retry mongodb==4.2.6
./install pip build/mongodb/client pymongo==4.6.3
