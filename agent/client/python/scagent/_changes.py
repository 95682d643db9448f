"""Finds out how a statement has changed imported modules.

It reads the source, because the script may have run the statement before it
imported this package. It follows calls into the user's own functions. A call
into a library counts as a change if its result is unused, and either its name
or the first level of its source says so.
"""

from __future__ import annotations

import ast
import contextlib
import dataclasses
import enum
import functools
import inspect
import linecache
import logging
import re
import sys
import types
import warnings
from collections.abc import Iterable
from pathlib import Path
from typing import Any, Callable, NamedTuple

from ._progress import name_of, skipped_by
from ._replay import Place
from ._scopes import (
    DEFINITIONS,
    FUNCTIONS,
    Scope,
    executed,
    is_a,
    is_guard,
    statements,
    value_at,
)

MAX_DEPTH = 4
CONTAINERS = dict, list, set
BRANCHES = ast.If, ast.Try, ast.For, ast.While

# These are sent in another way, such as by _settings, or belong to the
# caller's process and its pools. No change to them is replayed.
EXEMPT = re.compile(
    r"(logging\.(root|getLogger|disable|basicConfig|config|lastResort)"
    r"|sys\.(_*std(in|out|err)_*|path|argv|\w+hook|[gs]etrecursionlimit)"
    r"|os\.environb?|tempfile\.tempdir|warnings\.filters"
    r"|decimal\.[gs]etcontext|numpy\.(seterr|set_printoptions)"
    r"|pandas\.(options|(re)?set_option)|sklearn\.set_config"
    r"|(pylab|matplotlib(\.pyplot)?)\.rcParams"
    r"|multiprocessing|concurrent|scagent|torch\.multiprocessing)(\.|$)"
)

# Calls of these change such a setting, or the caller's process, terminal or
# devices. An assignment to one of their attributes counts like any other.
OF_PROCESS = re.compile(
    r"(logging(?!\.(setLoggerClass|setLogRecordFactory|getLoggerClass))"
    r"|warnings|os|subprocess|threading|asyncio|signal|atexit|resource|gc"
    r"|faulthandler|tracemalloc|pdb|dotenv|setproctitle|sys\.set(trace|prof.*)"
    r"|colorama|coloredlogs|rich|loguru|structlog|torch\.cuda|pylab"
    r"|matplotlib(?!\.(colormaps|cm|font_manager|scale|projections|units)))"
    r"(\.|$)"
)

# logging.addLevelName fills these, which are sent as values.
LEVEL_TABLES = "_levelToName", "_nameToLevel"

MUTATOR = re.compile(
    r"append(left)?|extend|insert|update|add|remove|pop(item)?|clear"
    r"|setdefault|discard|sort|reverse|fill_?"
)

# A library's function with such a name changes the library itself.
SETTER = re.compile(
    r"(re)?set(?!tle).*|(.*_)?seed(_.*)?|use(_.*)?|(en|dis)able.*|add_.*|init"
    r"|config(ure)?(_.*)?|.*_limit"
)

# A library's function with such a name may also change other libraries.
INSTALLER = re.compile(r"(.*_)?(un)?(register|install|(monkey)?patch).*|apply")

FILE_ACCESS = re.compile(
    r"(im|f)?(open|load|read|save|write|dump)(txt|z|fig|lines|_(?!dotenv).*)?"
    r"|download.*|from_pretrained|to_(csv|parquet|hdf|netcdf|zarr)|connect"
    r"|urlopen|mkdir|makedirs|rmtree|unlink|touch|system|Popen|check_output"
)


class Kind(enum.Enum):
    ASSIGNED = enum.auto()  # an attribute got a new value
    FILLED = enum.auto()  # the contents of a dict, list or set changed
    SEEDED = enum.auto()  # a module's random generator was seeded
    MODIFIED = enum.auto()  # an item or an unknown attribute was assigned
    INSIDE = enum.auto()  # anything else within the place's package
    ANYWHERE = enum.auto()  # other packages may have changed too


class Reach(enum.Enum):
    """Whether the caller has run a piece of code."""

    CERTAIN = enum.auto()
    LIKELY = enum.auto()  # it is in a branch or a loop
    DOUBTFUL = enum.auto()  # nothing that has run is known to lead there


class Change(NamedTuple):
    place: Place
    kind: Kind
    reach: Reach


