"""Plans how workers get the changes that the script made to modules.

With fork and with spawn, a call sees what the script's top level did to other
modules. There are three ways to get there without running the whole script:

1. Send the caller's value of a changed attribute or container. This is
   preferred, because it repeats no work.
2. Run the statement again, with the caller's values of the names it reads.
3. Import a module that makes such a change, or that read the old value.

Only the code above a __main__ guard is written to run twice. So any other
statement is never run again, and only its assignments count, as with fork.

_changes finds the changes, and _replay takes the steps on a worker.
"""

from __future__ import annotations

import ast
import contextlib
import copy
import functools
import importlib
import os
import sys
import types
from collections.abc import Iterator
from typing import Any

from . import _replay
from ._assignments import assignments_of, call_for, has_happened, is_sendable
from ._changes import OF_PROCESS, Analysis, Change, Effects, Kind, Reach
from ._pickling import Codec
from ._program import running_frames
from ._progress import statements_before
from ._replay import Place, Step
from ._replay_reads import READS_ALL, names_read
from ._replay_statement import as_function
from ._scopes import (
    PLAIN,
    Scope,
    executed,
    is_a,
    is_guard,
    statements,
    value_at,
)
from ._settings import LIBRARIES
from ._sink import Overflow, Sink
from ._spool import File
from ._variables import check_name, withheld_values
from ._versions import DEFINITION_TYPES, BasePickler, globals_of, is_importable

UNSHARED = *PLAIN, tuple, frozenset, types.ModuleType

# A larger value is sent only by a required step, if the code may read it.
MAX_CHEAP_BYTES = 1 << 20


