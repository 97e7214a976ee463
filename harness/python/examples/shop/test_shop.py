"""The shop under power losses of its cache. README.md has the commands that need no such hint."""

import ordalia
from payments import ChargedOnce, Payments, Shop

TEST = dict(client=Shop, workload=Payments, checkers=[ChargedOnce], concurrency=4, rate=100, client_timeout="5s", seed=1)
FAULTS = dict(faults="power-loss:cache", fault_interval="3s", time_limit="12s")


def test_a_cache_that_forgets_keys_charges_a_payment_twice(ordalia_run):
    result = ordalia_run("shop.toml", mode="cache", **TEST, **FAULTS, expect="invalid")
    assert {finding["kind"] for finding in result.findings if finding["valid"] is False} == {"double-charge"}


def test_with_the_keys_in_the_database_each_payment_is_charged_once(ordalia_run):
    # In this mode nothing is written to the cache, so only the database can lose anything.
    ordalia_run("shop.toml", mode="fixed", **TEST, **FAULTS | dict(faults="power-loss:db"))


def test_without_a_final_read_the_checker_cannot_decide():
    payment = ordalia.Operation(dict(f="pay", key="account", value="payment", outcome="ok", result=1))
    read = ordalia.Operation(dict(f="charges", key="account", value=None, outcome="info", result=None))
    (finding,) = ChargedOnce().check([payment, read])
    assert finding.unknown
