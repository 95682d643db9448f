"""Prints parts of the JSON on standard input, for the recorded lines.

    jsontool.py shape          its fields and their types
    jsontool.py values EXPR    the values of an expression about the JSON j
    jsontool.py described      the routes, fields and codes of an OpenAPI file
"""
import json
import sys
from collections.abc import Iterator
from typing import Any

# The values of these fields are part of the interface.
NAMED = ("state", "code", "reason", "event", "type", "kind")

# A task has this field only if its start was slow, so no record can expect it.
OCCASIONAL = {".fetching_seconds num"}


def fields(path: str, value: object) -> Iterator[str]:
    if isinstance(value, dict):
        for key, item in value.items():
            yield from fields(f"{path}.{key}", item)
    elif isinstance(value, list):
        yield f"{path} list"
        for item in value:
            yield from fields(f"{path}[]", item)
    else:
        kind = "num" if type(value) in (int, float) else type(value).__name__
        named = path.rsplit(".", 1)[-1] in NAMED
        yield f"{path} {kind} ={value}" if named else f"{path} {kind}"


def documents(text: str) -> list[object]:
    """Reads one JSON value, or one on each line."""
    try:
        return [json.loads(text)]
    except ValueError:
        return [json.loads(line) for line in text.splitlines() if line.strip()]


def shape(text: str) -> str:
    """Returns a line for each field, or the start of text that is not JSON."""
    try:
        found = {field for d in documents(text) for field in fields("", d)}
    except ValueError:
        return text[:300]
    return "\n".join("@" + field for field in sorted(found - OCCASIONAL))


def described(document: dict[str, Any]) -> Iterator[str]:
    parts = document["components"]
    for path, methods in document["paths"].items():
        for method, route in methods.items():
            yield f"@{method} {path}"
            for parameter in route.get("parameters", []):
                if "$ref" in parameter:
                    shared = parameter["$ref"].split("/")[-1]
                    parameter = parts["parameters"][shared]
                yield f"@{method} {path} {parameter['name']}"

    for name, schema in parts["schemas"].items():
        codes = [x["const"] for x in schema.get("oneOf", []) if "const" in x]
        for word in [*schema.get("properties", {}), *codes]:
            yield f"@{name}.{word}"


def main(arguments: list[str]) -> None:
    if arguments == ["shape"]:
        print(shape(sys.stdin.read()))
    elif arguments == ["described"]:
        print("\n".join(described(json.load(sys.stdin))))
    elif len(arguments) == 2 and arguments[0] == "values":
        print(*eval(arguments[1] + ",", {"j": json.load(sys.stdin)}))
    else:
        sys.exit(__doc__)


if __name__ == "__main__":
    main(sys.argv[1:])
