#!/bin/sh
set -eu
cd "$(dirname "$0")/.."

support/install-packages pip build/pysyncobj/none pysyncobj==0.3.16
support/install-packages pip build/pysyncobj/term-not-saved pysyncobj==0.3.15
