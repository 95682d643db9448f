"""Plans how workers get the changes that the script made to modules.

With fork and with spawn, a call sees what the script's top level did to other
modules. There are three ways to get there without running the whole script:

1. Send the caller's value of a changed attribute or container. This is
   preferred, because it repeats no work.
2. Run the statement again, with the caller's values of the names it reads.
3. Import a module that makes such a change, or that read the old value.

_changes finds the changes, and _replay takes the steps on a worker.
"""

from __future__ import annotations

import ast
import copy
import functools
import importlib
import os
import sys
import types
from collections.abc import Iterator
from typing import Any

from . import _replay
from ._changes import Analysis, Change, Effects, Kind, state_accessors
from ._pickling import Codec
from ._program import running_line, script_file
from ._replay import Place, Step
from ._replay_reads import READS_ALL, names_read
from ._replay_statement import as_function
from ._scopes import MISSING, executed, is_a, is_guard, statements, value_at
from ._settings import LIBRARIES
from ._sink import Sink
from ._spool import File
from ._versions import BasePickler, globals_of

SENDABLE = Kind.ASSIGNED, Kind.FILLED, Kind.SEEDED
PLAIN = type(None), bool, int, float, complex, str, bytes
UNSHARED = *PLAIN, tuple, types.ModuleType

# A larger value is sent only if the user's code may read it.
MAX_CHEAP_BYTES = 1 << 20