class Plan:
    """The steps for an executor's processes, and the files that they need.

    It also fills codec.shared. No step contains a value of the variables in
    credentials, unless the -env values in given send it anyway. credentials is
    None if calls stay on this host.

    With a project, the steps for the code above a guard are required. Any
    other step that can't be taken causes a warning.
    """

    def __init__(
        self,
        codec: Codec,
        script: dict[str, Any],
        initializer: object,
        credentials: list[str] | None,
        given: list[str],
    ) -> None:
        self.steps: list[Step] = []
        self.files: set[File] = set()

        self._codec = codec
        self._credentials = credentials
        self._given = given
        self._initializer = initializer or object()
        self._analysis = Analysis(codec.modules.is_own, script)
        self._script = self._analysis.source("__main__")
        self._visited = {"__main__"}
        self._earlier: list[str] = []  # the user's modules, as imported so far
        self._values: list[Step] = []  # the steps that only send a value
        self._handled: set[Place] = set()  # whose value needs no further step
        self._repeated: set[Place] = set()
        self._touched: set[Place] = set()
        self._left_out: list[Place] = []

        self._add_running_code()

        # The script may also have run a function that no statement names.
        rest = self._analysis.of_script()
        self._add_assignments(rest, Step("the script", ()))
        for place in self._left_out:
            self._leave_loading_to_workers(place)

        for place in self._touched - self._repeated:
            codec.shared.copy_all(place.package)
        for place in rest.touched:
            codec.shared.watch(place)

    def _add_running_code(self) -> None:
        frames = [
            frame
            for frame in running_frames()
            if frame.f_globals is self._script.scope.variables
            or self._is_own(str(frame.f_globals.get("__name__")))
        ]
        for frame in reversed(frames):
            self._analysis.variables.update(frame.f_locals)

        self._share(self._script.scope)
        if not any(f.f_locals is self._script.scope.variables for f in frames):
            self._add_top_level(sys.maxsize)  # the main thread has finished

        for frame in reversed(frames):
            source = self._analysis.source(frame.f_globals["__name__"])
            if frame.f_locals is self._script.scope.variables:
                self._add_top_level(frame.f_lineno)
            elif frame.f_code.co_name == "<module>":
                self._add_block(source.tree.body, frame.f_lineno, source.scope)
            elif node := source.functions.get(frame.f_code.co_firstlineno):
                scope = source.scope.for_function(frame.f_code)
                scope.local_values = dict(frame.f_locals)
                self._add_block(node.body, frame.f_lineno, scope)

    def _add_top_level(self, line: int) -> None:
        body = self._script.tree.body
        scope = self._script.scope
        is_guarded = any(map(is_guard, body))
        self._learn_aliases(scope)

        for node in body:
            has_ended = (node.end_lineno or 0) < line
            if is_guard(node) or not is_guarded or not has_ended:
                self._add_block([node], line, scope)
            elif not self._codec.script:  # import_main runs it
                self._add_statement(node)

    def _add_block(self, body: list[Any], line: int, scope: Scope) -> None:
        """Adds the steps for code that workers must not run again."""
        self._learn_aliases(scope)
        for node in statements_before(body, line):
            if is_guard(node) and scope is self._script.scope:
                self._add_block(getattr(node, "body"), line, scope)
                continue

            step = Step(_label_of(node, scope), ())
            for inner in statements(node):
                scope.learn(inner)
                for module in scope.imported_by(inner):
                    self._visit(module, is_required=False)

            effects = self._analysis.of_statement(node, scope)
            self._touched |= effects.touched
            self._add_assignments(effects, step)
        self._share(scope)

    def _learn_aliases(self, scope: Scope) -> None:
        """Finds names such as settings, from `settings = config.get()`."""
        names = {
            id(value): name
            for name, value in (scope.local_values or scope.variables).items()
            if name not in scope.places and not name.startswith("__")
            if not is_a(value, *UNSHARED) and not callable(value)
        }

        for module in filter(self._is_own, self._script.imports):
            for name, value in vars(sys.modules[module]).copy().items():
                if id(value) in names and module != scope.module:
                    scope.places[names[id(value)]] = Place(module, (name,))

    def _share(self, scope: Scope) -> None:
        """Notes the objects that a scope has imported from libraries."""
        for place in scope.places.values():
            value = value_at(place)
            if self._analysis.is_own(place.module) or is_a(value, *UNSHARED):
                continue
            if not is_a(value, *DEFINITION_TYPES) or not is_importable(value):
                self._codec.shared.add(value, place)

    def _is_own(self, module: str) -> bool:
        return module != "__main__" and self._analysis.is_own(module)

    def _add_statement(self, node: ast.stmt) -> None:
        """Adds the steps for a statement above the guard."""
        scope = self._script.scope
        label = _label_of(node, scope)
        for inner in statements(node):
            for module in scope.imported_by(inner):
                self._visit(module, is_required=True)
            for module in self._imported_for_effect(inner):
                self._add_import(module, Step(label, ()))

        effects = self._analysis.of_statement(node, scope)
        self._touched |= effects.touched
        if Place("random", ("seed",)) in effects.touched:
            self._reconsider_seed(effects, label)
        if not effects.changes:
            return

        step = self._step_for(label, effects.changes, is_required=True)
        if self._calls_initializer(node):
            step = step._replace(changed=())  # so a failure is no error

        self._import_readers(effects.changes, step)
        if self._add_values(effects, step) or self._add_rerun(
            node, effects, step
        ):
            self._repeated |= effects.touched

    def _reconsider_seed(self, effects: Effects, label: str) -> None:
        """Drops a seed of the module random, unless it is used by name.

        fork reseeds that module, so programs rely on distinct numbers.
        """
        places = self._script.scope.places.values()
        if any(place.module == "random" and place.path for place in places):
            return

        seed = Change(Place("random"), Kind.SEEDED, Reach.CERTAIN)
        effects.changes = [c for c in effects.changes if c != seed]

        own = map(self._analysis.source, ["__main__", *self._earlier])
        called = {
            place.path
            for source in own
            for function in source.functions.values()
            for place in map(source.scope.exact_place, ast.walk(function))
            if place and place.module == "random" and place.path
        }
        if called and called.isdisjoint([("seed",), ("Random",)]):
            self._codec.notices.once(
                "seed",
                f"calls don't get the seed from {label}, so that each process "
                "draws its own numbers; hint: call random.seed in each call",
            )

    def _step_for(
        self, label: str, changes: list[Change], is_required: bool
    ) -> Step:
        step = Step(
            label,
            () if self._is_covered(changes) else _changed_modules(changes),
            remedy="pass import_main=True, or " + Step("", ()).remedy,
        )

        # Code that sets up logging or the process often opens files too.
        is_of_process = all(OF_PROCESS.match(c.place.module) for c in changes)
        if is_required and self._codec.modules.project and not is_of_process:
            return step._replace(is_required=True)
        return step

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

    def _visit(self, module: str, is_required: bool) -> None:
        """Adds the steps for one of the user's modules and its imports."""
        if module in self._visited:
            return

        self._visited.add(module)
        if not self._is_own(module):
            return

        source = self._analysis.source(module)
        for imported in source.imports:
            self._visit(imported, is_required)
        self._earlier.append(module)
        self._share(source.scope)

        effects = self._analysis.of_module(module)
        changes = [c for c in effects.changes if c.place.module != module]
        if not changes:
            return

        step = self._step_for(f"the import of {module}", changes, is_required)
        step = step._replace(made_by=module)

        self._import_readers(changes, step)
        if not effects.uses_files:
            self._add_import(module, step)
        elif not self._add_values(Effects(changes), step):
            self.steps.append(step._replace(problem="it also uses files"))
            self._touched |= effects.touched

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

        if not self._codec.modules.project:  # it may take seconds
            return False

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

    def _add_values(self, effects: Effects, step: Step) -> bool:
        """Sends the changed values if that is possible for all of them."""
        if not all(is_sendable(c, self._analysis) for c in effects.changes):
            return False

        changes = [
            change
            for change in dict.fromkeys(effects.changes)
            if has_happened(change, self._analysis)
        ]
        if not step.is_required:
            self._add_optional_values(changes, effects.lazy, step)
            return True

        try:
            steps = [
                self._sending(c, self._omission(c) or call_for(c), step)
                for c in changes
            ]
        except Exception:
            return False

        self.steps += steps
        self._values += steps
        self._handled.update(change.place for change in changes)
        return True

    def _add_assignments(self, effects: Effects, step: Step) -> None:
        changes = [
            assignment
            for change in dict.fromkeys(effects.changes)
            for assignment in assignments_of(change, self._analysis)
            if assignment.place not in self._handled
            if has_happened(assignment, self._analysis)
        ]
        self._import_readers(changes, step)
        self._add_optional_values(changes, effects.lazy, step)

    def _add_optional_values(
        self, changes: list[Change], lazy: set[Place], step: Step
    ) -> None:
        """Sends each value that is small, and warns about the others."""
        # Workers create their own connection, token or generator.
        self._handled |= lazy

        for change in changes:
            if change.place in lazy:
                continue

            is_covered = self._is_covered([change])
            changed = () if is_covered else (change.place.module,)
            ready = Step(step.label, changed, subject=str(change.place))
            ready = ready._replace(made_by=step.made_by)

            try:
                call = call_for(change)
                if self._credentials is not None:
                    check_name(str(change.place), call[-1])
                _check_cheap(call[-1])
                ready = self._sending(change, call, ready)
            except Overflow:
                ready = ready._replace(problem="the value exceeds 1 MiB")
            except Exception as error:
                ready = ready._replace(problem=str(error) or repr(error))

            self.steps.append(ready)
            self._values.append(ready)
            self._handled.add(change.place)
            if ready.problem:
                self._left_out.append(change.place)
            else:
                self._repeated.add(change.place)

    def _leave_loading_to_workers(self, place: Place) -> None:
        """Leaves out the flags which say that a missing value is loaded."""
        owner = Place(place.module, place.path[:-1])
        flags = {f"{owner}.{n}" for n in self._analysis.names_guarding(place)}

        for number, step in enumerate(self.steps):
            if step.subject in flags and not step.problem:
                problem = f"it may mean that {place} is loaded"
                self.steps[number] = step._replace(problem=problem)

    def _sending(
        self, change: Change, call: tuple[Any, ...], step: Step
    ) -> Step:
        trigger = self._trigger_for([change], call[-1])
        return self._with_call(step, *call)._replace(trigger=trigger)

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

        with contextlib.suppress(Exception):
            _check_cheap(variables.get(name))
            return None
        if self._names_read & {name, *READS_ALL}:
            return None

        step = self._step_for("the script", [change], is_required=True)
        return _replay.omit, step._replace(changed=(module,)), module, name

    @functools.cached_property
    def _names_read(self) -> set[str]:
        own = filter(self._is_own, list(sys.modules))
        trees = [self._analysis.source(module).tree for module in own]
        return names_read(self._script.tree, trees)

    def _add_rerun(self, node: ast.stmt, effects: Effects, step: Step) -> bool:
        try:
            if effects.changes_copy:
                raise ValueError("it uses a name from `from ... import`")

            statement = as_function(node, self._script, self._analysis)
            step = self._with_call(step, _replay.run, *statement)
        except Exception as error:
            self.steps.append(step._replace(problem=str(error) or repr(error)))
            return False

        needed = [
            *globals_of(statement.function).values(),
            *statement.values.values(),
            *map(sys.modules.get, statement.modules),
        ]
        trigger = self._trigger_for(effects.changes, needed)
        self.steps.append(step._replace(trigger=trigger))
        return not step.problem

    def _trigger_for(self, changes: list[Change], needed: object) -> str:
        """Returns the package whose import a step can wait for, if any.

        Such a step runs in the middle of other imports, so it must need
        nothing from outside the package.
        """
        package = changes[0].place.package
        for place, kind, _ in changes:
            if place.package != package or kind is Kind.ANYWHERE:
                return ""
        return package if _belongs_to(needed, package) else ""

    def _with_call(self, step: Step, *call: object) -> Step:
        pickled = self._codec.pickle_setting(call)
        names = self._credentials or []
        withheld = withheld_values(names, self._given, not step.is_required)
        for name, value in withheld.items():
            if pickled.contains(value):
                return step._replace(
                    problem=f"it contains the value of {name}, which looks "
                    "like a credential",
                    remedy=f'to send it, pass env=["{name}"]'
                    + ", or else move the change under the __main__ guard"
                    * step.is_required,
                )

        self.files |= pickled.files
        return step._replace(segments=tuple(pickled.segments))


def _changed_modules(changes: list[Change]) -> tuple[str, ...]:
    if any(change.kind is Kind.ANYWHERE for change in changes):
        return ("sys",)
    return tuple({change.place.module for change in changes})


def _label_of(node: ast.stmt, scope: Scope) -> str:
    file = os.path.basename(scope.variables["__file__"])
    return f"line {node.lineno} of {file}"


def _check_cheap(value: object) -> None:
    """Raises Overflow or another exception unless value has a small pickle."""
    sink = Sink(MAX_CHEAP_BYTES)
    BasePickler(sink, buffer_callback=sink.offer).dump(value)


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
