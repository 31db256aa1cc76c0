"""Makes the calls on standard input with the client of openapi-python-client; see check.py."""

import base64
import importlib
import io
import json
import sys

from api import AuthenticatedClient, models
from api.api.shop import watch
from api.api.staff import get_staff
from api.types import File

CLIENT = AuthenticatedClient(sys.argv[1], token="secret")
STAFF = AuthenticatedClient(sys.argv[1], prefix="Basic", token=base64.b64encode(b"ada:secret").decode())


def arguments(call):
    match call:
        case {"good": good}:
            return {"body": models.NewGood.from_dict(good)}
        case {"query": query}:
            return {"name_like": query["nameLike"], "state": models.State(query["state"]), "tags": query["tags"]}
        case {"price": price}:
            return {"body": models.Money.from_dict(price)}
        case {"operation": "rename_good"}:
            return {"body": models.RenameGoodBody(name=call["text"]), "dry_run": call["dryRun"]}
        case {"currency": currency}:
            return {"currency": models.Currency(currency), "accept_language": "de"}
        case {"ids": ids}:
            return {"ids": ids}
        case {"operation": "describe"}:
            return {"body": File(io.BytesIO(call["text"].encode()))}
        case {"files": files}:
            cover, *more = (File(io.BytesIO(base64.b64decode(it["data"])), it["name"], "image/png") for it in files)
            details = models.PictureDetails.from_dict(call["details"])
            return {"body": models.AddPicturesBody(cover=cover, more=more, caption=call["text"], details=details)}
        case {"operation": "get_picture"}:
            return {"name": call["text"]}
        case {"payment": str(unit)}:
            return {"body": models.PaymentUnit(unit)}
        case {"payment": payment}:
            return {"body": models.PaymentObject.from_dict(payment)}
        case {"shapes": shapes}:
            return {"body": [shape(it) for it in shapes]}
    return {}


def shape(value):
    if isinstance(value, str):
        return value
    return (models.ShapeCircle if "radius" in value else models.ShapeRectangle)(**value)


def events(count):
    """The generated function can't read a stream, so only its request and the event types are used."""
    types = {"opened": models.ShopEventOpened, "sold": models.ShopEventSold}
    with CLIENT.get_httpx_client().stream(**watch._get_kwargs(count=count)) as response:
        data = [json.loads(line[5:]) for line in response.iter_lines() if line.startswith("data:")]
    return response.status_code, [types[event["type"]].from_dict(event) for event in data]


def make(call):
    if call["operation"] == "watch":
        return events(call["count"])
    if call["operation"] == "get_staff":
        response = get_staff.sync_detailed(client=STAFF)
    else:
        operation = importlib.import_module(f"api.api.shop.{call['operation']}")
        path = {"id": call["id"]} if "id" in call else {}
        response = operation.sync_detailed(client=CLIENT, **path, **arguments(call))
    if response.status_code == 201:
        return 201, [response.headers["location"], response.parsed]
    return response.status_code, response.parsed


def encode(value):
    if isinstance(value, File):
        return base64.b64encode(value.payload.read()).decode()
    # A model keeps the members that it has no field for, which would hide a gap in the document.
    if not isinstance(value, models.GoodsByIdsResponse200):
        assert not getattr(value, "additional_properties", None), value
    return value.to_dict()


print(json.dumps([make(call) for call in json.load(sys.stdin)], default=encode).replace("+00:00", "Z"))
