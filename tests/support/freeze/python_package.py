#!/usr/bin/env python3
"""Lists what the package `hivemind_client` on PYTHONPATH offers, one fact on each line.

A compatible change only adds lines, such as a new optional parameter, or a further type that a parameter accepts.
"""

import dataclasses
import importlib
import inspect
import re
import types
import typing
from collections.abc import Callable, Iterator
from inspect import Parameter

# The special methods that programs call through the syntax of the language.
SPECIAL_METHODS = {"__init__", "__enter__", "__exit__", "__iter__", "__next__"}


def alternatives(annotation: object) -> tuple[object, ...]:
    """The members of a union, or else the type itself."""
    is_union = typing.get_origin(annotation) in (types.UnionType, typing.Union)
    return typing.get_args(annotation) if is_union else (annotation,)


def type_name(annotation: object) -> str:
    """Unlike `repr`, this depends neither on the version of Python nor on the module that defines a class."""
    if isinstance(annotation, list):
        return f"[{', '.join(map(type_name, annotation))}]"
    if len(alternatives(annotation)) > 1:
        return " | ".join(sorted(map(type_name, alternatives(annotation))))
    if origin := typing.get_origin(annotation):
        return type_name(origin) + type_name(list(typing.get_args(annotation)))
    if annotation is types.NoneType:
        return "None"
    return getattr(annotation, "__name__", repr(annotation))


def function_facts(path: str, function: Callable[..., object]) -> Iterator[str]:
    hints = typing.get_type_hints(function)
    parameters = [parameter for parameter in inspect.signature(function).parameters.values() if parameter.name != "self"]
    yield f"{path} returns {'an awaitable of ' * inspect.iscoroutinefunction(function)}{type_name(hints.get('return'))}"

    # Python itself passes the arguments of the other special methods.
    if path.endswith("__") and not path.endswith(".__init__"):
        return

    positional = [parameter for parameter in parameters if parameter.kind <= Parameter.POSITIONAL_OR_KEYWORD]
    keywords = [parameter for parameter in parameters if parameter.kind == Parameter.KEYWORD_ONLY]
    for parameter in positional + keywords:
        label = "positional" if parameter.kind == Parameter.POSITIONAL_ONLY else "parameter"
        for accepted in alternatives(hints[parameter.name]):
            yield f"{path} {label} {parameter.name}: {type_name(accepted)}"
        if parameter.default is not Parameter.empty:
            yield f"{path} {label} {parameter.name} = {parameter.default!r}"

    # The calls that omit all optional keywords. Another order or a new required parameter removes one of them.
    required_keywords = [f"{parameter.name}=" for parameter in keywords if parameter.default is Parameter.empty]
    required_count = sum(parameter.default is Parameter.empty for parameter in positional)
    for count in range(required_count, len(positional) + 1):
        names = [parameter.name for parameter in positional[:count]]
        yield f"{path}({', '.join(names + required_keywords)})"


def class_facts(path: str, item: type, package: types.ModuleType) -> Iterator[str]:
    def is_own(candidate: object) -> bool:
        return isinstance(candidate, type) and candidate.__module__.partition(".")[0] == package.__name__

    def is_private(candidate: object) -> bool:
        return is_own(candidate) and type_name(candidate) not in package.__all__

    yield from (f"{path} extends {base.__name__}" for base in item.__mro__[1:-1] if not is_private(base))
    for base in filter(is_own, item.__mro__):
        assigned = re.findall(r"^ +self\.([a-z]\w*)(?::[^=\n]+)? = ", inspect.getsource(base), re.MULTILINE)
        yield from (f"{path}.{name} is an attribute" for name in assigned)
        for name in vars(base):
            if name.startswith("_") and name not in SPECIAL_METHODS:
                continue
            member = getattr(item, name)
            if not callable(member):
                yield f"{path}.{name} is an attribute"
                if isinstance(member, int | str):
                    yield f"{path}.{name} = {member!r}"
            # Only the package can call a constructor that takes one of its private classes.
            elif not any(map(is_private, typing.get_type_hints(member).values())):
                yield from function_facts(f"{path}.{name}", member)
    if dataclasses.is_dataclass(item):
        yield from (f"{path}.{field.name} is an attribute" for field in dataclasses.fields(item))


def package_facts(package: types.ModuleType) -> Iterator[str]:
    for name in package.__all__:
        yield name
        item = getattr(package, name)
        if isinstance(item, type):
            yield from class_facts(name, item, package)
        elif callable(item):
            yield from function_facts(name, item)


if __name__ == "__main__":
    print("\n".join(sorted(set(package_facts(importlib.import_module("hivemind_client"))))))
