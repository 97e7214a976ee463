#!/bin/sh
# Starts a Nomad server. Usage: synced|unsynced SERVER_DIRECTORY COMMAND...
identity=$1 server=$2
shift 2
if [ "$identity" = synced ]; then
    (
        until [ -s "$server/node-id" ] && [ -s "$server/raft/version" ]; do sleep 0.05; done
        sync "$server/node-id" "$server/raft/version"
    ) &
fi
exec "$@"
