"""Puts a result of `quorate compare -o json` into the manual, so that its tables and picture come from one run.

The run becomes the figures of docs/backends.md and the example in docs/compare.md, so that the two pages agree.
The samples are kept in docs/results. The sentences around the figures are not changed, so read them afterwards.
"""

import json
import re
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
DOCS = ROOT / "docs"
WIDTH = 920  # of a picture, in pixels

METADATA_ROWS = ("metadata commit latency", "outage after a killed controller")  # the other rows are on records
PARTIAL_ROWS = tuple(f"{s}: longest" for s in ("quorum loss", "constrained election", "chain"))
EXAMPLE_ROWS = ("throughput", "outage with a frozen follower")  # the labels of the rows that compare.md shows
BESIDE_VALUE = re.compile(r", \*\*.*|<br>.*| \([^()]* to [^()]*\)")  # verdicts, differences and ranges


def show(saved: Path, *flags: str) -> str:
    command = [str(ROOT / "bin/quorate"), "compare", "show", str(saved), *flags]
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


def replace(page: Path, before: str, after: str, text: str) -> None:
    """Replaces what stands between two marks in a page."""
    head, opened, rest = page.read_text(encoding="utf-8").partition(before)
    _, closed, tail = rest.partition(after)
    if not opened or not closed:
        sys.exit(f"{page} lacks {before!r}, or {after!r} after it")
    page.write_text(head + opened + text + closed + tail, encoding="utf-8")


def rows_of(report: str, heading: str) -> list[list[str]]:
    """Returns the values in a table of a report in Markdown, which is found by its first cell."""
    for block in report.split("\n\n"):
        if block.startswith(f"| {heading} |"):
            lines = [line for line in block.splitlines() if line.startswith("| ")]
            return [[BESIDE_VALUE.sub("", cell.strip()) for cell in line.split("|")[1:-1]] for line in lines]
    sys.exit(f"the run has no answer to: {heading}")


def table(header: list[str], rows: list[list[str]]) -> str:
    """Returns a table in Markdown, with as many columns as its header."""
    lines = [header, ["---"] * len(header), *rows]
    return "".join(f"| {' | '.join(line[: len(header)])} |\n" for line in lines)


def describe(result: dict[str, Any], report: str) -> str:
    """Says how a run was made, with the report's warnings."""
    machine, minutes = result["machine"], result["took_ns"] / 6e10
    notes = [n for n in re.findall(r"(?m)^Note: (.*)$", report) if not re.match("this was|.*(certif|own tests)", n)]
    caveats = re.findall(r"(?m)^\**((?:Warning|Workload): .*\.)\**$", report)
    return (
        f"Results are means of {result['rounds']} rounds of [one run](#repeat-the-run), which took {minutes:.0f} "
        f"minutes. All nodes shared {machine['cores']} cores ({machine['cpu']}) and one {machine['disk']} disk.\n"
        "To see which differences are clear, run `quorate compare show` on [the samples](results/backends.json).\n"
        + "".join(f"\n{line}\n" for line in caveats + [f"Note: {note}." for note in notes])
    )


def photograph(saved: Path, picture: Path) -> None:
    """Takes a picture of the report, from its title to the end of its answer."""
    script = """<script>
      const edge = selector => document.querySelector(selector).getBoundingClientRect()
      document.body.style.marginTop = 16 - edge('h1').top + 'px'
      document.title = Math.ceil(edge('#answer').bottom + 8)
    </script>"""
    with tempfile.TemporaryDirectory() as folder:
        page = Path(folder, "report.html")
        show(saved, "--html", str(page))
        page.write_text(page.read_text(encoding="utf-8").replace("</body>", script + "</body>"), encoding="utf-8")
        browser = ["chromium", "--headless", "--no-sandbox", "--hide-scrollbars", "--disable-background-networking"]
        browser += ["--disable-component-update", f"--user-data-dir={folder}/profile", page.as_uri()]
        measure = [*browser, f"--window-size={WIDTH},1000", "--dump-dom"]
        dom = subprocess.run(measure, check=True, capture_output=True, text=True).stdout
        height = re.findall(r"<title>(\d+)</title>", dom)[0]
        shoot = [*browser, f"--window-size={WIDTH},{height}", f"--screenshot={picture}"]
        subprocess.run(shoot, check=True, capture_output=True)


def save(result: dict[str, Any], name: str) -> Path:
    """Keeps the samples, without the directories of the machine that took them."""
    for contender in result["contenders"]:
        if "path" in contender:
            contender["path"] = Path(contender["path"]).name
        contender["label"] = contender["label"].partition("?url=")[0]
    saved = DOCS / "results" / name
    saved.write_text(json.dumps(result, separators=(",", ":")) + "\n", encoding="utf-8")
    return saved


def renew_example(saved: Path) -> None:
    """Shows the recommendation in compare.md, with a few rows of the table below it."""
    answer = show(saved).partition("Recommendation:")[2]
    advice, rows = answer.split("\n\n")[:2]
    header, *metrics = re.split(r"\n(?=\S)", rows)
    excerpt = "".join(f"{metric}\n…\n" for metric in metrics if metric.startswith(EXAMPLE_ROWS))
    text = f"Recommendation:{advice}\n\n{header}\n{excerpt}"
    replace(DOCS / "compare.md", "$ quorate compare show saved.json\n", "```", text)
    photograph(saved, DOCS / "compare.png")


def renew_figures(result: dict[str, Any], saved: Path) -> None:
    report = show(saved, "-o", "markdown")
    header, *answer = rows_of(report, "")
    backends = header[:-1]  # without isr
    partial = rows_of(report, "What if only some links fail?")
    parts = {
        "run": describe(result, report),
        "records": table(header, [row for row in answer if row[0] not in METADATA_ROWS]),
        "metadata": table(backends, [row for row in answer if row[0] in METADATA_ROWS]),
        "partial": table(backends, [row for row in partial if row[0].startswith(PARTIAL_ROWS)]),
    }
    for name, text in parts.items():
        replace(DOCS / "backends.md", f"<!-- begin {name} -->\n", f"<!-- end {name} -->", f"\n{text}\n")


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit("usage: make results RUN=FILE")
    result = json.loads(Path(sys.argv[1]).read_text(encoding="utf-8"))
    if result.get("interrupted") or result.get("faults"):
        sys.exit("the run was interrupted, or a backend lost data; the manual shows only complete runs")
    saved = save(result, "backends.json")
    renew_figures(result, saved)
    renew_example(saved)


if __name__ == "__main__":
    main()
