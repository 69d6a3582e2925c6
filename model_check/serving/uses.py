"""What a service does with the objects that outlast an operation: read, write or iterate.

A node stores only the state. Anything else that ``apply`` changes and reads is *hidden state*,
which a restart resets. The scan of purity finds the objects that code may reach. :class:`Uses`
starts at each name of such an object, and climbs the syntax tree to see what becomes of it::

    seen = self.seen        # reads the variable self.seen; the alias is followed
    seen.add(name)          # writes the set
    if name in seen: ...    # reads the set, so it is hidden state
    queue = (self.queue,)   # the list *escapes*: nobody knows what happens to it

An object is followed through attributes, subscripts, and local variables and parameters that are
assigned only once. One that escapes counts as read, and a node watches it during each operation.
"""

import ast
import builtins
from collections import defaultdict
from collections.abc import Hashable, Iterable, Mapping
from contextlib import suppress
from functools import cached_property, partial
from inspect import getattr_static, unwrap
from io import IOBase
from queue import Queue, SimpleQueue
from types import (
    BuiltinMethodType,
    FunctionType,
    MemberDescriptorType,
    MethodType,
    ModuleType,
    NoneType,
    SimpleNamespace,
)
from typing import Any

from paxiom.model_check.semantics.purity.dependencies import (
    CONSTRUCTORS,
    CONTAINERS,
    UNKNOWN,
    Dependencies,
    contents,
    variables_of,
)
from paxiom.model_check.semantics.purity.set_order import MEMOIZED, SCALARS
from paxiom.model_check.semantics.purity.user_code import (
    constant_prefix,
    definition,
    is_user_defined,
)
from paxiom.model_check.semantics.values import field_names
from paxiom.model_check.serving.bodies import (
    MUTATORS,
    Body,
    Place,
    is_changed,
    parameter_for,
    parameters_of,
    place_of,
)
from paxiom.model_check.serving.objects import (
    AnyInstance,
    AnyResult,
    Variable,
    class_of,
    defaults,
    is_frozen,
    is_mutable,
    parts_within,
    static_attribute,
    variables_behind,
)

# Reading from a queue or from a file changes it.
STREAMS = Queue, SimpleQueue, IOBase
CONSUMERS = {"get", "get_nowait", "read", "readline", "readlines"}
# The functions that change their first argument, by the prefixes of their qualified names.
MUTATING_FUNCTIONS = "_heapq.heap", "_bisect.insort", "builtins.next"
# These built-in functions neither see the order of a mapping nor pass on its parts.
INSPECTING = len, bool, isinstance, callable, type
UNORDERED = sorted, set, frozenset
BOUND_METHODS = MethodType, BuiltinMethodType
LOOKUPS = "get", "setdefault"

CONTENT = "[]"


