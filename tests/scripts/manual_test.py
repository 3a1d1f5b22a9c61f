"""The manual keeps its size, and every link to one of its sections, also from a message or an alert, leads somewhere."""
import functools
import re
import sys

from tests import ROOT
from tests.harness.report import Report, check, equal

MAX_WORDS, MAX_WORDS_OF_A_PAGE = 50_000, 4_500
PAGES = [ROOT / "README.md", *sorted(ROOT.glob("docs/**/*.md"))]


def prose(page):
    return re.sub(r"^ *```.*?^ *```", "", page.read_text(encoding="utf-8"), flags=re.M | re.S)


@functools.cache
def anchors(page):
    headings = re.findall(r"^#+ (.*)", prose(page), re.M) if page.exists() else []
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def the_pages_for_users_are_short():
    words = {page.name: len(page.read_text(encoding="utf-8").split())
             for page in PAGES if "internals" not in page.parts and page.name != "commands.md"}
    equal({name: count for name, count in words.items() if count > MAX_WORDS_OF_A_PAGE}, {})
    check(sum(words.values()) <= MAX_WORDS, f"the manual has {sum(words.values())} words; remove a subject, or move it to docs/internals")


def links_between_pages_name_a_heading():
    links = [(page, name, anchor) for page in PAGES for name, anchor in re.findall(r"\]\(([\w./-]*)#([^)]+)\)", prose(page))]
    check(links, "no link was found")
    equal([f"{page.relative_to(ROOT)}: {name}#{anchor}" for page, name, anchor in links
           if anchor not in anchors((page.parent / name).resolve() if name else page)], [])


def messages_and_alerts_name_a_heading():
    sources = [file for folder in ("coordinator", "broker", "scripts/packaging") for file in (ROOT / folder).rglob("*")
               if file.suffix in {".cc", ".h", ".yml", ".yaml", ".tpl", ".tsx"} and "node_modules" not in file.parts]
    links = {link for file in sources for link in re.findall(r"(\w+\.md)#([\w-]+)", file.read_text(encoding="utf-8"))}
    check(links, "no link was found")
    equal([f"{name}#{anchor}" for name, anchor in links
           if anchor not in anchors(ROOT / "docs" / name) | anchors(ROOT / "docs/internals" / name)], [])


if __name__ == "__main__":
    report = Report()
    for test in the_pages_for_users_are_short, links_between_pages_name_a_heading, messages_and_alerts_name_a_heading:
        report.run(test.__name__.replace("_", " "), test)
    sys.exit(report.end())
