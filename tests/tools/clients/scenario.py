"""Seeded random calls of the kitchen sink, with the results that tests/http/src/shop.rs must give."""

import base64
import random
import uuid

CHARACTERS = "abcXYZ019 +&=%,;/?#'\"\\<äß€用🦀"
CURRENCIES = ["CHF", "CNY", "EUR"]
STATES = ["ON-SALE", "SOLD-OUT", "ANNOUNCED"]
# The shop starts with good 7, and each round removes the good that it added.
ID = 8


def calls(seed, bits):
    """Yields the operation, its input, and the expected status and result. Integers have up to `bits` bits."""
    dice = Dice(seed)
    yield from goods(dice, bits)
    yield from files(dice)
    yield from unions(dice)
    yield "get_me", {}, 200, {"name": "ada", "email": None}
    yield "get_staff", {}, 200, {"items": [{"name": "ada", "desk": 1}], "total": 1}


class Dice(random.Random):
    def text(self, longest):
        return "".join(self.choices(CHARACTERS, k=self.randint(1, longest)))

    def money(self, bits):
        return {"amount": self.getrandbits(min(bits, 63)), "currency": self.choice(CURRENCIES)}

    def data(self):
        return base64.b64encode(self.randbytes(self.randint(1, 300))).decode()


def problem(status, title, detail, **members):
    return status, {"type": "about:blank", "title": title, "status": status, "detail": detail, **members}


def goods(dice, bits):
    new = {
        "name": dice.text(40),
        "price": dice.money(bits),
        "tags": [dice.text(10) for _ in range(dice.randint(2, 5))],
        "weightKg": round(dice.uniform(0, 1000), 9),
        "state": dice.choice(STATES),
    }
    good = new | {
        "id": ID,
        "sku": str(uuid.UUID(int=ID)),
        "discount": "1.25",
        "soldSince": "1970-01-01",
        "changedAt": "1970-01-01T00:00:00Z",
        "delivery": {"secs": 86400, "nanos": 0},
        "homepage": None,
        "attributes": {},
        "stock": {},
        "length": [1, 0.5, 0.25],
        "foldable": False,
        "oldNumber": 0,
    }
    yield "post_goods", {"good": new | {"madeIn": dice.choice([None, "CH"])}}, 201, [f"/goods/{ID}", good]
    yield "post_goods", {"good": new}, *problem(409, "Conflict", f"the name is taken by {ID}", code="NameTaken", by=ID)
    query = {"nameLike": new["name"], "state": new["state"], "tags": new["tags"]}
    yield "get_goods", {"query": query}, 200, {"items": [good], "total": 1}

    good = good | {"price": dice.money(bits), "name": dice.text(40)}
    yield "change_price", {"id": ID, "price": good["price"]}, 204, None
    yield "rename_good", {"id": ID, "text": good["name"], "dryRun": False}, 200, good
    yield "rename_good", {"id": ID, "text": "trial", "dryRun": True}, 200, good | {"name": "trial"}
    yield "old_goods", {}, 200, ["Lantern", good["name"]]
    currency, unknown = dice.choice(CURRENCIES), dice.getrandbits(bits)
    yield "get_good", {"id": ID, "currency": currency}, 200, good | {"price": good["price"] | {"currency": currency}}
    no_good = problem(404, "Not Found", f"no good {unknown}", code="NoGood", id=unknown)
    yield "get_good", {"id": unknown, "currency": currency}, *no_good
    yield "goods_by_ids", {"ids": [unknown, ID]}, 200, {str(ID): good}
    description = dice.text(200)
    yield "describe", {"id": ID, "text": description}, 200, len(description)
    yield "remove_good", {"id": ID}, 204, None


def files(dice):
    caption = "c" + dice.text(20)
    uploads = [{"name": f"{number}.png", "data": dice.data()} for number in range(dice.randint(1, 4))]
    details = {"madeBy": dice.text(100), "isCover": True, "thumbnail": dice.data()}
    stored = [{"name": it["name"], "size": len(base64.b64decode(it["data"])), "type": "image/png"} for it in uploads]
    stored[0]["name"] = caption
    yield "add_pictures", {"id": ID, "text": caption, "files": uploads, "details": details}, 200, stored
    for picture, upload in zip(stored, uploads):
        yield "get_picture", {"id": ID, "text": picture["name"]}, 200, upload["data"]


def unions(dice):
    card, voucher = {"number": dice.text(20), "holder": dice.text(20)}, str(uuid.UUID(int=dice.getrandbits(128)))
    for payment, receipt in [
        ("cash", {"kind": "nothing"}),
        ({"card": card}, {"kind": "paper", "detail": {"number": len(card["number"].encode())}}),
        ({"voucher": voucher}, {"kind": "link", "detail": f"https://example.com/{voucher}"}),
    ]:
        yield "post_payment", {"payment": payment}, 200, receipt
    radius, width, height = (round(dice.uniform(0, 1e6), 6) for _ in range(3))
    shapes = dice.sample([{"radius": radius}, {"width": width, "height": height}, dice.text(20)], 3)
    yield "post_shapes", {"shapes": shapes}, 200, shapes
    count = dice.randint(1, 5)
    sold = [{"type": "sold", "goodId": 7, "howMany": number} for number in range(1, count)]
    yield "watch", {"count": count}, 200, [{"type": "opened"}, *sold]
