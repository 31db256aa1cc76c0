"""The calls that every client makes, in protobuf's JSON form, with their expected outcomes."""

import json
from dataclasses import dataclass, field

ADA = {"authorization": "Bearer ada.1"}


@dataclass
class Case:
    name: str
    request: dict
    messages: list = field(default_factory=list)
    code: str = "OK"
    headers: dict = field(default_factory=dict)
    timeout: int | None = None
    # These are compared only as far as they are given.
    message: str = ""
    details: dict = field(default_factory=dict)
    metadata: dict = field(default_factory=dict)


POINT = {"x": -1, "y": 0}
NAMED = {"named": {"name": "n"}}
# A pair has the route's JSON and protobuf's. Other values are the same in both.
EVERYTHING = {
    "scalars": {
        "flag": True,
        "tiny": -128,
        "int": -(2**31),
        "long": (-(2**63), str(-(2**63))),
        "uint": 2**32 - 1,
        "ulong": (2**64 - 1, str(2**64 - 1)),
        "single": 0.1,
        "double": 1e300,
        "text": 'é豆🦀"\0',
        "octets": ([0, 255], "AP8="),
        "blob": "+/8=",
        ("ID", "id"): 7,
    },
    "formats": {
        "letter": "🦀",
        "huge": (-(2**127), str(-(2**127))),
        "uhuge": (2**128 - 1, str(2**128 - 1)),
        "uuid": "0191e4a0-7c3b-7def-8123-456789abcdef",
        "price": "19.90",
        "address": "::1",
        "day": "2024-02-29",
        "time": "1969-12-31T23:59:59.123456789Z",
        "span": ({"secs": 90, "nanos": 500_000_000}, "90.500s"),
    },
    "absent": {"number": 0, "list": ([], {}), "seven": 0, ("note", "noteNull"): (None, "NULL_VALUE"), "place": POINT},
    "collections": {
        "numbers": [0, -1, 300],
        "ratios": [0.5],
        "colours": [("dark-blue", "COLOUR_DARK_BLUE")],
        "set": ["", "a"],
        "grid": [([], {}), ([1, 2], {"items": [1, 2]})],
        "gaps": [(None, {}), (0, {"value": 0})],
        "points": {"": POINT, "a": POINT},
        "lists": {"-5": (["a"], {"items": ["a"]})},
        "maps": {"dark-blue": ({"false": 0}, {"entries": {"false": 0}})},
        "corner": ([1, 2], {"items": [1, 2]}),
        "pair": ([1, "b"], {"item0": 1, "item1": "b"}),
        "page": {"rows": [POINT], **POINT},
    },
    "choices": {
        "level": (-1, "LEVEL_LOW"),
        "external": [("Nothing", {"nothing": {}}), {("Count", "count"): 0}, ({"Named": {"name": "n"}}, NAMED)],
        "internal": [
            ({"type": "Nothing"}, {"nothing": {}}),
            ({"type": "At", **POINT}, {"at": POINT}),
            ({"type": "Named", "name": "n"}, NAMED),
        ],
        "adjacent": [
            ({"t": "Nothing"}, {"nothing": {}}),
            ({"t": "Words", "c": []}, {"words": {}}),
            ({"t": "Named", "c": {"name": "n"}}, NAMED),
        ],
    },
    "tree": {"next": {"children": [{"children": []}]}, "children": []},
}


def side(value, index):
    match value:
        case tuple():
            return value[index]
        case list():
            return [side(item, index) for item in value]
        case dict():
            return {side(key, index): side(item, index) for key, item in value.items()}
    return value


def result(value):
    return [{"result": value}]


def numbers(count):
    return [{"result": number, "eventId": str(number)} for number in range(count)]


