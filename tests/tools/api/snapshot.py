#!/usr/bin/env python3
"""Writes Rust code that uses every public item of the crates in the given rustdoc JSON files.

usage: snapshot.py OUTPUT_DIR CRATE.json...

The code names every public path, calls every function with its declared types, destructures every
struct, matches every enum, implements every trait and asserts the trait implementations. It stops
compiling when a later version breaks one of these uses. RELEASING.md has the command that
creates the JSON files. Lines of earlier releases in OUTPUT_DIR are kept.
"""

import json
import re
import sys
from pathlib import Path

# Public paths of foreign items that are not exported as `crate::Name` or `std::module::Name`.
FOREIGN = {
    "doudou_cluster::Register": "doudou_rt::registry::discover::Register",
    "doudou_model::Schema": "doudou_ddl::model::Schema",
    "doudou_model::Server": "doudou_ddl::model::Server",
    "doudou_model::Table": "doudou_ddl::model::Table",
    "futures_core::BoxFuture": "futures_util::future::BoxFuture",
    "futures_core::Stream": "futures_util::Stream",
    "http::Parts": "http::request::Parts",
    "opentelemetry::Tracer": "opentelemetry::trace::Tracer",
    "serde::DeserializeOwned": "serde::de::DeserializeOwned",
    "tokio::AsyncWrite": "tokio::io::AsyncWrite",
    "tokio::JoinHandle": "tokio::task::JoinHandle",
    "tower_http::CompressionBody": "tower_http::compression::CompressionBody",
    "tower_http::CorsLayer": "tower_http::cors::CorsLayer",
    "tower_http::Predicate": "tower_http::compression::Predicate",
}
FACADES = {
    "doudou_ddl_codegen": "doudou_ddl::parse",
    "doudou_jobs": "doudou_rt::jobs",
    "serde_core": "serde",
    "sqlx_core": "sqlx",
    "sqlx_sqlite": "sqlx::sqlite",
    "tracing_core": "tracing",
}
# Crates of which users see only what doudou-rt exports.
NESTED = ("doudou_cluster", "doudou_context", "doudou_jobs")
# Traits that users can't name, each with a type that stands in for whatever must implement it.
WITNESSES = {"Dated": "chrono::NaiveDate", "Origin": "()", "Refusal": "doudou_rt::Error", "Settled": "()"}
PRELUDE = "Box Clone Copy Default Eq From Into Option Ord PartialEq PartialOrd Send String Sync Vec"
# Unstable traits, and auto traits that are not part of the promise.
IGNORED = "Drop Freeze RefUnwindSafe StructuralPartialEq TrivialClone UnsafeUnpin UnwindSafe"


class Unnameable(Exception):
    """A signature contains an item that has no public path."""


def tagged(value):
    """Splits a serialised Rust enum into its variant name and its content."""
    return (value, None) if isinstance(value, str) else next(iter(value.items()))


def angled(items):
    return f"<{', '.join(items)}>" if items else ""


def witness(bounds):
    """Returns the stand-in for a type with these bounds, if it needs one."""
    traits = (bound["trait"]["path"] for kind, bound in map(tagged, bounds) if kind == "trait_bound")
    return next((WITNESSES[name] for name in traits if name in WITNESSES), None)


def stand_ins(*lists):
    """Returns the generic parameters that need a stand-in, each with its type."""
    pairs = []
    for generics in lists:
        for parameter in generics["params"]:
            value = tagged(parameter["kind"])[1]
            if not value.get("is_synthetic"):
                pairs.append((parameter["name"], value.get("bounds", [])))
        for _, clause in map(tagged, generics["where_predicates"]):
            pairs.append((clause["type"].get("generic"), clause["bounds"]))
    return {name: ty for name, bounds in pairs if name and (ty := witness(bounds))}


def aliases(*lists):
    return "".join(f"type {name} = {ty}; " for name, ty in stand_ins(*lists).items())


