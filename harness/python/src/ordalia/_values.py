"""Values on their way through JSON and the program, which sorts the keys of objects and has integers of only 64 bits.

What would get lost is written as further members of objects. So a model gets a result as the client has returned it.
"""

import json
from typing import Any

BIG_INTEGER = "big-integer"
KEY_ORDER = "key-order"

PLAIN_INTEGERS = range(-(2**63), 2**64)


def encode(value: Any, keeps_order: bool = True) -> Any:
    """The value as the program can store it. Only this package understands the order, so built-in models must not get it."""
    if type(value) is int and value not in PLAIN_INTEGERS:
        return {BIG_INTEGER: str(value)}
    if isinstance(value, (list, tuple)):
        return [encode(item, keeps_order) for item in value]
    if not isinstance(value, dict):
        return value
    members = {key: encode(item, keeps_order) for key, item in value.items()}
    keys = list(value)
    is_unchanged = all(isinstance(key, str) for key in keys) and keys == sorted(keys)
    if keeps_order and not is_unchanged and KEY_ORDER not in value:
        members[KEY_ORDER] = [encode(key) for key in keys]
    return members


def decode(text: str) -> Any:
    """Parses JSON, and restores the values that were encoded."""
    if BIG_INTEGER not in text and KEY_ORDER not in text:
        return json.loads(text)
    return json.loads(text, object_hook=_restore)


def _restore(members: dict[str, Any]) -> Any:
    if list(members) == [BIG_INTEGER]:
        return int(members[BIG_INTEGER])
    keys = members.get(KEY_ORDER)
    if not isinstance(keys, list):
        return members
    # JSON writes a key that is no text as it would write that value.
    names = [key if isinstance(key, str) else json.dumps(key) for key in keys]
    if {*names, KEY_ORDER} != set(members):
        return members
    return {key: members[name] for key, name in zip(keys, names)}