class Plan:
    """The steps for an executor's processes, and the files that they need.

    There are no steps unless a script with a __main__ guard is running.
    No step contains a value of withheld, which has credentials by their name.
    """

    def __init__(
        self, codec: Codec, initializer: object, withheld: dict[str, bytes]
    ) -> None:
        self.steps: list[Step] = []
        self.files: set[File] = set()
        if not script_file():
            return

        self._codec = codec
        self._withheld = withheld
        self._initializer = initializer or object()
        self._analysis = Analysis(codec.modules.is_own)
        self._script = self._analysis.source("__main__")
        self._visited = {"__main__"}
        self._earlier: list[str] = []  # the user's modules, as imported so far
        self._values: list[Step] = []  # the steps that only send a value

        body = self._script.tree.body
        if any(map(is_guard, body)):
            self._learn_shared_objects()
            last_line = running_line()
            for node in body:
                if (node.end_lineno or 0) < last_line:
                    self._add_statement(node)

    def _learn_shared_objects(self) -> None:
        """Finds globals such as settings, from `settings = config.get()`."""
        scope = self._script.scope
        names = {
            id(value): name
            for name, value in scope.variables.items()
            if name not in scope.places and not name.startswith("__")
            if not is_a(value, *UNSHARED) and not callable(value)
        }

        for module in filter(self._is_own, self._script.imports):
            for name, value in vars(sys.modules[module]).copy().items():
                if id(value) in names:
                    scope.places[names[id(value)]] = Place(module, (name,))

    def _is_own(self, module: str) -> bool:
        return module != "__main__" and self._analysis.is_own(module)

    def _add_statement(self, node: ast.stmt) -> None:
        label = f"line {node.lineno} of {os.path.basename(self._script.file)}"
        for inner in statements(node):
            for module in self._script.scope.imported_by(inner):
                self._visit(module)
            for module in self._imported_for_effect(inner):
                self._add_import(module, Step(label, ()))

        effects = self._analysis.of_statement(node, self._script.scope)
        if not effects.changes:
            return

        step = Step(label, _changed_modules(effects.changes))
        if self._calls_initializer(node) or self._is_covered(effects.changes):
            step = step._replace(changed=())  # so a failure is no error

        self._import_readers(effects.changes, step)
        if not self._add_values(effects.changes, step):
            self._add_rerun(node, effects, step)

    def _calls_initializer(self, node: ast.stmt) -> bool:
        calls = (n for n in executed(node) if isinstance(n, ast.Call))
        callees = (self._script.scope.value(call.func) for call in calls)
        return any(callee is self._initializer for callee in callees)

    def _is_covered(self, changes: list[Change]) -> bool:
        """Reports whether the initializer changes the same objects."""
        if not isinstance(self._initializer, types.FunctionType):
            return False

        effects = self._analysis.of_function(self._initializer, {}, False, 1)
        places = {change.place for change in effects.changes}
        return all(change.place in places for change in changes)

    def _visit(self, module: str) -> None:
        """Adds the steps for one of the user's modules and its imports."""
        if module in self._visited:
            return

        self._visited.add(module)
        if not self._is_own(module):
            return

        for imported in self._analysis.source(module).imports:
            self._visit(imported)
        self._earlier.append(module)

        effects = self._analysis.of_module(module)
        changes = [c for c in effects.changes if c.place.module != module]
        if not changes:
            return

        label = f"the import of {module}"
        step = Step(label, _changed_modules(changes), made_by=module)
        if self._is_covered(changes):
            step = step._replace(changed=())

        self._import_readers(changes, step)
        if not effects.uses_files:
            self._add_import(module, step)
        elif not self._add_values(changes, step):
            self.steps.append(step._replace(problem="it also uses files"))

    def _imported_for_effect(self, node: ast.AST) -> Iterator[str]:
        """Yields the modules that the script imports but never refers to.

        An unused `import numpy as np` or `from x import function` is more
        likely a leftover, and importing it would only slow workers down.
        """
        if not isinstance(node, (ast.Import, ast.ImportFrom)):
            return

        for alias in node.names:
            single = copy.copy(node)
            single.names = [alias]
            modules = self._script.scope.imported_by(single)
            if alias.asname or not modules:
                continue

            module = modules[-1]
            if module.endswith(alias.name) and self._may_have_effect(module):
                if not self._is_used(alias.name.partition(".")[0]):
                    yield module

    def _may_have_effect(self, module: str) -> bool:
        if self._is_own(module):
            return not self._analysis.of_module(module).uses_files

        file = str(getattr(sys.modules[module], "__file__", ""))
        is_installed = "site-packages" in file or "dist-packages" in file
        return is_installed and module not in LIBRARIES

    def _is_used(self, name: str) -> bool:
        nodes = ast.walk(self._script.tree)
        return any(isinstance(n, ast.Name) and n.id == name for n in nodes)

    def _import_readers(self, changes: list[Change], step: Step) -> None:
        """Imports the modules that copied a value before it was changed."""
        assigned = {c.place for c in changes if c.kind is Kind.ASSIGNED}
        filled = {c.place for c in changes if c.kind is Kind.FILLED}
        changed = assigned | filled
        if not changed:
            return

        for module in self._earlier:
            source = self._analysis.source(module)
            is_reader = not assigned.isdisjoint(source.scope.copied)
            is_reader |= any(
                place in changed and place.module != module
                for place in source.places_read
            )

            # If the import fails, so does a call that needs the module.
            if is_reader and module != step.made_by:
                self._add_import(module, step._replace(changed=()))

    def _add_import(self, module: str, step: Step) -> None:
        ready = self._with_call(step, importlib.import_module, module)
        self.steps.append(ready)

        # The caller's values already include what the module did to them.
        if step.made_by == module:
            changed = set(step.changed)
            self.steps += [s for s in self._values if changed & {*s.changed}]

    def _add_values(self, changes: list[Change], step: Step) -> bool:
        """Sends the changed values if that is possible for all of them."""
        if any(change.kind not in SENDABLE for change in changes):
            return False

        steps = []
        for change in dict.fromkeys(changes):
            try:
                function, *args = self._omission(change) or _call_for(change)
                if args[-1] is MISSING:  # the assignment was skipped
                    continue
                ready = self._with_call(step, function, *args)
            except Exception:
                return False

            trigger = self._trigger_for([change], args[-1])
            steps.append(ready._replace(trigger=trigger))

        self.steps += steps
        self._values += steps
        return True

    def _omission(self, change: Change) -> tuple[Any, ...] | None:
        """Returns a call of _replay.omit for a costly and unread global."""
        module, path = change.place
        if len(path) != 1 or not self._is_own(module):
            return None

        # A container that has other references may be read under their names.
        variables = vars(sys.modules[module])
        name = path[0]
        if change.kind is Kind.FILLED and sys.getrefcount(variables[name]) > 2:
            return None

        if _is_cheap(variables.get(name)):
            return None
        if self._names_read & {name, *READS_ALL}:
            return None
        return _replay.omit, Step("the script", (module,)), module, name

    @functools.cached_property
    def _names_read(self) -> set[str]:
        own = filter(self._is_own, list(sys.modules))
        trees = [self._analysis.source(module).tree for module in own]
        return names_read(self._script.tree, trees)

    def _add_rerun(self, node: ast.stmt, effects: Effects, step: Step) -> None:
        try:
            if effects.changes_copy:
                raise ValueError("it uses a name from `from ... import`")

            statement = as_function(node, self._script, self._analysis)
            step = self._with_call(step, _replay.run, *statement)
        except Exception as error:
            self.steps.append(step._replace(problem=str(error) or repr(error)))
            return

        needed = [
            *globals_of(statement.function).values(),
            *statement.values.values(),
            *map(sys.modules.get, statement.modules),
        ]
        trigger = self._trigger_for(effects.changes, needed)
        self.steps.append(step._replace(trigger=trigger))

    def _trigger_for(self, changes: list[Change], needed: object) -> str:
        """Returns the package whose import a step can wait for, if any.

        Such a step runs in the middle of other imports, so it must need
        nothing from outside the package.
        """
        package = changes[0].place.package
        for place, kind in changes:
            if place.package != package or kind is Kind.ANYWHERE:
                return ""
        return package if _belongs_to(needed, package) else ""

    def _with_call(self, step: Step, *call: object) -> Step:
        pickled = self._codec.pickle(call)
        for name, value in self._withheld.items():
            if pickled.contains(value):
                return step._replace(
                    problem=f"it contains the value of {name}, which looks "
                    "like a credential",
                    remedy=f'To send it, pass env=["{name}"]. If calls can do '
                    "without the change, move it under the __main__ guard.",
                )

        self.files |= pickled.files
        return step._replace(segments=tuple(pickled.segments))


