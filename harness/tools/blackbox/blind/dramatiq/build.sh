#!/bin/sh
set -eu
cd "$(dirname "$0")/.."

../releases/support/install-packages pip build/dramatiq/none dramatiq==1.6.0 redis==3.5.3
../releases/support/install-packages pip build/dramatiq/published dramatiq==1.5.0 redis==3.5.3
