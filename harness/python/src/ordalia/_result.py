"""The results of runs, checks and verifications."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any, NoReturn

from . import _values
from ._errors import OrdaliaError

if TYPE_CHECKING:
    from pathlib import Path


class Result:
    """A verdict, along with its findings, history and report. Notebooks display the report inline."""

    verdict: str
    """The verdict: "valid", "invalid", or "unknown" if the test produced too little evidence to pass."""
    findings: list[dict[str, Any]]
    """The findings from verdict.json: violations first, followed by any reasons for an unknown verdict.

    Each finding has "property" and "kind" keys.
    """
    summary: str
    """A human-readable summary of the verdict and the reasons for it."""
    history: Path
    """The path to the history file."""
    report: Path
    """The path to the HTML report."""
    directory: Path | None = None
    """The run directory, for use with `ordalia shrink` and `ordalia results report`. None for results from `check`."""
    seed: int | None = None
    """The run's seed. None for results from `check`."""

    def __init__(self, verdict: dict[str, Any], summary: str, history: Path, report: Path) -> None:
        self.verdict = {True: "valid", False: "invalid"}.get(verdict["valid"], "unknown")
        findings = [finding for checker in verdict["checkers"].values() for finding in checker.get("findings", [])]
        self.findings = sorted(findings, key=lambda finding: finding["valid"] is not False)
        self.summary, self.history, self.report = summary, history, report

    @classmethod
    def of_run(cls, output: str) -> Result:
        """Builds a result from the output of `ordalia run --json`."""
        from pathlib import Path

        try:
            verdict = json.loads(output)
        except ValueError:
            raise OrdaliaError(f"`ordalia` did not record a run: {output}") from None
        run = Path(verdict["directory"])
        info = json.loads((run / "run.json").read_text(encoding="utf-8"))
        result = cls(verdict, verdict["summary"].strip(), run / "history.jsonl", run / "report" / "index.html")
        result.directory, result.seed = run, info["seed"]
        return result

    @classmethod
    def of_check(cls, output: str, history: str, report: str) -> Result:
        """Builds a result from the output of `ordalia check --json`."""
        from pathlib import Path

        verdict = json.loads(output)
        result = cls(verdict, "", Path(history), Path(report))
        reasons = [reason for checker in verdict["checkers"].values() for reason in checker.get("reasons", [])]
        result.summary = "\n".join([result.verdict.upper(), *reasons, f"report: {report}"])
        return result

    def assert_valid(self) -> None:
        """Raises an AssertionError unless the verdict is valid. The message includes the finding and report path."""
        __tracebackhide__ = True
        if self.verdict != "valid":
            raise AssertionError(self.summary)

    def operations(self) -> list[dict[str, Any]]:
        """Returns the client operations as dicts in invocation order, suitable for `pandas.DataFrame`.

        Each dict contains process, f, key, value, result, outcome, error, node, invoked_ns and completed_ns.
        """
        from . import _program

        lines = _program.call(["history", "convert", str(self.history), "-", "--to", "jsonl"]).stdout.splitlines()
        operations, pending = [], {}
        for event in map(_values.decode, lines):
            if not isinstance(process := event["process"], int):
                continue
            if event["type"] == "invoke":
                operation = {name: event.get(name) for name in ("process", "f", "key", "value", "result", "outcome", "error", "node")}
                pending[process] = operation | {"outcome": "info", "invoked_ns": event["time"], "completed_ns": None}
                operations.append(pending[process])
            else:
                result = event.get("value") if event["type"] == "ok" else None
                completed_ns = None if event["type"] == "info" else event["time"]
                pending.pop(process).update(outcome=event["type"], result=result, error=event.get("error"), completed_ns=completed_ns)
        return operations

    def __bool__(self) -> NoReturn:
        raise TypeError(
            "cannot use a Result as a bool, because it may be valid, invalid or unknown; call assert_valid() or check `verdict`"
        )

    def __repr__(self) -> str:
        return self.summary

    def _repr_html_(self) -> str:
        import html

        if not self.report.is_file():
            return f"<pre>{html.escape(self.summary)}</pre>"
        page = html.escape(self.report.read_text(encoding="utf-8"))
        return f'<iframe sandbox="allow-scripts" style="width: 100%; height: 720px; border: 0" srcdoc="{page}"></iframe>'


class Verification:
    """The conclusion about a fix."""

    conclusion: str
    """One of "fixed", "still-fails" and "inconclusive"."""
    confidence: float | None
    """For a fix that works, a number from 0.99 to 1. Otherwise None."""
    ruled_out_rate: float | None
    """The fraction of runs above which failure rates are ruled out, with 99 % confidence. None unless the reruns passed."""
    failing_run: str | None
    """The directory of a run that still fails."""
    summary: str
    """The conclusion and its evidence, as `ordalia verify` prints them."""

    def __init__(self, report: dict[str, Any]) -> None:
        self.conclusion, self.confidence = report["conclusion"], report["confidence"]
        self.ruled_out_rate = report["ruled_out_rate"]
        self.failing_run, self.summary = report["failing_run"], report["summary"]

    def assert_fixed(self) -> None:
        """Raises an AssertionError with the summary, unless the fix works."""
        __tracebackhide__ = True
        if self.conclusion != "fixed":
            raise AssertionError(self.summary)

    def __bool__(self) -> NoReturn:
        raise TypeError("cannot use a Verification as a bool, because it may be inconclusive; call assert_fixed() or check `conclusion`")

    def __repr__(self) -> str:
        return self.summary