@dataclasses.dataclass
class Effects:
    """What a piece of code does.

    Attributes:
        touched: the places that it assigns, or calls only for an effect,
            even if no change was found there.
        lazy: the places that a function fills on its first use, or in which
            it notes that it has done so.
        uses_files: it calls a function whose name suggests I/O.
        changes_copy: one of the script's functions changes an object from
            `from module import name`, of which workers give it a copy.
    """

    changes: list[Change] = dataclasses.field(default_factory=list)
    touched: set[Place] = dataclasses.field(default_factory=set)
    lazy: set[Place] = dataclasses.field(default_factory=set)
    uses_files: bool = False
    changes_copy: bool = False

    def add(self, other: Effects, reach: Reach) -> None:
        for change in other.changes:
            is_doubtful = reach is Reach.DOUBTFUL
            self.changes.append(
                change._replace(reach=reach) if is_doubtful else change
            )

        self.touched |= other.touched
        self.lazy |= other.lazy
        self.uses_files |= other.uses_files
        self.changes_copy |= other.changes_copy


@functools.lru_cache(maxsize=256)  # a script may create many executors
def parse(source: bytes | str, file: str = "") -> ast.Module:
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")  # the user has already seen them
        return ast.parse(source, file)


def state_accessors(generator: object) -> tuple[str, str] | None:
    """Returns the names of the functions that get and set a random state."""
    for noun in "_state", "_rng_state", "state":
        if hasattr(generator, f"get{noun}"):
            return f"get{noun}", f"set{noun}"
    return None


class Source:
    """The script or one of the user's modules."""

    def __init__(self, variables: dict[str, Any]) -> None:
        self.file = str(variables.get("__file__"))
        self.tree = ast.Module(body=[], type_ignores=[])
        with contextlib.suppress(OSError, SyntaxError, ValueError):
            self.tree = parse(Path(self.file).read_bytes(), self.file)

        self.scope = Scope(variables)
        self.imports: list[str] = []

        for node in statements(self.tree):
            self.scope.learn(node)
            self.imports += self.scope.imported_by(node)

    @functools.cached_property
    def functions(self) -> dict[int, Any]:
        """The definitions of all functions, by their first line."""
        return {
            [*node.decorator_list, node][0].lineno: node
            for node in ast.walk(self.tree)
            if isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef))
        }

    @functools.cached_property
    def bindings(self) -> dict[str, ast.expr | None]:
        """The module's globals, each with its expression if it has one only.

        A global that is assigned twice, or in a branch, has None.
        """
        values = {
            target: node.value
            for node in self.tree.body
            if isinstance(node, (ast.Assign, ast.AnnAssign))
            for target in ast.iter_child_nodes(node)
        }

        found: dict[str, ast.expr | None] = {}
        for node in executed(self.tree):
            if isinstance(node, DEFINITIONS):
                found[node.name] = None
            elif isinstance(node, ast.Name) and type(node.ctx) is ast.Store:
                found[node.id] = None if node.id in found else values.get(node)
        return found

    @functools.cached_property
    def places_read(self) -> set[Place]:
        """The objects whose values the module uses while it is imported."""
        return {
            place
            for node in executed(self.tree)
            if isinstance(getattr(node, "ctx", None), ast.Load)
            if (place := self.scope.exact_place(node))
        }


