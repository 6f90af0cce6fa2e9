"""Puts a result of `quorate compare -o json` into the manual, so that its tables and pictures come from one run.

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

# The rows of the report that each table of backends.md has, by the beginning of their question and their label.
TABLES = {
    "records": [("Which one for my records?", "")],
    "metadata": [("How fast do metadata", "commit, one in flight, median"), ("How fast do metadata", "commits, 256")]
    + [("How long am I down", "")],
    "partial": [("What if only some links", f"{s}: longest") for s in ("quorum loss", "constrained election", "chain")],
}
EXAMPLE_ROWS = ("throughput", "outage with a frozen follower")  # the labels of the rows that compare.md shows
RANGE = re.compile(r" \([^()]* to [^()]*\)")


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


def table(report: str, wanted: list[tuple[str, str]]) -> str:
    """Returns some rows of a report in Markdown. They keep only the medians."""
    rows: list[list[str]] = []
    for block in report.partition("<details>")[2].split("\n\n"):
        lines = [[c.strip() for c in line.split("|")[1:-1]] for line in block.splitlines() if line.startswith("| ")]
        for label, *cells, _ in lines[1:]:
            if any(lines[0][0].startswith(question) and label.startswith(start) for question, start in wanted):
                rows = rows or [["", *lines[0][1:-1]], ["---"] * (len(cells) + 1)]
                rows.append([label, *(RANGE.sub("", cell) for cell in cells)])
    if not rows:
        sys.exit(f"the run has no answer to: {wanted[0][0]}")
    return "".join(f"| {' | '.join(row)} |\n" for row in rows)


def describe(result: dict[str, Any], report: str) -> str:
    """Says how a run was made, with the report's warnings."""
    machine, minutes = result["machine"], result["took_ns"] / 6e10
    notes = [n for n in re.findall(r"(?m)^Note: (.*)$", report) if not re.match("this was|.*(certif|own tests)", n)]
    caveats = re.findall(r"(?m)^\**((?:Warning|Workload): .*\.)\**$", report)
    return (
        f"Results are medians of {result['rounds']} rounds of [one run](#repeat-the-run), which took {minutes:.0f} "
        f"minutes. All nodes shared {machine['cores']} cores ({machine['cpu']}) and one {machine['disk']} disk.\n"
        "To see which differences are clear, run `quorate compare show` on [the samples](results/backends.json).\n"
        + "".join(f"\n{line}\n" for line in caveats + [f"Note: {note}." for note in notes])
    )


def photograph(saved: Path, picture: Path, first: str, last: str) -> None:
    """Takes a picture of the report, from one element to another. Both are CSS selectors."""
    script = f"""<script>
      const edge = selector => document.querySelector(selector).getBoundingClientRect()
      document.querySelector('#details').open = true
      document.querySelector('#details .legend').style.position = 'static'
      document.body.style.marginTop = 16 - edge('{first}').top + 'px'
      document.title = Math.ceil(edge('{last}').bottom + 8)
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
    photograph(saved, DOCS / "compare.png", "h1", "#answer")


def renew_figures(result: dict[str, Any], saved: Path) -> None:
    report = show(saved, "-o", "markdown")
    parts = {"run": describe(result, report)} | {name: table(report, rows) for name, rows in TABLES.items()}
    for name, text in parts.items():
        replace(DOCS / "backends.md", f"<!-- begin {name} -->\n", f"<!-- end {name} -->", f"\n{text}\n")
    photograph(saved, DOCS / "backends.png", "#details h2", "#waits")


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
