"""Skips test cases whose serialized request means something else than their data."""

import schemathesis


@schemathesis.hook
def filter_case(context, case):
    """Skips a scalar for a form list, because `ids=0` also encodes `[0]`.
    Skips an empty string for a header list, because it also encodes the empty list.
    Skips a plain value for a file, because both are sent as bytes.
    Skips an empty string for an optional query parameter or form field, because it is a blank input.
    Skips an undeclared form field whose name looks like JSON, because the server takes it for a mislabelled body."""
    forms = {"application/x-www-form-urlencoded", "multipart/form-data"}
    if case.media_type in forms and isinstance(case.body, dict):
        if any(map(looks_like_json, case.body)):
            return False
        for body in case.operation.body:
            properties = body.definition.get("schema", {}).get("properties", {})
            if any(is_no_file(properties.get(name, {}), value) for name, value in case.body.items()):
                return False
            if any(is_list_of_one(properties.get(name, {}), value) for name, value in case.body.items()):
                return False
            required = body.definition.get("schema", {}).get("required", [])
            if any(is_blank(value) and name not in required for name, value in case.body.items()):
                return False
    query = case.query if hasattr(case.query, "get") else {}
    if any(is_blank(query.get(it.name)) and not it.is_required for it in case.operation.query):
        return False
    empty = {name.lower() for name, value in (case.headers or {}).items() if value == ""}
    for parameter in case.operation.headers:
        if parameter.name.lower() in empty and is_list_of_one(parameter.definition.get("schema", {}), ""):
            return False
    return True


def looks_like_json(name):
    return name.lstrip().lstrip("'").startswith(("{", "[")) and any(mark in name for mark in '":, ')


def is_blank(value):
    """Whether a value, or the last item of a list, is an empty string."""
    return value == "" or isinstance(value, list) and value[-1:] == [""]


def is_no_file(schema, value):
    """Whether the schema expects a file or a list of files but the value is something else."""
    items = schema.get("items", {})
    if "binary" in (schema.get("format"), items.get("format")):
        return not is_made(value, lambda item: isinstance(item, bytes) or hasattr(item, "data"))
    # OpenAPI 3.1 accepts any string as a file.
    if "contentMediaType" in schema or "contentMediaType" in items:
        return not is_made(value, lambda item: isinstance(item, (bytes, str)))
    return False


def is_made(value, file):
    """Whether a value, or every element of a list, satisfies the predicate `file`."""
    return all(map(file, value)) if isinstance(value, list) else file(value)


def is_list_of_one(schema, value):
    return schema.get("type") == "array" and not isinstance(value, (list, dict))