class Uses:
    """The uses of lasting objects by ``methods``, and by all functions of a ``scan``.

    Attributes:
        ordered: The id() of each mapping whose order may matter.
        escaped: Each mutable object that may change unnoticed, with the place where it escapes.
    """

    def __init__(self, scan: Dependencies, service: Any, methods: Iterable[Any]) -> None:
        self.ordered: set[int] = set()
        self.escaped: dict[int, tuple[Any, Place]] = {}
        self._scan = scan
        self._attributes = scan.attributes_read
        self._written: dict[Variable, Place] = {}
        self._read: set[Variable] = set()
        self._grown: dict[Variable, Place] = {}  # the defaultdicts, to which a lookup writes
        self._defaults: dict[Variable, object] = {}  # for each of those, a value that it may add
        self._looked_up: set[Variable] = set()
        self._bodies: dict[FunctionType, Body | None] = {}
        self._visited: dict[tuple[object, int], object] = {}  # holds the values, so ids stay valid
        self._computed: dict[Variable, object] = {}
        bodies = list(filter(None, map(self._body, scan.functions)))
        self._assigned = {
            node.attr
            for body in bodies
            for node in body.nodes
            if isinstance(node, ast.Attribute) and isinstance(node.ctx, ast.Store)
        }
        for method in methods:
            self._bind_self(method)
        for body in bodies:
            self._visit_names(body)
        for cls in sorted(scan.classes - {type(service)}, key=repr):
            self._visit_class(cls, bodies)
        self._watch_the_rest(service.initial)

    def hidden_state(self) -> Place | None:
        """Return a place that writes to a variable which is also read."""
        read = self._read | self._looked_up
        written = [place for variable, place in self._written.items() if variable in read]
        grown = [
            place
            for variable, place in self._grown.items()
            # A node cannot watch a value that does not exist yet.
            if variable in self._read or id(self._defaults[variable]) in self.escaped
        ]
        return next(iter(written + grown), None)

    # Where objects come from.

    def _body(self, function: FunctionType) -> Body | None:
        if function not in self._bodies:
            tree = definition(function.__code__) if is_user_defined(function) else None
            self._bodies[function] = Body(function, tree) if tree else None
        return self._bodies[function]

    def _visit_names(self, body: Body) -> None:
        """Follow the globals, the variables of closures, and the defaults."""
        function = body.function
        cells = dict(zip(function.__code__.co_freevars, function.__closure__ or (), strict=True))
        parameters = {*function.__code__.co_varnames, *function.__code__.co_cellvars}
        for node in body.names:
            value = self._scan.value_of(function, node.id)
            if body.bindings[node.id]:
                if node.id in parameters:  # it may have a default
                    self._use_local(body, node, value)
                continue
            variable = id(cells.get(node.id, function.__globals__)), node.id
            if not isinstance(node.ctx, ast.Load):
                self._written.setdefault(variable, (function, node.id))
                continue
            if body.is_read(node):
                self._read.add(variable)
            self._use(body, node, value)

    def _visit_class(self, cls: type, bodies: list[Body]) -> None:
        """Follow the variables of a class through its instances, which operations may create."""
        members = [member for base in cls.__mro__ for member in vars(base).values()]
        instance = AnyInstance(cls)
        self._bind_self(MethodType(cls.__new__, cls))
        for member in members:
            function = getattr(member, "fget", None) or getattr(member, "__func__", member)
            if not isinstance(member, staticmethod) and self._body_of(function) in bodies:
                receiver = cls if isinstance(member, classmethod) else instance
                self._bind_self(MethodType(function, receiver))
        for body in bodies:  # in ``operation.seen``, the class of the operation is not known
            for node in body.nodes:
                match node:
                    case ast.Attribute(ast.Name(owner), name, ast.Load()) if body.bindings[owner]:
                        is_unknown = owner != "self" and name in vars(cls)
                        if is_unknown and not callable(getattr(cls, name, None)):
                            self._use_attribute(body, node, instance, name)
                    case _:
                        pass

    def _watch_the_rest(self, initial: object) -> None:
        """Let each container escape that the scan has reached in some other way.

        The scan also reaches the initial state, of which a node has a copy, and the default of
        each field, which only some calls use.
        """
        followed = {identity for _, identity in self._visited}
        followed.update(map(id, parts_within(initial)))
        followed.update(id(value) for cls in self._scan.classes for value in defaults(cls))
        for name, value in self._scan.named:
            is_container = isinstance(value, (Mapping, *CONTAINERS))
            if is_container and id(value) not in followed and "__" not in name:
                self._escape(value, (self._scan.functions[0], name))

    def _bind_self(self, method: Any) -> None:
        if isinstance(method, MethodType) and (body := self._body_of(method)):
            for parameter in parameters_of(body.tree)[:1]:
                self._bind(body, parameter, method.__self__)

    def _body_of(self, callee: Any) -> Body | None:
        function = getattr(callee, "__func__", callee) if isinstance(callee, MethodType) else callee
        if hasattr(function, "registry"):  # singledispatch may call any of its functions
            return None
        function = unwrap(function) if isinstance(function, (FunctionType, MEMOIZED)) else None
        return self._body(function) if isinstance(function, FunctionType) else None

    def _bind(self, body: Body, name: str, value: Any) -> None:
        """Follow a value that a local variable may have."""
        if not self._is_new((body, name), value):
            return
        body.values[name].append(value)
        is_self = [name] == parameters_of(body.tree)[:1]
        for node in body.names:
            if node.id == name:
                self._use_local(body, node, value)
            elif node.id == "super" and is_self and (call := body.call_of(node)):
                owner = value.cls if isinstance(value, AnyInstance) else value
                cls = self._scan.value_of(body.function, "__class__")
                with suppress(TypeError):  # the first parameter is something else
                    self._use(body, call, super(cls, owner))

    def _use_local(self, body: Body, node: ast.Name, value: Any) -> None:
        if not isinstance(node.ctx, ast.Load):
            if isinstance(body.parents[node], ast.AugAssign) and is_mutable(value):
                self._escape(value, place_of(body, node))
        elif body.bindings[node.id] == 1:
            self._use(body, node, value)
        elif body.is_read(node):  # as after ``rates = dict(rates)``, it may be another object
            self._escape(value, place_of(body, node))

    def _is_new(self, context: object, value: object) -> bool:
        if type(value) in SCALARS or value is UNKNOWN or (context, id(value)) in self._visited:
            return False
        self._visited[context, id(value)] = value
        return True

    # What becomes of them.

    def _use(self, body: Body, node: ast.expr, value: Any) -> None:
        """Follow a value that the expression ``node`` may have."""
        if not self._is_new(node, value):
            return
        parent = body.parents[node]
        match parent:
            case ast.Attribute(_, name):
                self._use_attribute(body, parent, value, name)
            case ast.Subscript(owner, key) if owner is node:
                self._look_up(body, node, parent, value, key)
            case ast.Call(function) if function is node:
                self._call(body, parent, value)
            case ast.Call() | ast.keyword():
                self._pass(body, node, value)
            case ast.Assign([ast.Name(name)]) | ast.AnnAssign(ast.Name(name)) if (
                name not in body.declared
            ):
                self._bind(body, name, value)
            case ast.IfExp(test) if test is not node:
                self._use(body, parent, value)
            case ast.Expr() | ast.MatchClass() | ast.MatchValue() | ast.ExceptHandler():
                pass
            case _:
                if body.is_read(node):
                    self._read_whole(body, node, value)

    def _read_whole(self, body: Body, node: ast.expr, value: Any) -> None:
        """Follow a value anywhere but in an attribute, a lookup, a call or an alias."""
        parent = body.parents[node]
        match parent:
            case ast.For(target) | ast.comprehension(target) if parent.iter is node:
                self._iterate(body, node, value, target)
            case ast.Starred() | ast.FormattedValue() | ast.BinOp():
                self._iterate(body, node, value)
            case ast.Dict(keys, values) if (None, node) in zip(keys, values, strict=True):
                self._iterate(body, node, value)
            case (
                ast.Compare() | ast.UnaryOp() | ast.If() | ast.IfExp() | ast.While() | ast.Assert()
            ):
                self._inspect(value)
            case _:
                self._escape(value, place_of(body, node))

    def _use_attribute(self, body: Body, node: ast.expr, owner: Any, name: str) -> None:
        """Follow ``owner.name``, which ``node`` reads or writes."""
        if name == "__class__" and not isinstance(owner, super):
            self._use(body, node, class_of(owner))
            return
        is_store = not isinstance(getattr(node, "ctx", ast.Load()), ast.Load)
        if is_store and not isinstance(owner, AnyInstance):
            self._written.setdefault(variables_behind(owner, name)[0], place_of(body, node))
            setter = getattr_static(type(owner), name, None)
            if isinstance(setter, property) and setter.fset:
                self._bind_self(MethodType(setter.fset, owner))
        if isinstance(owner, AnyInstance) and (is_store or name in field_names(owner.cls)):
            return
        value = self._attribute(owner, name)
        if is_store:
            if isinstance(body.parents[node], ast.AugAssign) and is_mutable(value):
                self._write(body, node, value)
            return
        if body.is_read(node):
            self._read.update(variables_behind(owner, name))
        is_namespace = isinstance(owner, (type, ModuleType, super, AnyInstance))
        is_own = isinstance(value, MethodType) and self._body_of(value)
        is_method = callable(getattr_static(type(owner), name, None))
        if type(owner) is AnyResult:
            is_method = name in MUTATORS
        if is_method and not is_namespace and not is_own:
            self._call_library_method(body, node, owner, name)
        elif hasattr(value, "__get__") and not callable(value):  # as singledispatchmethod is
            self._escape(owner, place_of(body, node))
        elif not (isinstance(owner, AnyInstance) and name in self._assigned):
            self._use(body, node, value)

    def _attribute(self, owner: Any, name: str) -> Any:
        """Return the value of an attribute, as far as that runs no code but a cached property."""
        if type(owner) is AnyResult:
            for cls in owner.classes:
                if isinstance(method := getattr_static(cls, name, None), FunctionType):
                    self._bind_self(MethodType(method, owner))
            return owner
        found = static_attribute(owner, name)
        owner = getattr(owner, "__self__", None) if isinstance(owner, super) else owner
        is_instance = not isinstance(owner, (type, ModuleType))
        if isinstance(found, (property, cached_property)) and is_instance:
            getter = found.fget if isinstance(found, property) else found.func
            self._bind_self(getter and MethodType(getter, owner))
            is_lasting = isinstance(found, cached_property) and not isinstance(owner, AnyInstance)
            return self.result((id(owner), name), getter, owner) if is_lasting else UNKNOWN
        if isinstance(found, (classmethod, staticmethod)):
            return found.__get__(None, class_of(owner) if is_instance else owner)
        if isinstance(found, MemberDescriptorType) or name == "__dict__":
            return UNKNOWN if isinstance(owner, AnyInstance) else getattr(owner, name, UNKNOWN)
        is_method = isinstance(found, (FunctionType, MEMOIZED)) and is_instance
        is_method = is_method and name not in getattr(owner, "__dict__", ())
        value = MethodType(found, owner) if is_method else found
        self._bind_self(value)
        return value

    def result(self, key: Variable, function: Any, *arguments: Any) -> Any:
        """Return what a cache will hold. The scan of constants calls the same functions."""
        if key not in self._computed:
            self._computed[key] = UNKNOWN
            with suppress(Exception):  # then it raises in apply too
                self._computed[key] = function(*arguments)
        return self._computed[key]

    def _look_up(self, body: Body, node: ast.expr, item: ast.expr, value: Any, key: Any) -> None:
        """Follow ``item``, which is ``node[key]`` or ``node.get(key)``."""
        self._bind_special_methods(value)
        variable = id(value), CONTENT
        parts = list(value.values()) if isinstance(value, Mapping) else contents(value)
        if isinstance(key, ast.Constant) and isinstance(value, Mapping):
            parts = [value[key.value]] if key.value in value else []
        is_known = isinstance(getattr(item, "ctx", ast.Load()), ast.Load) and bool(parts)
        # A list in a dict may not exist yet, so ``lists[key].append(...)`` changes the dict.
        if is_changed(body, item) and not (is_known and isinstance(key, ast.Constant)):
            if not isinstance(value, Hashable) or not isinstance(value, (Mapping, tuple)):
                self._write(body, node, value)
        elif body.is_read(node):
            self._looked_up.add(variable)
            if isinstance(value, defaultdict) and isinstance(item, ast.Subscript):
                self._grown.setdefault(variable, place_of(body, node))
                self._defaults[variable] = self.result(variable, value.default_factory)
                self._use(body, item, self._defaults[variable])
            else:
                self._read.add(variable)
        if isinstance(key, ast.Slice):
            self._iterate(body, node, value)
        elif is_known:
            for part in parts:
                self._use(body, item, part)

    def _call_library_method(self, body: Body, node: Any, owner: Any, name: str) -> None:
        """Follow the method ``name`` of a container, or of another object of a library."""
        call = body.call_of(node)
        subject = getattr(node, "value", node)
        is_result_used = call is None or not isinstance(body.parents[call], ast.Expr)
        # Of any other object, such as a decimal.Context, add() may well be pure.
        is_certain = is_mutable(owner) or not is_result_used or name.startswith("pop")
        is_mutator = name in MUTATORS and is_certain
        if is_mutator or (isinstance(owner, STREAMS) and name in CONSUMERS):
            self._write(body, subject, owner)
            is_result_used = is_result_used and (
                call is not None or name.startswith(("pop", "set"))
            )
        if call and name in LOOKUPS and isinstance(owner, Mapping) and call.args:
            if is_result_used:
                self._look_up(body, subject, call, owner, call.args[0])
        elif is_result_used and body.is_read(node):
            is_sorted = call is not None and self._callee_of(body, call) in UNORDERED
            self._iterate(body, subject, owner, is_ordered=not is_sorted and name != "get")

    def _call(self, body: Body, call: ast.Call, callee: Any) -> None:
        self._bind_special_methods(callee)
        owner = getattr(callee, "__self__", None) if isinstance(callee, BOUND_METHODS) else None
        if self._body_of(callee):
            self._bind_self(callee)
        elif not isinstance(owner, (NoneType, ModuleType, type)):  # as after ``note = SEEN.add``
            self._call_library_method(body, call.func, owner, getattr(callee, "__name__", ""))
        if type(callee) is MEMOIZED and not (call.args or call.keywords):
            self._use(body, call, self.result((id(callee), "()"), callee))
        elif type(getattr(callee, "__func__", callee)) is MEMOIZED and (
            cached := self._body_of(callee)
        ):
            named = (self._value(cached, name) for name in cached.names)
            classes = tuple(value for value in named if isinstance(value, type))
            self._use(body, call, self.result((id(cached), "(...)"), AnyResult, classes))
        if isinstance(callee, type):
            given = {keyword.arg for keyword in call.keywords}
            count = sum(not isinstance(argument, ast.Starred) for argument in call.args)
            for default in defaults(
                callee, {*given, *getattr(callee, "__match_args__", ())[:count]}
            ):
                self._escape(default, place_of(body, call.func))
        if isinstance(callee, partial):
            self._escape((callee.args, *callee.keywords.values()), place_of(body, call.func))

    def _pass(self, body: Body, node: ast.expr, value: Any) -> None:
        """Follow an argument of a call."""
        parent = body.parents[node]
        call: Any = body.parents[parent] if isinstance(parent, ast.keyword) else parent
        callee = self._value(body, call.func) if isinstance(call, ast.Call) else UNKNOWN
        is_first = isinstance(call, ast.Call) and call.args[:1] == [node]
        qualified = f"{getattr(callee, '__module__', '')}.{getattr(callee, '__name__', '')}"
        if (target := self._body_of(callee)) and (
            name := parameter_for(target, callee, call, node)
        ):
            self._bind(target, name, value)
        elif is_first and callee is type:
            self._use(body, call, class_of(value))
        elif is_first and callee in (getattr, hasattr, setattr, delattr) and call.args[1:]:
            self._reflect(body, call, value, is_store=callee in (setattr, delattr))
        elif is_first and qualified.startswith(MUTATING_FUNCTIONS):
            self._bind_special_methods(value)
            if not is_user_defined(value):
                self._write(body, node, value)
            if not isinstance(body.parents[call], ast.Expr):
                self._iterate(body, node, value)
        elif not body.is_read(node) or callee is super:
            pass
        elif any(callee is function for function in INSPECTING):
            self._inspect(value)
        elif is_first and callee is not vars and qualified.startswith(("builtins.", "_bisect.")):
            is_sorted = self._callee_of(body, node) in UNORDERED
            self._iterate(body, node, value, is_ordered=not is_sorted)
        else:
            self._escape(value, place_of(body, node))

    def _reflect(self, body: Body, call: ast.Call, owner: Any, *, is_store: bool) -> None:
        """Follow ``getattr(owner, name)`` and its like, whose name may be computed."""
        given = call.args[1]
        if isinstance(given, ast.Constant):
            names = [str(given.value)]
        else:
            subject = owner.cls if isinstance(owner, AnyInstance) else owner
            prefix = constant_prefix(given)
            names = [name for name in dir(subject) if name.startswith(prefix) and "__" not in name]
        for name in names:
            if not is_store:
                self._use_attribute(body, call, owner, name)
            elif not isinstance(owner, AnyInstance):
                self._written.setdefault(variables_behind(owner, name)[0], place_of(body, call))

    def _value(self, body: Body, node: ast.expr) -> Any:
        """Return the value of a callee, if it is known."""
        match node:
            case ast.Name(name) if not body.bindings[name]:
                value = self._scan.value_of(body.function, name)
                return getattr(builtins, name, UNKNOWN) if value is UNKNOWN else value
            case ast.Attribute(ast.Name(name) as owner, attribute):
                bound = body.values[name] if body.bindings[name] else [self._value(body, owner)]
                is_known = len(bound) == 1 and bound[0] is not UNKNOWN
                return self._attribute(bound[0], attribute) if is_known else UNKNOWN
            case _:
                return UNKNOWN

    def _callee_of(self, body: Body, argument: ast.expr) -> Any:
        """Return the function of which an expression is the only argument, or None."""
        match body.parents[argument]:
            case ast.Call(ast.Name() as function, [only], []) if only is argument:
                return self._value(body, function)
            case _:
                return None

    # Conclusions.

    def _write(self, body: Body, node: ast.expr, value: Any) -> None:
        self._written.setdefault((id(value), CONTENT), place_of(body, node))

    def _inspect(self, value: Any) -> None:
        """Note a test such as ``in`` or ``==``, which may read all parts but no order."""
        if self._is_new("inspected", value):
            self._read.add((id(value), CONTENT))
            self._bind_special_methods(value)
            for part in contents(value):
                self._inspect(part)

    def _iterate(
        self,
        body: Body,
        node: ast.expr,
        value: Any,
        target: ast.expr | None = None,
        *,
        is_ordered: bool = True,
    ) -> None:
        """Note that the parts of a value are read, and are assigned to ``target`` or escape."""
        if is_user_defined(value) and not contents(value):
            self._escape(value, place_of(body, node))
            return
        self._read.add((id(value), CONTENT))
        if is_ordered:
            self.ordered.add(id(value))
        for part in contents(value):
            if isinstance(target, ast.Name):
                self._bind(body, target.id, part)
            elif type(part) not in SCALARS:
                self._escape(part, place_of(body, node))

    def _escape(self, value: Any, place: Place) -> None:
        if isinstance(value, MethodType):
            self._bind_self(value)
        if isinstance(value, (type, FunctionType, MethodType, super, AnyInstance)):
            return
        if isinstance(value, ModuleType) and not is_user_defined(value):
            return
        if not self._is_new("escaped", value):
            return
        self._read.add((id(value), CONTENT))
        self.ordered.add(id(value))
        self._bind_special_methods(value)
        parts = contents(value)
        is_object = is_user_defined(value) or isinstance(value, SimpleNamespace)
        if is_object:
            names = self._attributes.union(field_names(class_of(value)) if is_frozen(value) else ())
            self._read.update(key for name in names for key in variables_behind(value, name))
            parts += [part for name, part in variables_of(value).items() if name in names]
        if (is_object and not is_frozen(value)) or (
            isinstance(value, CONTAINERS) and is_mutable(value)
        ):
            self.escaped[id(value)] = value, place
        for part in parts:
            self._escape(part, place)

    def _bind_special_methods(self, value: Any) -> None:
        """Follow an object of the user's into the methods that Python may call for it."""
        is_object = is_user_defined(value) and not isinstance(
            value, (type, FunctionType, ModuleType)
        )
        if is_object and self._is_new("special", value):
            for name in dir(type(value)):
                if name.startswith("__") and name not in CONSTRUCTORS | {"__setattr__"}:
                    self._attribute(value, name)