class Analysis:
    """Finds the effects of statements. It reads each function only once.

    Attributes:
        variables: the script's globals, and its running functions' locals.
    """

    def __init__(
        self, is_own: Callable[[str], bool], script: dict[str, Any]
    ) -> None:
        self.variables = dict(script)
        self._is_own = is_own
        self._sources = {"__main__": Source(script)}
        self._followed: dict[object, Effects] = {}

    def is_own(self, module: str) -> bool:
        return module == "__main__" or self._is_own(module)

    def has_option(self, name: str, value: object) -> bool:
        """Reports whether parsed arguments or a dict has this very value."""
        for holder in self.variables.values():
            if type(holder).__name__ in ("Namespace", "Values"):
                holder = vars(holder)
            if type(holder) is dict and holder.get(name, holder) is value:
                return True
        return False

    def source(self, module: str) -> Source:
        if module not in self._sources:
            self._sources[module] = Source(vars(sys.modules[module]))
        return self._sources[module]

    def of_module(self, module: str) -> Effects:
        if module not in self._followed:
            source = self.source(module)
            effects = self.of_statement(source.tree, source.scope)
            self._followed[module] = effects
        return self._followed[module]

    def of_statement(self, node: ast.AST, scope: Scope) -> Effects:
        reader = _Reader(self, scope, depth=0)
        reader.read(node, Reach.CERTAIN)
        return reader.effects

    def of_script(self) -> Effects:
        """Returns the effects of all of the script's code, as doubtful."""
        script = self.source("__main__")
        reader = _Reader(self, script.scope.for_function(None), depth=1)
        for node in script.tree.body:
            for inner in getattr(node, "body") if is_guard(node) else [node]:
                reader.read(inner, Reach.DOUBTFUL)
        return reader.effects

    def names_guarding(self, place: Place) -> set[str]:
        """Returns the names whose test decides whether a place is filled."""
        names = set()
        for module in filter(self.is_own, [place.module, "__main__"]):
            source = self.source(module)
            for function in source.functions.values():
                scope = source.scope.for_function(None)
                if place not in _touched_by(function, self, scope):
                    continue

                for node in ast.walk(function):
                    if isinstance(node, ast.If) and (
                        isinstance(node.body[0], ast.Return)
                        or place in _touched_by(node, self, scope)
                    ):
                        names |= set(map(name_of, ast.walk(node.test)))
        return names

    def of_function(
        self, function: Any, bound: dict[str, Place], is_used: bool, depth: int
    ) -> Effects:
        """Returns the effects of a call, given the places of its arguments."""
        key = function.__code__, tuple(bound.items()), is_used
        if key not in self._followed and depth <= MAX_DEPTH:
            self._followed[key] = Effects()  # for recursive calls
            self._followed[key] = self._follow(function, bound, is_used, depth)
        return self._followed.get(key, Effects())

    def _follow(
        self, function: Any, bound: dict[str, Place], is_used: bool, depth: int
    ) -> Effects:
        code = function.__code__
        scope = Scope(function.__globals__)
        node: Any = None
        if self.is_own(scope.module):
            source = self.source(scope.module)
            scope = source.scope
            node = source.functions.get(code.co_firstlineno)

        node = node or _definition_of(code)
        if not node:
            return Effects()

        reader = _Reader(self, scope.for_function(code), depth)
        reader.scope.places.update(bound)
        for statement in node.body:
            reader.read(statement, Reach.CERTAIN)

        effects = reader.effects
        if not effects.changes:
            return effects

        tested = _tested_names(node)
        checked = {p for p, _, _ in effects.changes if {*p.path[-1:]} & tested}
        if any(isinstance(inner, ast.Call) for inner in ast.walk(node)):
            given = _assigned_from_parameters(node)
            effects.lazy |= {p for p in checked if p.path[-1] not in given}

        # A getter that fills a cache does so on workers too.
        if is_used:
            kept = (c for c in effects.changes if c.place not in checked)
            effects.changes = list(kept)
        return effects