class Crate:
    """The public items of a crate, and the Rust syntax of their signatures."""

    def __init__(self, file):
        self.json = json.loads(Path(file).read_text())
        root = self.item(self.json["root"])
        self.name, self.exports, self.public, self.self_type = root["name"], [], {}, "Self"
        # The public paths of other crates' items, by their crate and name.
        self.lent = {}
        self.visit(root, self.name)

    def narrow_to(self, runtime):
        """Keeps only the items that the runtime exports, under its paths."""
        paths = {key: runtime.lent.get((self.name, self.item(key)["name"])) for key in self.public}
        self.public = {key: path for key, path in paths.items() if path}
        self.exports = []
        self.lent = runtime.lent

    def item(self, key):
        return self.json["index"].get(str(key))

    def visit(self, module, prefix):
        for key in module["inner"]["module"]["items"]:
            item = self.item(key)
            name = item["name"]
            if use := item["inner"].get("use"):
                name, item = use["name"], self.item(use["id"])
                if use["is_glob"]:
                    if item:
                        self.visit(item, prefix)
                    continue
            self.exports.append(f"{prefix}::{name}")
            if item and "module" in item["inner"]:
                self.visit(item, f"{prefix}::{name}")
            elif item:
                self.public.setdefault(item["id"], f"{prefix}::{name}")
            elif origin := self.json["paths"].get(str(use["id"])):
                self.lent.setdefault((origin["path"][0], name), f"{prefix}::{name}")

    def path(self, path):
        return self.path_name(path["id"]) + self.arguments(path["args"])

    def path_name(self, key):
        if key in self.public:
            return self.public[key]
        summary = self.json["paths"].get(str(key))
        if not summary or summary["crate_id"] == 0:
            raise Unnameable
        crate, *modules, name = summary["path"]
        # The runtime doesn't export this error, and the tests don't depend on `time`.
        if name == "StartError" or crate == "time":
            raise Unnameable
        if crate == "doudou_jobs" and (crate, name) in self.lent:
            return self.lent[crate, name]
        if crate in ("alloc", "core", "std"):
            return name if name in PRELUDE.split() else f"std::{modules[0]}::{name}"
        if crate == "tokio" and modules[0] == "sync":
            return f"tokio::sync::{modules[1]}::{name}"
        if crate == "garde" and modules[:1] == ["rules"]:
            return "::".join(summary["path"])
        short = f"{FACADES.get(crate, crate)}::{name}"
        return FOREIGN.get(short, short)

    def arguments(self, arguments):
        if not arguments:
            return ""
        kind, value = tagged(arguments)
        if kind == "parenthesized":
            return f"({', '.join(map(self.type, value['inputs']))}){self.returns(value)}"
        items = []
        for kind, argument in map(tagged, value["args"]):
            if kind == "const":
                argument = argument["expr"]
            items.append(self.type(argument) if kind == "type" else argument)
        for constraint in value["constraints"]:
            kind, bound = tagged(constraint["binding"])
            ty = self.type(bound["type"]) if kind == "equality" else witness(bound)
            text = f" = {ty}" if ty else f": {self.bounds(bound)}"
            items.append(constraint["name"] + text)
        return angled(items)

    def returns(self, signature):
        return f" -> {self.type(signature['output'])}" if signature["output"] else ""

    def bounds(self, bounds):
        texts = []
        for kind, bound in map(tagged, bounds):
            if kind == "outlives":
                texts.append(bound)
            elif kind == "trait_bound":
                binder = angled([it["name"] for it in bound["generic_params"]])
                prefix = "?" if bound["modifier"] == "maybe" else binder and f"for{binder} "
                texts.append(prefix + self.path(bound["trait"]))
        return " + ".join(texts)

    def type(self, ty):
        kind, value = tagged(ty)
        match kind:
            case "resolved_path":
                return self.path(value)
            case "generic" | "primitive":
                return {"Self": self.self_type, "never": "!"}.get(value, value)
            case "tuple":
                return f"({''.join(self.type(it) + ',' for it in value)})"
            case "slice":
                return f"[{self.type(value)}]"
            case "array":
                return f"[{self.type(value['type'])}; {value['len']}]"
            case "borrowed_ref":
                lifetime = value["lifetime"] + " " if value["lifetime"] else ""
                return f"&{lifetime}{'mut ' * value['is_mutable']}{self.type(value['type'])}"
            case "impl_trait":
                return witness(value) or f"(impl {self.bounds(value)})"
            case "dyn_trait":
                bounds = [self.path(it["trait"]) for it in value["traits"]] + [value["lifetime"]]
                return f"(dyn {' + '.join(filter(None, bounds))})"
            case "function_pointer":
                inputs = ", ".join(self.type(it) for _, it in value["sig"]["inputs"])
                return f"fn({inputs}){self.returns(value['sig'])}"
            case "qualified_path":
                owner = self.type(value["self_type"])
                if value["trait"]["path"]:
                    owner = f"<{owner} as {self.path(value['trait'])}>"
                return f"{owner}::{value['name']}{self.arguments(value['args'])}"
        raise ValueError(f"unsupported kind of type: {kind}")

    def generics(self, *lists):
        """Returns the parameter list, the where clause and the parameter names."""
        declarations, clauses, names = [], [], []
        for generics in lists:
            for parameter in generics["params"]:
                name, (kind, value) = parameter["name"], tagged(parameter["kind"])
                if value.get("is_synthetic"):
                    continue
                names.append(name)
                if name in stand_ins(*lists):
                    continue
                if kind == "const":
                    name = f"const {name}: {self.type(value['type'])}"
                elif value.get("bounds"):
                    name += f": {self.bounds(value['bounds'])}"
                declarations.append(name)
            for _, it in map(tagged, generics["where_predicates"]):
                if not witness(it["bounds"]):
                    clauses.append(f"{self.type(it['type'])}: {self.bounds(it['bounds'])}")
        declarations.sort(key=lambda it: not it.startswith("'"))
        return angled(declarations), " where " + ", ".join(clauses) if clauses else "", names


