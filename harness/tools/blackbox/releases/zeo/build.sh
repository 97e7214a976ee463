#!/bin/sh
set -eu
cd "$(dirname "$0")/.."

# Neither release runs on Python 3.11.
support/install-packages conda build/zeo/python python=3.8
export PYTHON="$PWD/build/zeo/python/bin/python"
support/install-packages pip build/zeo/none ZEO==5.2.3 ZODB==5.6.0 transaction==3.0.1 persistent==4.7.0 BTrees==4.9.2
support/install-packages pip build/zeo/invalidation-race ZEO==5.2.2 ZODB==5.6.0 transaction==3.0.1 persistent==4.7.0 BTrees==4.9.2
