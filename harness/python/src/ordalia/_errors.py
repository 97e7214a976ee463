"""Exceptions raised by clients and by this package."""


class DefiniteError(Exception):
    """Raised by a client when an operation definitely has not taken effect and never will. The outcome is "fail".

    Raise this only if you are certain: reporting a successful write as failed causes a false alarm.
    """


class IndefiniteError(Exception):
    """Raised by a client when an operation may have taken effect. The outcome is "info", as for any other exception."""


class OrdaliaError(Exception):
    """Raised when an error in the test or its environment prevents a verdict.

    This does not indicate a bug in the system under test. `status` is the `ordalia` binary's exit status: 254 for an
    error in the test, such as an exception in the model, and 255 otherwise.
    """

    def __init__(self, message: str, status: int = 254) -> None:
        super().__init__(message)
        self.status = status
