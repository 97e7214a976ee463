"""`python -m ordalia FILE PART [ID ADDRESS]` runs a test component that was saved by `run` or `check`."""

import sys

from . import _handover, _serve

if len(sys.argv) < 3:
    sys.exit("this module is used internally by ordalia.run; for the command-line interface, run `ordalia`")
# Modules may print while they are imported.
_serve.protect_output()
_serve.serve(_handover.load(sys.argv[1], sys.argv[2]), sys.argv[3:])