class _Reader:
    """Collects the effects of the statements in one scope."""

    def __init__(self, analysis: Analysis, scope: Scope, depth: int) -> None:
        self.scope = scope
        self.effects = Effects()
        self._analysis = analysis
        self._depth = depth
        self._is_in_library = not analysis.is_own(scope.module)
        self._reach = Reach.CERTAIN  # for the node being read

    def read(self, top: ast.AST, reach: Reach) -> None:
        pending = [(top, reach)]
        while pending:
            node, reach = pending.pop()
            if isinstance(node, ast.Constant) or is_guard(node):
                continue

            self._reach = reach
            children = list(self._read_node(node))

            is_branch = isinstance(node, (*BRANCHES, *FUNCTIONS))
            if is_branch and reach is Reach.CERTAIN:
                reach = Reach.LIKELY

            skipped = []
            if isinstance(node, ast.If) and not self._is_in_library:
                skipped = skipped_by(node, self._analysis.variables)

            for child in reversed(children):
                own_reach = Reach.DOUBTFUL if child in skipped else reach
                pending.append((child, own_reach))

    def _read_node(self, node: ast.AST) -> Iterable[ast.AST]:
        """Notes a node's own effects, and returns the children to read."""
        if self._depth:
            self.scope.learn(node)

        if isinstance(node, ast.Global):
            self.scope.declared.update(node.names)
        elif isinstance(node, ast.Expr) and isinstance(node.value, ast.Call):
            self._call(node.value, is_used=False)
            return ast.iter_child_nodes(node.value)
        elif isinstance(node, ast.Call):
            self._call(node, is_used=True)
        elif isinstance(getattr(node, "ctx", None), (ast.Store, ast.Del)):
            self._store(node)
        elif isinstance(node, (*FUNCTIONS, ast.ClassDef)):
            self._definition(node)

        # Inside a function, a nested one is usually called or returned.
        is_unused = isinstance(node, FUNCTIONS) and not self._depth
        if is_unused or isinstance(node, ast.Name):
            return ()
        return ast.iter_child_nodes(node)

    def _note(self, place: Place | None, kind: Kind) -> None:
        if not place or EXEMPT.match(str(place)):
            return

        self.effects.touched.add(place)
        is_call = kind in (Kind.INSIDE, Kind.ANYWHERE)
        if not (is_call and OF_PROCESS.match(str(place))):
            self.effects.changes.append(Change(place, kind, self._reach))

    def _store(self, node: Any) -> None:
        if isinstance(node, ast.Name) and node.id in self.scope.declared:
            self._note(self.scope.global_place(node.id), Kind.ASSIGNED)
        elif isinstance(node, ast.Subscript):
            self._mutate(node.value)
        elif isinstance(node, ast.Attribute):
            is_assigned = isinstance(node.ctx, ast.Store)
            self._assign(node.value, is_assigned and node.attr)

    def _assign(self, owner: ast.AST, name: object) -> None:
        """Notes a changed attribute. name is no string if it is unknown."""
        place = self.scope.exact_place(owner)
        if not place or not isinstance(name, str):
            self._mutate(owner)
            return

        self._note(Place(place.module, (*place.path, name)), Kind.ASSIGNED)
        self._check_copy(owner)

    def _mutate(self, node: ast.AST) -> None:
        place, _ = self.scope.place(node)
        if not place:
            return

        value = value_at(place)
        kind = Kind.MODIFIED
        if is_a(value, *CONTAINERS) and self._analysis.is_own(place.module):
            kind = Kind.FILLED
        elif inspect.isroutine(value):  # the change is to its result
            kind = Kind.INSIDE

        self._note(place, kind)
        self._check_copy(node)

    def _check_copy(self, node: Any) -> None:
        if not self._depth or self.scope.module != "__main__":
            return

        while isinstance(node, (ast.Attribute, ast.Subscript)):
            node = node.value

        is_named = is_a(self.scope.value(node), types.ModuleType, type)
        if isinstance(node, ast.Name) and not is_named:
            self.effects.changes_copy |= node.id not in self.scope.local_names

    def _definition(self, node: Any) -> None:
        for decorator in getattr(node, "decorator_list", ()):
            callee = getattr(decorator, "func", decorator)
            function = _function_of(self.scope.value(callee))
            if self._is_own(function):
                self._follow(function, callee, [], is_used=False)
            elif "register" in name_of(callee):
                self._note(self.scope.place(callee)[0], Kind.ANYWHERE)

        if isinstance(node, ast.ClassDef):
            self._subclass(node)

    def _subclass(self, node: ast.ClassDef) -> None:
        """Notes a class that its base or its metaclass registers."""
        cls: Any = self.scope.variables.get(node.name)
        if not is_a(cls, type):
            return

        hooks = [(b, vars(b).get("__init_subclass__")) for b in cls.__mro__]
        for name in "__new__", "__init__":
            hooks.append((type(cls), getattr(type(cls), name)))

        for owner, hook in hooks:
            function = _function_of(hook)
            if not self._is_own(function) or owner.__module__ == "__main__":
                continue

            # The hook reaches its base's attributes through the new class.
            place = Place(owner.__module__, (owner.__name__,))
            bound = dict.fromkeys(function.__code__.co_varnames[:1], place)
            found = self._analysis.of_function(function, bound, False, 1)
            for change in found.changes:
                is_of_class = change.place.path[:-1] == place.path
                if change.kind is not Kind.ASSIGNED or not is_of_class:
                    self.effects.changes.append(change)

    def _call(self, node: ast.Call, is_used: bool) -> None:
        callee = self.scope.value(node.func)
        function = _function_of(callee)
        name = name_of(node.func)

        if self._is_own(function) and not self._is_in_library:
            self._follow(function, node.func, node.args, is_used)
        elif (callee is setattr or callee is delattr) and len(node.args) > 1:
            is_known = isinstance(node.args[1], ast.Constant)
            attribute = is_known and getattr(node.args[1], "value")
            self._assign(node.args[0], node.args[2:] and attribute)
        elif callee is logging.addLevelName:
            for table in LEVEL_TABLES:
                self._note(Place("logging", (table,)), Kind.FILLED)
        elif self._is_mutation(node.func, is_used):
            self._mutate(getattr(node.func, "value"))
        else:
            self.effects.uses_files |= bool(FILE_ACCESS.fullmatch(name))
            if not is_used and not self._is_in_library:
                self._library_call(node.func)

    def _is_mutation(self, callee: ast.AST, is_used: bool) -> bool:
        if not isinstance(callee, ast.Attribute):
            return False
        if not MUTATOR.fullmatch(callee.attr):
            return False

        owner = self.scope.value(callee.value)
        if is_a(owner, *CONTAINERS):
            return True
        return not is_used and not is_a(owner, types.ModuleType)

    def _library_call(self, callee: ast.AST) -> None:
        place, is_exact = self.scope.place(callee)
        name = name_of(callee)
        function = _function_of(self.scope.value(callee))

        # The callee may be a method of a logger that a module created.
        home = getattr(function, "__module__", None) or ""
        if not place or EXEMPT.match(home) or EXEMPT.match(str(place)):
            return

        self.effects.touched.add(place)
        if OF_PROCESS.match(home) and place.package != "logging":
            return

        is_certain = self._reach is Reach.CERTAIN
        is_seed = is_exact and is_certain and name.endswith("seed")
        if is_seed and state_accessors(sys.modules.get(place.module)):
            self._note(Place(place.module), Kind.SEEDED)
        elif INSTALLER.fullmatch(name):
            self._note(place, Kind.ANYWHERE)
        elif SETTER.fullmatch(name):
            self._note(place, Kind.INSIDE)
        elif function:
            self._library_source(function, place)

    def _library_source(self, function: Any, place: Place) -> None:
        found = self._analysis.of_function(function, {}, True, 1)
        for change in found.changes:
            # A function such as urlretrieve only keeps a list of its files.
            if found.uses_files and is_a(value_at(change.place), *CONTAINERS):
                continue

            is_inside = change.place.package == place.package
            self._note(place, Kind.INSIDE if is_inside else Kind.ANYWHERE)

    def _is_own(self, function: types.FunctionType | None) -> bool:
        if not function:
            return False
        return self._analysis.is_own(function.__globals__.get("__name__", ""))

    def _follow(
        self, function: Any, callee: ast.AST, args: list[Any], is_used: bool
    ) -> None:
        value = self.scope.value(callee)
        places = [self.scope.exact_place(arg) for arg in args]
        if is_a(value, type):
            places.insert(0, None)
        elif is_a(value, types.MethodType):
            owner = getattr(callee, "value", None)
            places.insert(0, owner and self.scope.exact_place(owner))

        code = function.__code__
        names = code.co_varnames[:code.co_argcount]
        bound = {name: place for name, place in zip(names, places) if place}

        depth = self._depth + 1
        found = self._analysis.of_function(function, bound, is_used, depth)
        self.effects.add(found, self._reach)