def results(route):
    """`route` makes an HTTP request, and returns the JSON of its response."""
    value = side(EVERYTHING, 1)
    echoed = result({"value": value, "seen": route("POST /echo", side(EVERYTHING, 0))["seen"]})
    yield Case("Echo", {"value": value}, echoed)
    # All clients share the key, however they encode the value.
    yield Case("EchoOnce", {"value": value}, echoed, headers=ADA | {"idempotency-key": "echo"})
    yield Case("Echo", {"value": {"absent": {}}}, result(route("POST /echo", {"absent": {}})))

    free = {"any": [2**64 - 1, None, 0.1], "object": {"a": {}}}
    texts = {name: json.dumps(value, separators=",:") for name, value in route("POST /free", free).items()}
    yield Case("Free", {"value": {name: json.dumps(value) for name, value in free.items()}}, result(texts))

    headers = {"x-mood": "fine", "cookie": "theme=dark"}
    since = "2020-01-02T03:04:05Z"
    places = {"name": "a/%?é", "rest": "b/c d", "words": ["&=+", "z"], "colour": "COLOUR_RED", "since": since, "limit": 0}
    target = f"GET /places/a%2F%25%3F%C3%A9/b/c%20d?words=%26%3D%2B&words=z&colour=red&since={since}&limit=0"
    yield Case("Places", places, result(route(target, headers=headers)), headers=headers)
    yield Case("Places", {"name": "a", "rest": "b"}, result(route("GET /places/a/b")))
    form = route("POST /form", b"title=a%26b&ratio=0.25&ids=1,-2")
    yield Case("Form", {"title": "a&b", "ratio": 0.25, "ids": [1, -2]}, result(form))
    yield Case("Text", {"text": "é\r\n"}, result("é\r\n"))
    yield Case("Binary", {"data": "AP8="}, result("AP8="), metadata={"x-size": "2"})
    yield Case("Optional", {}, [{}])
    yield Case("Optional", {"points": {}}, result({}))

    yield Case("Answer", {"status": 200}, [{"updated": route("POST /answer", b"status=200")}])
    yield Case("Answer", {"status": 201}, [{"created": route("POST /answer", b"status=201")}], metadata={"location": "/new"})
    yield Case("Answer", {"status": 204}, [{"unchanged": {}}])
    keyed = ADA | {"idempotency-key": "ticket"}
    yield Case("OpenTicket", {"subject": "Help"}, result(route("POST /tickets", b"subject=Help", keyed)), headers=keyed)
    yield Case("Count", {"to": 3}, numbers(3))
    yield Case("Count", {})
    yield Case("Slow", {}, result(False))
    yield Case("Slow", {}, result(True), timeout=60)


def errors(route):
    problem = route("POST /answer", b"status=404")
    info = {"reason": problem["code"], "metadata": {"id": str(problem["id"])}}
    yield Case("Answer", {"status": 404}, code="NOT_FOUND", message=problem["detail"], details={"ErrorInfo": info})
    info = {"metadata": {"body": '{"x":1,"y":2}'}}
    yield Case("Answer", {"status": 410}, code="FAILED_PRECONDITION", details={"ErrorInfo": info})
    yield Case("Answer", {"status": 429}, code="RESOURCE_EXHAUSTED", metadata={"retry-after": "3"})
    yield Case("Answer", {"status": 500}, code="INTERNAL")

    account = {"nickNames": ["ada", "x"], "password": "p"}
    violations = [
        {"field": error.get("parameter", "account.nick_names[1]"), "description": error["detail"], "reason": error["rule"]}
        for error in route("POST /register?level=10", account)["errors"]
    ]
    assert len(violations) == 2, violations
    details = {"BadRequest": {"fieldViolations": violations}}
    yield Case("Register", {"level": 10, "account": account}, code="INVALID_ARGUMENT", details=details)
    yield Case("Admin", {}, code="PERMISSION_DENIED", headers=ADA)
    yield Case("WatchTickets", {}, code="UNAUTHENTICATED")
    yield Case("Count", {"to": 2, "then": "THEN_FAIL"}, numbers(2), "PERMISSION_DENIED", message="no more numbers")