def probe(crate, generics, inputs, body, is_async=False):
    """Returns a function that is type-checked but never called."""
    parameters, where, _ = crate.generics(*generics)
    return f"{{ {aliases(*generics)}{'async ' * is_async}fn f{parameters}({inputs}){where} {{ {body} }} }}"


def call(crate, path, function, *outer):
    signature, is_async = function["sig"], function["header"]["is_async"]
    inputs = [f"a{n}: {crate.type(ty)}" for n, (_, ty) in enumerate(signature["inputs"])]
    types = angled([it for it in crate.generics(function["generics"])[2] if it[0] != "'"])
    try:
        output = crate.type(signature["output"] or {"tuple": []})
    except Unnameable:
        output = "_"
    arguments = ", ".join(f"a{n}" for n in range(len(inputs)))
    value = f"{path}{types and '::' + types}({arguments}){'.await' * is_async}"
    body = f"let _: {'_' if 'impl ' in output else output} = {value};"
    return probe(crate, [*outer, function["generics"]], ", ".join(inputs), body, is_async)


def match_arm(crate, path, item):
    """Returns an arm that binds the public fields of a struct or variant to their types."""
    shape = tagged(tagged(item["inner"])[1]["kind"])[1] or []
    keys = shape if isinstance(shape, list) else shape["fields"]
    private = None in keys or (isinstance(shape, dict) and shape["has_stripped_fields"])
    fields = [crate.item(key) for key in keys if key is not None]
    names = ["r#type" if it["name"] == "type" else it["name"] for it in fields]
    pattern = [f"{name}: a{n}" for n, name in enumerate(names)]
    pattern += [".."] * (private or "non_exhaustive" in item["attrs"])
    types = [crate.type(it["inner"]["struct_field"]) for it in fields]
    body = "".join(f"let _: &{ty} = a{n}; " for n, ty in enumerate(types))
    return f"{path} {{ {', '.join(pattern)} }} => {{ {body}}}"


def destructure(crate, path, item):
    kind, value = tagged(item["inner"])
    crate.self_type = path + angled(crate.generics(value["generics"])[2])
    if kind == "struct":
        arms = [match_arm(crate, path, item)]
    else:
        variants = map(crate.item, value["variants"])
        arms = [match_arm(crate, f"{path}::{it['name']}", it) for it in variants]
        arms += ["_ => {}"] * ("non_exhaustive" in item["attrs"] or value["has_stripped_variants"])
        arms = arms or ["_ => {}"]
    body = f"match a {{ {' '.join(arms)} }}"
    return probe(crate, [value["generics"]], f"a: &{crate.self_type}", body)