def _changed_modules(changes: list[Change]) -> tuple[str, ...]:
    if any(change.kind is Kind.ANYWHERE for change in changes):
        return ("sys",)
    return tuple({change.place.module for change in changes})


def _is_cheap(value: object) -> bool:
    """Reports whether a value has a small pickle."""
    sink = Sink(MAX_CHEAP_BYTES)
    try:
        BasePickler(sink, buffer_callback=sink.offer).dump(value)
    except Exception:  # including Overflow
        return False
    return True


def _call_for(change: Change) -> tuple[Any, ...]:
    """Returns a function of _replay and its arguments. The value is last."""
    place = change.place
    value = value_at(place)

    if change.kind is Kind.FILLED:
        contents = dict(value) if isinstance(value, dict) else list(value)
        return _replay.fill, place, contents

    if change.kind is Kind.SEEDED:
        # The script may have drawn numbers since, so the seed isn't enough.
        getter, setter = state_accessors(value) or ("", "")
        state = getattr(value, getter)()
        return _replay.call, Place(place.module, (setter,)), state

    # getattr would unwrap a staticmethod.
    owner = Place(place.module, place.path[:-1])
    name = place.path[-1]
    value = getattr(value_at(owner), "__dict__", {}).get(name, value)
    return _replay.assign, owner, name, value


def _belongs_to(value: Any, package: str) -> bool:
    """Reports whether a value has only plain data and a package's objects."""
    if type(value) in PLAIN:
        return True
    if type(value) is dict:
        return _belongs_to([*value, *value.values()], package)
    if type(value) in (tuple, list, set, frozenset):
        return all(_belongs_to(item, package) for item in value)

    if isinstance(value, types.ModuleType):
        module = value.__name__
    elif isinstance(value, types.FunctionType):
        module = value.__globals__.get("__name__", "")
    else:
        module = (value if isinstance(value, type) else type(value)).__module__
    return module.partition(".")[0] in (package, "argparse", "pathlib")
