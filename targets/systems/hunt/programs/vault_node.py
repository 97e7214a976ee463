"""Starts Vault, and unseals it as an operator would after each start. Usage: ADDRESS KEY_FILE UNSEAL COMMAND..."""
import json, os, sys, time
from http_client import Error, send

node, key_file, unseal, *command = sys.argv[1:]
if os.fork():
    os.execv(command[0], command)

while True:
    try:
        with open(key_file) as file:
            body = json.dumps({"key": file.read().strip()})
        # A node that joins accepts the key, but answers that it is still sealed.
        is_sealed = send(node, "POST", "/v1/sys/unseal", body).expect(200).json()["sealed"]
        if unseal == "once" or not is_sealed:
            break
    except (Error, OSError, ValueError):
        pass  # There is no key yet, or the node does not listen or has not found the cluster.
    time.sleep(0.2)
