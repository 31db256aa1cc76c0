"""Calls the service `Senders` at a URL with the defaults of real clients.

requests and curl run here; a form, fetch, axios and jQuery run in Chromium, from page.html.
"""

import json
import subprocess
import sys
import tempfile
from collections import Counter
from datetime import date, datetime, timezone
from decimal import Decimal
from pathlib import Path
from urllib.parse import quote

import requests

URL = sys.argv[1]
QUERIES = ["/query", "/struct", "/flattened"]
HTTP_DATE = "Mon, 05 Jan 2026 09:00:00 GMT"
FULL = {
    "maxGrams": 5, "note": "ä +&=", "fragile": True, "day": "2026-01-31", "at": "2026-01-31T10:00:00",
    "sent": "2026-01-05T09:00:00Z", "size": "Small", "price": "12345678901234567.89", "ids": [2, 1],
}
VALUES = {
    "max_grams": 5, "note": FULL["note"], "fragile": True, "day": date(2026, 1, 31),
    "at": datetime(2026, 1, 31, 10), "sent": datetime(2026, 1, 5, 9, tzinfo=timezone.utc),
    "size": "Small", "price": Decimal(FULL["price"]), "ids": [2, 1],
}
# Any other expectation is a text in the detail of a 4xx.
EXPECTED = {
    "full": FULL,
    "blank": {"note": ""},
    "files": {**FULL, "files": [2, 1]},
    "head": {name: FULL[name] for name in ["maxGrams", "note", "sent"]},
}


def with_requests():
    session = requests.Session()
    session.trust_env = False

    def send(expected, method, path, **options):
        return "requests", path, expected, session.request(method, URL + path, **options).json()

    files = [("files", b"ab"), ("files", b"c")]
    for path in QUERIES:
        yield send("full", "GET", path, params=VALUES)
        yield send("in the query", "GET", path, data=VALUES)
    yield send("`filter`", "GET", "/struct", params={"filter": VALUES})
    yield send("full", "POST", "/form", data=VALUES)
    yield send("full", "POST", "/form", params=VALUES)
    yield send("full", "POST", "/whole", data=VALUES)
    yield send("full", "POST", "/whole", json=FULL)
    yield send("files", "POST", "/parts", data=VALUES, files=files)
    yield send("files", "POST", "/parts", params=VALUES, files=files)
    yield send("in the query", "DELETE", "/struct", json=FULL)
    headers = {"If-Modified-Since": HTTP_DATE}
    yield send("head", "GET", f"/head/{FULL['note']}", headers=headers, cookies={"max_grams": "5"})


def with_curl(folder):
    def send(expected, path, *options):
        command = ["curl", "--silent", "--noproxy", "*", URL + path, *options]
        return "curl", path, expected, json.loads(subprocess.check_output(command, cwd=folder))

    def fields(flag):
        pairs = [f"{name}={value}" for name, value in VALUES.items() if name != "ids"]
        return [word for pair in [*pairs, "ids=2", "ids=1"] for word in (flag, pair)]

    Path(folder, "a").write_text("ab")
    Path(folder, "b").write_text("c")
    for path in QUERIES:
        yield send("full", path, "-G", *fields("--data-urlencode"))
    for path in ["/form", "/whole"]:
        yield send("full", path, *fields("--data-urlencode"))
        yield send("this is JSON", path, "-d", json.dumps(FULL))
    yield send("full", "/whole", *fields("-F"))
    yield send("content-type", "/form", *fields("-F"))
    yield send("files", "/parts", *fields("-F"), "-F", "label=", "-F", "files[]=@a", "-F", "files[]=@b")
    yield send("in the query", "/struct", "-X", "DELETE", "-d", "ids=1")
    yield send("head", f"/head/{quote(FULL['note'])}", "-b", "max_grams=5", "-H", f"If-Modified-Since: {HTTP_DATE}")


def with_chromium():
    command = [Path(__file__).parents[2] / "browser/open", "--timeout", "300", "--read", "output"]
    return json.loads(json.loads(subprocess.check_output([*command, f"{URL}/page.html"]))["read"][0])


def is_right(expected, response):
    if expected in EXPECTED:
        return {name: value for name, value in response.items() if value not in (None, [])} == EXPECTED[expected]
    return response.get("status") in (400, 415) and expected in response["detail"]


with tempfile.TemporaryDirectory() as scratch:
    results = [*with_requests(), *with_curl(scratch), *with_chromium()]
wrong = [result for result in results if not is_right(*result[2:])]
print(dict(Counter(client for client, *_ in results)), *wrong, sep="\n")
sys.exit(1 if wrong else 0)
