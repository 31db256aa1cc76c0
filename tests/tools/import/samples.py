"""Valid and invalid values near the edges of a JSON Schema."""

import re

FORMATS = {
    "byte": "YQ==",
    "date": "2020-01-02",
    "date-time": "2020-01-02T03:04:05Z",
    "duration": "PT1S",
    "email": "ada@example.com",
    "ipv4": "192.0.2.1",
    "ipv6": "2001:db8::1",
    "uri": "https://example.com/",
    "uuid": "123e4567-e89b-42d3-a456-426614174000",
}
# Candidates for a string with a pattern.
TEXTS = ["a", "1", "abc", "1s", "a:a", "1.0.0", "#fff", "UTC", "192.0.2.0/24", "fd00::/8", "a" * 64]
MAX_DEPTH = 12
MAX_LENGTH = 5000


class Samples:
    """Yields a small valid value, then values that differ from it in one place, with that place.

    `expanded` has the references that were varied already. With `is_text`, there are no nulls.
    """

    def __init__(self, schema, expanded, is_text):
        self.schema, self.expanded, self.is_text = schema, expanded, is_text

    def __iter__(self):
        yield "", self.smallest(self.schema)
        yield from self.vary(self.schema, 0)

    def merged(self, schema, depth=0):
        """Merges `$ref` and `allOf` roughly; the validator judges the samples."""
        if not isinstance(schema, dict) or depth > MAX_DEPTH:
            return {}
        target = [self.schema["$defs"][schema["$ref"].split("/")[-1]]] if "$ref" in schema else []
        out = {}
        for part in [self.merged(it, depth + 1) for it in target + schema.get("allOf", [])] + [schema]:
            properties = out.get("properties", {}) | part.get("properties", {})
            out |= part | {"properties": properties, "required": out.get("required", []) + part.get("required", [])}
        out["name"] = out.pop("$ref", out.get("name")) if len(out.pop("allOf", [])) < 2 else None
        return out

    def variants(self, schema):
        if "anyOf" in schema and "enum" not in schema:
            shared = {key: it for key, it in schema.items() if key not in ("anyOf", "name")}
            return [shared | {"allOf": [it]} for it in schema["anyOf"]]
        if isinstance(schema.get("type"), list):
            return [schema | {"type": it, "name": None} for it in sorted(schema["type"], key="null".__eq__)]
        return []

    def smallest(self, schema, depth=0):
        schema = self.merged(schema)
        if depth > MAX_DEPTH:
            return None
        if "const" in schema or schema.get("enum"):
            return schema["const"] if "const" in schema else schema["enum"][0]
        for variant in self.variants(schema):
            return self.smallest(variant, depth + 1)
        match schema.get("type"):
            case "null":
                return None
            case "boolean":
                return True
            case "integer" | "number":
                return schema.get("minimum", schema.get("exclusiveMinimum", min(schema.get("maximum", 1), 1) - 1) + 1)
            case "string":
                texts = [FORMATS.get(schema.get("format"), "a" * schema.get("minLength", 1)), *TEXTS]
                return next((it for it in texts if matches(schema.get("pattern", ""), it)), "")
            case "array":
                items = schema.get("prefixItems") or [schema.get("items")] * schema.get("minItems", int(self.is_text))
                return [self.smallest(it, depth + 1) for it in items]
        return {name: self.smallest(schema["properties"].get(name), depth + 1) for name in schema.get("required", [])}

    def vary(self, schema, depth):
        schema = self.merged(schema)
        base = self.smallest(schema)
        values = [base, None, True, 1.5, "x y", [], {}]
        is_new = depth <= 2 * MAX_DEPTH and schema.get("name") not in self.expanded
        values += self.edges(schema, base) if is_new else []
        yield from (("", it) for it in values if not (self.is_text and it in (None, [])))
        if not is_new:
            return
        self.expanded.update(filter(None, [schema.get("name")]))
        variants = self.variants(schema)
        for variant in variants:
            yield from self.vary(variant, depth + 1)
        if isinstance(base, list) and not variants:
            yield from ((f"/0{where}", [it, *base[1:]]) for where, it in self.vary(schema.get("items"), depth + 1))
        if isinstance(base, dict) and schema and not variants:
            for name, part in (schema["properties"] | {"unknown": schema.get("additionalProperties")}).items():
                yield f"/{name}", {key: it for key, it in base.items() if key != name}
                yield from ((f"/{name}{where}", base | {name: it}) for where, it in self.vary(part, depth + 1))

    def edges(self, schema, base):
        def around(*names, limit):
            bounds = [schema[name] for name in names if name in schema]
            return [bound + step for bound in bounds for step in (-1, 0, 1) if abs(bound) <= limit]

        values = [*schema.get("enum", []), 0, -1]
        values += around("minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", limit=2**31 - 2)
        values += ["a" * int(it) for it in around("minLength", "maxLength", limit=MAX_LENGTH)]
        values += TEXTS if "pattern" in schema else []
        if isinstance(base, list):
            counts = [2, *around("minItems", "maxItems", limit=MAX_LENGTH)]
            values += [[self.smallest(schema.get("items"))] * int(it) for it in counts]
        return values


def matches(pattern, text):
    try:
        return re.search(pattern, text)
    except re.error:
        return False
