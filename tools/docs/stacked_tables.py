"""A Markdown extension that prepares tables of sentences for narrow screens.

Beside a column of sentences, a phone has no room for a key or an address. This extension marks such tables, and gives
each cell its column's heading, so that site.css can show each row as a block. Tables of short values keep their grid.
"""

from xml.etree.ElementTree import Element

from markdown import Extension, Markdown
from markdown.treeprocessors import Treeprocessor

SENTENCE = 60  # characters from which a cell needs the screen's whole width
VALUE = 24  # characters up to which a cell can share a line with others
OBVIOUS = ("", "meaning")  # headings that add nothing to their cells
RESULT_COLUMNS = 7  # wider tables hold figures, which readers compare across a row; site.css lets them scroll


def text_of(cell: Element) -> str:
    return "".join(cell.itertext()).strip()


def stack(table: Element) -> None:
    headings = [text_of(cell) for cell in table.iter("th")]
    rows = [row.findall("td") for row in table.iterfind("tbody/tr")]
    has_sentences = any(len(text_of(cell)) >= SENTENCE for row in rows for cell in row)
    if not has_sentences or len(headings) >= RESULT_COLUMNS:
        return
    # An attribute, because the theme styles only tables without a class.
    table.set("data-stacked", "")
    for row in rows:
        for heading, cell in zip(headings[1:], row[1:], strict=True):
            if heading in OBVIOUS or len(headings) == 2:
                continue
            cell.set("data-label", heading)
            if len(text_of(cell)) <= VALUE:
                cell.set("data-short", "")


class Stacker(Treeprocessor):
    def run(self, root: Element) -> None:
        for table in root.iter("table"):
            stack(table)


class StackedTables(Extension):
    def extendMarkdown(self, md: Markdown) -> None:
        md.treeprocessors.register(Stacker(md), "stacked_tables", 15)  # after the inline patterns, at 20


def makeExtension() -> Extension:
    """Markdown calls this to load the module by its name."""
    return StackedTables()
