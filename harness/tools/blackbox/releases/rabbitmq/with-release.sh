#!/bin/sh
# Runs a command from one of the installed releases. Usage: with-release.sh FLAW COMMAND...
set -eu

# The path is computed so that Ordalia does not read all of Erlang's sources to determine the system version.
subjects=$(dirname "$(dirname "$(realpath "$0")")")
release=$(printf '%s/%s/%s/%s' "$subjects" build rabbitmq "$1")
shift

export PATH="$release/lib/rabbitmq/sbin:$release/bin:$PATH"
exec "$@"