def _touched_by(node: ast.AST, analysis: Analysis, scope: Scope) -> set[Place]:
    reader = _Reader(analysis, scope, depth=1)
    reader.read(node, Reach.DOUBTFUL)
    return reader.effects.touched


def _function_of(callee: Any) -> Any:
    """Returns the Python function that calling callee runs, or None."""
    if is_a(callee, type):
        callee = getattr(callee, "__init__")

    with contextlib.suppress(Exception):
        function = inspect.unwrap(getattr(callee, "__func__", callee))
        if isinstance(function, types.FunctionType):
            return function
    return None


def _definition_of(code: types.CodeType) -> ast.AST | None:
    """Parses one function, which is faster than parsing its whole file."""
    with contextlib.suppress(Exception):  # there may be no source
        lines = linecache.getlines(code.co_filename)[code.co_firstlineno - 1:]
        text = "".join(inspect.getblock(lines))
        tree = parse("if True:\n" + text if text[0].isspace() else text)
        nodes = ast.walk(tree)
        return next(n for n in nodes if isinstance(n, ast.FunctionDef))
    return None


def _tested_names(function: ast.AST) -> set[str]:
    tests = (n.test for n in ast.walk(function) if isinstance(n, ast.If))
    return {name_of(node) for test in tests for node in ast.walk(test)}


def _assigned_from_parameters(function: Any) -> set[str]:
    parameters = {n.arg for n in ast.walk(function) if isinstance(n, ast.arg)}
    return {
        name_of(node.targets[0])
        for node in ast.walk(function)
        if isinstance(node, ast.Assign) and name_of(node.value) in parameters
    }
