"""A preprocessor of mdBook. It adds the files of the repository that the pages link to, so that no link leaves the book.

The pages have relative links, such as ../examples/consul.toml, so that they also work as plain Markdown in a checkout.
"""

import json
import os
import re
import sys
from pathlib import Path

BOOK = Path(__file__).resolve().parent
ROOT = BOOK.parents[1]
# The last chapter of SUMMARY.md, below which the files appear.
PARENT = "repository.md"
# What a build may have left in a directory.
BUILT = {"target", "__pycache__"}
LINK = re.compile(r"\]\(([^)#\s:]+)(#[^)\s]*)?\)")


def page_of(path):
    """The path of the page for a file or a directory, relative to the book."""
    if path.is_relative_to(BOOK):
        page = path.relative_to(BOOK)
        # mdBook renames these pages, but not the links to them.
        return page.with_name("index.md") if page.name == "README.md" else page
    # A flat name without dots, because web servers hide directories such as .ci.
    name = re.sub(r"[/.]+", "-", str(path.relative_to(ROOT))).strip("-").lower()
    return Path("repository", f"{name}.md")


def content_of(path):
    """The Markdown of the page for a file or a directory outside of the book."""
    title = f"# `{path.relative_to(ROOT)}`\n\n"
    if path.is_dir():
        names = sorted(entry.name for entry in path.iterdir() if entry.name not in BUILT)
        return title + "This directory has:\n\n" + "".join(f"- `{name}`\n" for name in names)
    if path.suffix == ".md":
        return path.read_text()
    language = {".rs": "rust,ignore", ".py": "python"}.get(path.suffix, path.suffix.lstrip("."))
    return f"{title}````{language}\n{path.read_text()}````\n"


def relink(text, source, outside):
    """Points the links in the text of the file `source` at pages. Adds the files outside of the book to the list `outside`."""

    def replace(link):
        target = (source.parent / link[1]).resolve()
        # The link checker reports a missing file.
        if not target.exists():
            return link[0]
        if not target.is_relative_to(BOOK) and target not in outside:
            outside.append(target)
        return f"]({os.path.relpath(page_of(target), page_of(source).parent)}{link[2] or ''})"

    return LINK.sub(replace, text)


def chapters_in(items):
    for item in items:
        if "Chapter" in item:
            yield item["Chapter"]
            yield from chapters_in(item["Chapter"]["sub_items"])


def main():
    # mdBook first asks whether its renderer is supported.
    if sys.argv[1:2] == ["supports"]:
        return
    _, book = json.load(sys.stdin)
    chapters = {chapter["source_path"]: chapter for chapter in chapters_in(book["items"])}
    outside = []
    for path, chapter in chapters.items():
        chapter["content"] = relink(chapter["content"], BOOK / path, outside)

    # The list grows during this loop, because an added page may link to further files.
    added = []
    for path in outside:
        content = content_of(path)
        if path.suffix == ".md":
            content = relink(content, path, outside)
        name = str(path.relative_to(ROOT))
        added.append({"name": name, "content": content, "path": str(page_of(path)), "sub_items": [], "parent_names": []})
    added.sort(key=lambda chapter: chapter["name"])
    chapters[PARENT]["sub_items"] = [{"Chapter": chapter} for chapter in added]
    json.dump(book, sys.stdout)


if __name__ == "__main__":
    main()
