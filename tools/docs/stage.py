"""Copies the manual to bin/site-source, in the form that the site's generator needs.

The pages are written to be read in the repository, so they link to files outside docs. A page that the navigation lists
as source/PATH becomes part of the site. A link to any other file leads to the repository on the web. This script fails
if such a file does not exist, or if the navigation lacks a page. The generator checks the links within the site.
"""

import os
import posixpath
import re
import shutil
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
STAGE = ROOT / "bin/site-source"
SOURCE_URL = os.environ.get("DOCS_SOURCE_URL", "https://github.com/quorate/quorate/blob/main")

# Code comes first, so that what looks like a link within it stays as it is.
CODE_OR_LINK = re.compile(r"(?ms)^ *```.*?^ *```|`[^`]*`|(?P<start>\]\(|<img src=\")(?P<path>[^)\"#:]+)(?=[)\"#])")
NAV_FOLDER = re.compile(r"(?m)^( +)- (.*): (\S+/)$")
NAV_PAGE = re.compile(r"(?m)(?<= )\S+\.md$")

# The last part of the navigation. Its pages would crowd out the answers that users search for.
CONTRIBUTORS = "  - For contributors:\n"
# So would the plugin's calls, with names such as Health and Stop. The search finds them through their index.
CALL_PAGE = re.compile(r"plugins/rpc/(?!README)")
NO_SEARCH = "---\nsearch:\n  exclude: true\n---\n\n"


def list_folder(entry: re.Match[str]) -> str:
    """Replaces an entry FOLDER/ of the navigation by the folder's pages."""
    indent, title, folder = entry.groups()
    names = sorted((p.name for p in (ROOT / "docs" / folder).glob("*.md")), key=lambda n: (n != "README.md", n))
    return f"{indent}- {title}:" + "".join(f"\n{indent}    - {folder}{name}" for name in names)


def site_paths(listed: list[str]) -> dict[str, str]:
    """Returns each file's path in the site, by its path in the repository."""
    paths = {"tools/docs/site.css": "site.css", "configs/quorate.yaml": "quorate.yaml"}
    for file in (ROOT / "docs").rglob("*"):
        if file.is_file() and not file.name.endswith((".go", "_test.yaml")):
            paths[file.relative_to(ROOT).as_posix()] = file.relative_to(ROOT / "docs").as_posix()
    return paths | {p.removeprefix("source/"): visible(p) for p in listed if p.startswith("source/")}


def visible(path: str) -> str:
    """Renames folders such as .github, which generators and web servers hide."""
    return path.replace("/.", "/")


def unsearched(config: str) -> set[str]:
    """Returns the pages that the site's search leaves out."""
    for_users, for_contributors = config.split(CONTRIBUTORS)
    calls = {page for page in NAV_PAGE.findall(for_users) if CALL_PAGE.match(page)}
    return calls | {visible(page) for page in NAV_PAGE.findall(for_contributors)}


def relink(page: str, paths: dict[str, str], problems: list[str]) -> str:
    """Returns the text of a page with the links that it needs in the site."""

    def translate(found: re.Match[str]) -> str:
        if not found["path"]:
            return found[0]
        target = posixpath.normpath(posixpath.join(posixpath.dirname(page), found["path"]))
        if in_site := paths.get(target) or paths.get(target + "/README.md"):
            return found["start"] + posixpath.relpath(in_site, posixpath.dirname(paths[page]))
        if not (ROOT / target).exists():
            problems.append(f"{page} links to {target}, which does not exist")
        return f"{found['start']}{SOURCE_URL}/{target}"

    return CODE_OR_LINK.sub(translate, (ROOT / page).read_text(encoding="utf-8"))


def main() -> None:
    config = NAV_FOLDER.sub(list_folder, (ROOT / "tools/docs/site.yml").read_text(encoding="utf-8"))
    listed = NAV_PAGE.findall(config)
    paths, pages = site_paths(listed), {visible(p) for p in listed}
    problems = [f"tools/docs/site.yml lists {p}, which does not exist" for p in pages - set(paths.values())]
    hidden = unsearched(config)
    if STAGE.exists():
        shutil.rmtree(STAGE)
    for path, in_site in paths.items():
        copy = STAGE / "docs" / in_site
        copy.parent.mkdir(parents=True, exist_ok=True)
        if not path.endswith(".md"):
            shutil.copyfile(ROOT / path, copy)
            continue
        front_matter = NO_SEARCH if in_site in hidden else ""
        copy.write_text(front_matter + relink(path, paths, problems), encoding="utf-8")
        if in_site not in pages:
            problems.append(f"{path} is not in the navigation; add it to tools/docs/site.yml")
    (STAGE / "mkdocs.yml").write_text(NAV_PAGE.sub(lambda p: visible(p[0]), config), encoding="utf-8")
    if problems:
        sys.exit("\n".join(sorted(problems)))


if __name__ == "__main__":
    main()
