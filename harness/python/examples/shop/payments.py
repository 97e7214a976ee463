"""The client, the workload and the checker of the shop. Usage: client ID ADDRESS | workload | checker"""

import collections
import http.client
import itertools
import json
import sys

import ordalia

# The back-off before a retry doubles from the first to the longest, in seconds.
FIRST_BACK_OFF = 0.05
LONGEST_BACK_OFF = 1.0
# After so many attempts a customer gives up for now.
ATTEMPTS = 12
# The share of the payments that are sent again later, and the most payments of the same client that come before that.
REPEATED_SHARE = 0.2
LATEST_REPEAT = 100
PAYMENTS_PER_ACCOUNT = 50


class Shop(ordalia.Client):
    def open(self, node):
        self.server = http.client.HTTPConnection(node.host, node.port)
        self.server.connect()

    def close(self):
        self.server.close()

    def invoke(self, op):
        if op.f == "pay":
            self.server.request("POST", f"/pay/{op.key}", headers={"Idempotency-Key": op.value})
        else:
            self.server.request("GET", f"/charges/{op.key}")
        response = self.server.getresponse()
        result = json.load(response)
        if response.status == 200:
            return result
        # With 409 and 503 this request has done nothing, whatever an earlier one with the same key has done.
        if response.status in (409, 503):
            raise ordalia.DefiniteError(f"HTTP {response.status}: {result}")
        raise ordalia.IndefiniteError(f"HTTP {response.status}: {result}")


class Payments(ordalia.Workload):
    def script(self, rng, client):
        """Makes one payment after another. Some are sent again later, as by a customer who reloads the page."""
        repeats = collections.defaultdict(list)
        for number in itertools.count():
            account = f"account-{client}-{number // PAYMENTS_PER_ACCOUNT}"
            payment = ordalia.Op("pay", f"payment-{client}-{number}", key=account)
            is_paid = yield from pay(payment, rng)
            if not is_paid or rng.random() < REPEATED_SHARE:
                # Most repeats come soon, and some much later.
                distance = round(LATEST_REPEAT ** rng.random())
                repeats[number + distance].append(payment)
            for earlier in repeats.pop(number, []):
                yield from pay(earlier, rng)

    def final(self, keys):
        return [ordalia.Op("charges", key=account) for account in keys]


def pay(payment, rng):
    """Sends a payment with the same idempotency key until it is acknowledged. Returns False if it never is."""
    back_off = FIRST_BACK_OFF
    for _ in range(ATTEMPTS):
        outcome = yield payment
        if outcome.ok:
            return True
        yield ordalia.Wait(rng.uniform(back_off / 2, back_off))
        back_off = min(2 * back_off, LONGEST_BACK_OFF)
    return False


class ChargedOnce(ordalia.Checker):
    """A payment is charged at most once, however often it is sent, and an acknowledged payment stays charged."""

    def observes(self, op):
        return op.f == "charges" and bool(op.result)

    def check(self, history):
        attempts = collections.defaultdict(list)
        final_reads = {}
        for op in history:
            if op.f == "pay":
                attempts[op.key, op.value].append(op)
            elif op.outcome == "ok":
                final_reads[op.key] = op

        for (account, payment), ops in attempts.items():
            yield from self.check_payment(payment, ops, final_reads.get(account))
        for account in sorted({account for account, _ in attempts} - final_reads.keys()):
            yield ordalia.Finding("no-final-read", f"the charges of {account} were never read", unknown=True)

    def check_payment(self, payment, attempts, final_read):
        """`final_read` is None if the charges of the account could not be read. The responses may still show a double charge."""
        acknowledged = [op for op in attempts if op.outcome == "ok"]
        for op in acknowledged:
            first = acknowledged[0]
            if op.result != first.result:
                yield ordalia.Finding("double-charge", f"{payment} got the charges {first.result} and {op.result}", [first, op])
                return
        if final_read is None:
            return

        charges = [charge for charge, paid in final_read.result if paid == payment]
        possible = [op for op in attempts if op.outcome != "fail"]
        if len(charges) > 1:
            yield ordalia.Finding("double-charge", f"{payment} was charged {len(charges)} times", [*possible[:3], final_read])
        elif acknowledged and charges != [acknowledged[0].result]:
            yield ordalia.Finding("lost", f"the charge {acknowledged[0].result} of {payment} is gone", [acknowledged[0], final_read])
        elif charges and not possible:
            yield ordalia.Finding("failed-but-charged", f"{payment} was charged, although each attempt failed", [attempts[-1], final_read])


if __name__ == "__main__":
    parts = {"client": Shop, "workload": Payments, "checker": ChargedOnce}
    ordalia.serve(parts[sys.argv[1]], sys.argv[2:])
