# Initializes a Vault cluster, and mounts the key-value engine. Usage: ADDRESS TOKEN NODES KEY_FILE
set -eu
api="http://$1/v1"
secrets=$(curl -fsS -d '{"secret_shares": 1, "secret_threshold": 1}' "$api/sys/init")
echo "$secrets" | jq -er '.keys[0]' > "$4"
root=$(echo "$secrets" | jq -er .root_token)
call() { curl -fsS -H "X-Vault-Token: $root" "$@"; }

until call "$api/sys/health"; do sleep 0.5; done
# The root token is random, so the clients get one that the target file knows.
call -d "{\"id\": \"$2\", \"policies\": [\"root\"]}" "$api/auth/token/create-orphan"
call -d '{"type": "kv", "options": {"version": "2"}}' "$api/sys/mounts/kv"
# A node joins without a vote, and gets one when it has been healthy for this time.
call -d '{"server_stabilization_time": "1s"}' "$api/sys/storage/raft/autopilot/configuration"
voters() { call "$api/sys/storage/raft/configuration" | jq '[.data.config.servers[] | select(.voter)] | length'; }
until [ "$(voters)" = "$3" ]; do sleep 1; done
