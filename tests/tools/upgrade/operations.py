"""The work of the application's users. Each operation begins on `one` instance, and goes on with the
`other`. It fails with an exception."""

import itertools
import random
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime
from decimal import Decimal
from functools import partial
from typing import Any

from servers import Instance, Refused, wait_until

type Operation = Callable[[Instance, Instance], None]

OPERATIONS: list[Operation] = []
TRANSACTIONS: list[Operation] = []
CLIENTS, ROUNDS = 8, 25
PRICE = "12.50"
STARTS = "2031-07-01T10:00:00Z"

numbers = itertools.count(1)
dice = random.Random(1)
# The accounts and bookings of all stages of the current rollout.
kept: list[tuple[Any, int, Any, str]] = []


def operation(function):
    OPERATIONS.append(function)
    return function


def transaction(prepare):
    """Makes an operation in which several clients each repeat a transaction on rows of their own.
    `prepare` returns the function that runs it once."""

    def run(one, other):
        def count_failures(work):
            return sum(status(work) != 200 for _ in range(ROUNDS))

        clients = [prepare([one, other][client % 2]) for client in range(CLIENTS)]
        with ThreadPoolExecutor(CLIENTS) as pool:
            failures = sum(pool.map(count_failures, clients))
        assert failures == 0, f"{failures} of {CLIENTS * ROUNDS} transactions failed"

    run.__name__ = prepare.__name__
    TRANSACTIONS.append(run)
    return run


def status(work):
    try:
        work()
    except Refused as refusal:
        return refusal.status
    return 200


def unique():
    return f"text-{next(numbers)}"


def random_number():
    return dice.randrange(1 << 40, 1 << 50)


def new_account(instance):
    return instance.post("account", email=unique())


def sign_up(instance):
    return instance.post("signup", email=unique())


def with_key(instance, account):
    assert instance.get("me", {"X-Api-Key": account["key"]}) == account["id"]


def with_session(instance, account):
    assert instance.get("me", {"Authorization": f"Bearer {account['access']}"}) == account["id"]


def book(instance, number):
    return instance.post("book", number=number, price=PRICE, startsAt=STARTS)


def wait_for_notes(instance: Instance, text: str) -> None:
    wait_until("the job and the event are handled", lambda: instance.get("notes", text=text) >= 2)


def renumbering(instance, next_number):
    current = next_number()
    book(instance, current)

    def renumber():
        nonlocal current
        new = next_number()
        instance.post("renumber", old=current, new=new)
        current = new

    return renumber


@transaction
def change_an_address_and_issue_a_token(instance):
    return lambda: instance.post("address", id=new_account(instance), email=unique(), confirms="true")


@transaction
def count_a_login_and_start_a_session(instance):
    return lambda: instance.post("login", id=new_account(instance))


@transaction
def patch_a_primary_key_to_a_random_one(instance):
    return renumbering(instance, random_number)


@transaction
def patch_a_primary_key_to_the_next_one(instance):
    return renumbering(instance, lambda: next(numbers))


@transaction
def change_an_address_alone(instance):
    account = sign_up(instance)
    return lambda: instance.post("address", id=account["id"], email=unique(), confirms="false")


@transaction
def insert_with_a_random_key(instance):
    return lambda: book(instance, random_number())


@transaction
def sign_up_and_start_a_session(instance):
    return lambda: sign_up(instance)


@operation
def prices_and_times(one, other):
    number = random_number()
    written = book(one, number)
    assert other.get("booking", number=number) == written, written
    assert Decimal(written["price"]) == Decimal(PRICE), written
    assert (written["starts"], written["local"] + "Z") == (STARTS, STARTS), written
    created = datetime.fromisoformat(written["created"])
    assert abs(created.timestamp() - time.time()) < 600, written


@operation
def sessions(one, other):
    account = sign_up(one)
    with_session(other, account)
    one.post("renew", token=other.post("renew", token=account["refresh"]))


@operation
def a_key_outlasts_changes_of_its_account(one, other):
    account = sign_up(one)
    for user, writer in itertools.product([one, other], repeat=2):
        with_key(user, account)
        writer.post("address", id=account["id"], email=unique(), confirms="false")
        with_key(user, account)


@operation
def a_closed_account_has_no_access(one, other):
    account = sign_up(one)
    other.post("close", id=account["id"])
    assert [status(partial(use, one, account)) for use in [with_key, with_session]] == [401, 401]


@operation
def an_append_only_table(one, other):
    assert one.post("audit", text="a") < other.post("audit", text="b")


@operation
def a_quota(one, other):
    user = unique()
    statuses = [status(partial(instance.post, "report", user=user)) for instance in [one, other, one, other, one]]
    assert statuses == [200, 200, 200, 429, 429], statuses


@operation
def a_job_and_an_event(one, other):
    text = unique()
    one.post("order", text=text)
    wait_for_notes(other, text)


@operation
def discovered_calls(one, other):
    wait_until(f"{one.name} calls {other.name}", lambda: one.get("peer") == other.name)


@operation
def everything_from_earlier_stages(one, other):
    """Also fails if a job or an event has run twice."""
    number, text = random_number(), unique()
    one.post("order", text=text)
    kept.append((sign_up(one), number, book(one, number), text))
    for account, number, written, text in kept:
        with_key(other, account)
        with_session(other, account)
        assert other.get("booking", number=number) == written
        wait_for_notes(other, text)
        assert other.get("notes", text=text) == 2
