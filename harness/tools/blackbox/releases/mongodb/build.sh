#!/bin/sh
set -eu
cd "$(dirname "$0")/.."

support/install-packages conda build/mongodb/none mongodb==4.2.8
support/install-packages conda build/mongodb/commit-retry mongodb==4.2.6
support/install-packages pip build/mongodb/client pymongo==4.6.3
