"""The steps of a fault script."""

import sys
from typing import Any


class Fault:
    """A step in a fault script. Pass a list of steps as the `schedule` argument of `run`.

        schedule=[
            Fault("partition:leader", after="5s", until="new-leader"),
            Fault("kill:cache", duration="2s"),
        ]

    Args:
        name: The fault kind, optionally with a variant, a role or both, in the same syntax as `--faults`.
        duration: The fault's maximum duration (the `for` key in a fault script). The default is long enough to outlast
            a failover.
        keys: Any other step keys, such as after="5s", until="new-leader", wait="recovery", overlap=True or
            nodes=["n2"].
    """

    def __init__(self, name: str, *, duration: str | None = None, **keys: Any) -> None:
        # Messages about the step name the line that has made it.
        caller = sys._getframe(1)
        self.keys = {"fault": name, "for": duration, "origin": f"{caller.f_code.co_filename}:{caller.f_lineno}"}
        for key, value in keys.items():
            # The keys of a step have hyphens, and the settings of a kind of fault have underscores.
            self.keys[key.replace("_", "-") if key.startswith(("on_", "until_")) else key] = value

    def __repr__(self) -> str:
        return f"Fault({self.keys['fault']!r})"
