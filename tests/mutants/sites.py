"""Finds the places of a Rust file that can be mutated, and puts a switch there.

cargo-mutants lists other mutants: it replaces operators and the bodies of functions, and leaves out no
statement. So the places come from tree-sitter's syntax tree.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass

import tree_sitter_rust
from tree_sitter import Language, Node, Parser

PARSER = Parser(Language(tree_sitter_rust.language()))
# What a comparison becomes if it is off by one.
BOUNDS = {b"<": b"<=", b"<=": b"<", b">": b">=", b">=": b">"}
KINDS = {
    "negated": "a condition is negated",
    "bound": "a comparison is off by one",
    "call": "a call is left out",
    "field": "a field is not saved",
    "return": "a function returns early",
}
# Files that no node runs, or that only describe events, invariants and planted bugs.
NO_NODE = re.compile(r"(^|/)(\w*tests?|testing|fixture|properties|scripted|event|museum|printable|invariants)(/|\.rs$)")


@dataclass(frozen=True)
class Site:
    """A place that can be mutated. `start` and `end` are bytes of the file."""

    file: str
    line: int
    function: str
    kind: str
    start: int
    end: int
    text: str
    # For a comparison: where its operator begins, and the operator.
    operator: tuple[int, str] | None = None

    @property
    def folder(self) -> str:
        return self.file.split("/")[0].removesuffix(".rs")


def text_of(node: Node | None) -> bytes:
    return (node.text or b"") if node else b""


def is_left_alone(node: Node) -> bool:
    """Tests, constants, macros, audits that only checks call, and code that writes text."""
    before = node.prev_named_sibling
    while before and before.type in ("attribute_item", "line_comment"):
        if re.match(rb"#\[(cfg\(test\)|test)", text_of(before)):
            return True
        before = before.prev_named_sibling
    if node.type == "function_item":
        is_const = any(it.type == "function_modifiers" and b"const" in text_of(it) for it in node.children)
        is_audit = text_of(node.child_by_field_name("name")).startswith(b"audit")
        return is_const or is_audit or b"Formatter" in text_of(node.child_by_field_name("parameters"))
    return node.type in ("const_item", "static_item", "const_block", "macro_invocation", "macro_definition")


def is_planted(node: Node | None) -> bool:
    """Whether a condition holds only with a bug of the museum."""
    return node is not None and any(
        b"Bug::" in text_of(it) and not text_of(it).startswith(b"!") for it in operands(node, (b"&&",))
    )


def operands(node: Node, operators: tuple[bytes, ...] = (b"&&", b"||")) -> Iterator[Node]:
    """The parts of a condition."""
    is_joined = node.type == "binary_expression" and text_of(node.child_by_field_name("operator")) in operators
    if is_joined or node.type in ("let_chain", "parenthesized_expression"):
        for child in node.named_children:
            yield from operands(child, operators)
    elif node.type != "line_comment":
        yield node


def places(node: Node) -> Iterator[tuple[str, Node]]:
    """The mutants of one node of the tree, without those of its children."""
    condition = node.child_by_field_name("condition")
    if condition and node.type in ("if_expression", "match_pattern"):
        for part in operands(condition):
            if part.type != "let_condition" and b"Bug::" not in text_of(part):
                yield "negated", part
    if node.type == "binary_expression" and text_of(node.child_by_field_name("operator")) in BOUNDS:
        yield "bound", node
    if node.type == "expression_statement" and text_of(node).endswith(b";"):
        inner = node.named_children[0]
        # An event tells what a node does. Without it, the node does the same.
        is_event = re.match(rb"[\w.]*\.note\(", text_of(inner))
        if inner.type in ("call_expression", "try_expression") and not is_event:
            yield "call", node
        left = inner.child_by_field_name("left") if "assignment" in inner.type else None
        if left and left.type != "identifier" and re.search(rb"[.*\[]", text_of(left)):
            yield "field", node
    body = node.child_by_field_name("body")
    if node.type == "function_item" and body and not node.child_by_field_name("return_type"):
        statements = [it for it in body.named_children if it.type != "line_comment"]
        if len(statements) > 1:
            yield "return", statements[len(statements) // 2]


def sites_of(file: str, source: bytes) -> list[Site]:
    """All places of a file, in their order."""
    found: list[Site] = []

    def visit(node: Node, function: str) -> None:
        if is_left_alone(node):
            return
        if node.type == "function_item":
            function = text_of(node.child_by_field_name("name")).decode()
        is_bug = is_planted(node.child_by_field_name("condition"))
        if node.type == "match_arm":
            pattern = node.child_by_field_name("pattern")
            if pattern and is_planted(pattern.child_by_field_name("condition")):
                return
        for kind, at in places(node) if function and not is_bug else ():
            sign = at.child_by_field_name("operator") if kind == "bound" else None
            operator = (sign.start_byte, text_of(sign).decode()) if sign else None
            text = " ".join(text_of(at).decode().split())[:120]
            line = source.count(b"\n", 0, at.start_byte) + 1
            found.append(Site(file, line, function, kind, at.start_byte, at.end_byte, text, operator))
        for child in [node.child_by_field_name("alternative")] if is_bug else node.named_children:
            if child:
                visit(child, function)

    if not NO_NODE.search(file):
        visit(PARSER.parse(source).root_node, "")
    return found


def with_switches(source: bytes, mutants: dict[int, Site]) -> bytes:
    """The file with a switch for each mutant. Every line keeps its number."""
    # Position, order at this position, the bytes to skip, and the text. An outer site opens first and closes last.
    edits: list[tuple[int, tuple[int, int, int], int, str]] = []
    for number, site in mutants.items():
        on, length = f"crate::switch::on({number})", site.end - site.start
        rank = list(KINDS).index(site.kind)
        before, after = {
            "negated": (f"({on} != (", "))"),
            "call": (f"if !{on} {{ ", " }"),
            "field": (f"if !{on} {{ ", " }"),
            "return": (f"if {on} {{ return; }} ", ""),
            "bound": ("(match (&(", ""),
        }[site.kind]
        if site.operator:
            at, sign = site.operator
            edits.append((at, (1, 0, 0), len(sign), "), &("))
            wrong = BOUNDS[sign.encode()].decode()
            after = f")) {{ (one, other) => if {on} {{ *one {wrong} *other }} else {{ *one {sign} *other }} }})"
        outer = -1 if site.kind == "return" else rank
        edits += [(site.start, (2, -length, outer), 0, before), (site.end, (0, length, -rank), 0, after)]
    out, done = b"", 0
    for at, _, skipped, text in sorted(edits):
        out += source[done:at] + text.encode()
        done = at + skipped
    return out + source[done:]
