#!/bin/sh
set -eu
cd "$(dirname "$0")/.."

./install pip build/pysyncobj/none pysyncobj==0.3.16
./install pip build/pysyncobj/term-not-saved pysyncobj==0.3.15