def implement(crate, path, trait):
    """Returns an implementation that defines only the required methods."""
    crate.self_type, methods = "Self", []
    for member in map(crate.item, trait["items"]):
        function = member["inner"].get("function")
        if not function or "impl_trait" in json.dumps(function["sig"]["output"]):
            # The released service in tests/http/tests/contract/released implements these traits.
            return None
        if not function["has_body"]:
            parameters, where, _ = crate.generics(function["generics"])
            inputs = ", ".join(f"{it}: {crate.type(ty)}" for it, ty in function["sig"]["inputs"])
            output = crate.returns(function["sig"])
            methods.append(f"fn {member['name']}{parameters}({inputs}){output}{where} {{ loop {{}} }}")
    bounds = crate.bounds(trait["bounds"])
    header = f"impl<T> {path} for Own<T> where Self: {bounds}"
    return f"{{ struct Own<T>(T); {header} {{ {' '.join(methods)} }} }}"


def use_impls(crate, definition):
    traits = {}
    for block in (crate.item(key)["inner"]["impl"] for key in definition["impls"]):
        trait, generics = block["trait"], block["generics"]
        if block["is_synthetic"]:
            # rustdoc omits the type's own bounds from the implementation of an auto trait.
            generics = generics | {"params": definition["generics"]["params"]}
        if block["blanket_impl"] or block["is_negative"]:
            continue
        if trait and trait["path"].split("::")[-1] in IGNORED.split():
            continue
        try:
            crate.self_type = crate.type(block["for"])
            if trait:
                key = (crate.self_type, json.dumps(generics))
                traits[key] = [*traits.get(key, []), crate.path(trait)]
                continue
        except Unnameable:
            continue
        for member in map(crate.item, block["items"]):
            yield from use_item(crate, f"<{crate.self_type}>::{member['name']}", member, generics)
    for (ty, generics), bounds in traits.items():
        crate.self_type, generics, bounds = ty, json.loads(generics), " + ".join(bounds)
        try:
            parameters, where, _ = crate.generics(generics)
        except Unnameable:
            continue
        bounds = re.sub(r"&(?!')", "&'static ", bounds)
        yield f"{{ {aliases(generics)}fn f{parameters}(a: {ty}) -> impl {bounds}{where} {{ a }} }}"


def use_item(crate, path, item, *outer):
    kind, value = tagged(item["inner"])
    try:
        if kind == "function":
            yield call(crate, path, value, *outer)
        elif kind in ("constant", "assoc_const"):
            yield probe(crate, outer, "", f"let _: {crate.type(value['type'])} = {path};")
        elif kind == "trait" and value["items"]:
            yield implement(crate, path, value)
        elif kind in ("struct", "enum"):
            yield from use_impls(crate, value)
            yield destructure(crate, path, item)
    except Unnameable:
        sys.exit(f"{path} uses an item without a public path; export it, or add it to WITNESSES")


def exported(line):
    """Replaces the names of nested crates with the paths that users write."""
    line = line.replace("doudou_db::", "doudou_rt::db::")
    line = re.sub(r"doudou_context::(\w+::)?", "doudou_rt::layer::", line)
    return line.replace("doudou_cluster::", "doudou_rt::registry::")


def main(output, *files):
    crates = {crate.name: crate for crate in map(Crate, files)}
    for crate in crates.values():
        if crate.name in NESTED:
            crate.narrow_to(crates["doudou_rt"])
        lines = [f"use {path} as _;" for path in sorted(set(crate.exports))]
        for key, path in sorted(crate.public.items(), key=lambda it: it[1]):
            lines += filter(None, use_item(crate, path, crate.item(key)))
        file = Path(output, f"{crate.name}.rs.in")
        earlier = file.read_text().splitlines()[2:-1] if file.exists() else []
        lines = dict.fromkeys(earlier + [exported(line) for line in lines])
        header = "// @generated by tests/tools/api/snapshot.py from the released versions.\n"
        file.write_text(header + "{\n" + "\n".join(lines) + "\n}\n")


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    main(*sys.argv[1:])
