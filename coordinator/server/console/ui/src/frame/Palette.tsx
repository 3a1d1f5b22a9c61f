// Ctrl+K goes to any page, topic, group or znode, or runs an action of the current page. "/" goes to the first filter.
import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";

import { Dialog } from "../components/Dialog";
import { Text } from "../components/Text";
import * as format from "../lib/format";
import { usePoll } from "../lib/poll";
import { href, navigate } from "../lib/router";
import { toggleTheme } from "../lib/theme";
import { normalize, treeHref } from "../tree/paths";
import { SECTIONS } from "./routes";

interface Command {
  kind: string;
  name: string;
  run: () => void;
}

const SHOWN_COMMANDS = 12;
const ACTIONS = "main :is(.page-header, .card-header, .tree-tabs) button:not([type=submit]):enabled, main .tabs a";

const goTo = (kind: string, name: string, url: string): Command => ({ kind, name, run: () => { navigate(url); } });

function pageActions(): Command[] {
  return [...document.querySelectorAll<HTMLElement>(ACTIONS)].map((element) => ({ kind: "This page", name: element.innerText, run: () => { element.click(); } }));
}

function CommandDialog({ onClose }: { onClose: () => void }): JSX.Element {
  const [actions] = useState(pageActions);
  const [{ text, selected }, setState] = useState({ text: "", selected: 0 });
  const topics = usePoll("/topics", {}, 0).data?.topics ?? [];
  const groups = usePoll("/groups", {}, 0).data?.groups ?? [];
  const wanted = text.toLowerCase();
  const rank = ({ name }: Command): number => (name.toLowerCase() === wanted ? 0 : name.toLowerCase().startsWith(wanted) ? 1 : 2);
  const matches = [
    ...(text.startsWith("/") ? [goTo("Znode", text, treeHref(normalize(text)))] : []),
    ...actions,
    ...SECTIONS.map(({ name, section }) => goTo("Page", section, href(name))),
    { kind: "Console", name: "Switch the theme", run: toggleTheme },
    ...topics.map(({ name }) => goTo("Topic", name, href("topic", { name }))),
    ...groups.map(({ name }) => goTo("Group", name, href("group", { name }))),
  ].filter(({ name }) => name.toLowerCase().includes(wanted)).sort((a, b) => rank(a) - rank(b));
  const commands = matches.slice(0, SHOWN_COMMANDS);

  const run = (command?: Command): void => {
    onClose();
    // After this dialog has closed and returned the focus, because the command may open another.
    setTimeout(() => command?.run());
  };
  const move = (event: KeyboardEvent): void => {
    if (event.key !== "ArrowDown" && event.key !== "ArrowUp") return;
    event.preventDefault();
    setState({ text, selected: Math.max(0, Math.min(commands.length - 1, selected + (event.key === "ArrowDown" ? 1 : -1))) });
  };
  return (
    <Dialog title="Go to" action="Go" disabled={commands.length === 0} onSubmit={() => { run(commands[selected]); }} onClose={onClose}>
      <input role="combobox" aria-expanded aria-controls="commands" aria-activedescendant={`command-${String(selected)}`} spellcheck={false} autocapitalize="off"
        aria-label="Page, action, topic, group or path" placeholder="Page, action, topic, group or /path" value={text} onKeyDown={move}
        onInput={(event) => { setState({ text: event.currentTarget.value, selected: 0 }); }} />
      <ul id="commands" class="commands" role="listbox" aria-label="Matches">
        {commands.map((command, index) => (
          <li key={index} id={`command-${String(index)}`} role="option" aria-selected={index === selected} onClick={() => { run(command); }}>
            <Text value={command.name} /> <span class="muted nowrap">{command.kind}</span>
          </li>
        ))}
      </ul>
      {matches.length > commands.length && <p class="muted">The first {commands.length} of {format.count(matches.length)}. Type more to narrow them.</p>}
    </Dialog>
  );
}

export function Palette(): JSX.Element {
  const [open, setOpen] = useState(false);
  useEffect(() => {
    const onKey = (event: KeyboardEvent): void => {
      if (document.querySelector("dialog:modal")) return;
      const modified = event.ctrlKey || event.metaKey;
      const typing = event.target instanceof Element && event.target.matches("input, textarea, select");
      const filter = event.key === "/" && !modified && !typing ? document.querySelector<HTMLElement>("main input[type=search]") : null;
      if (filter) filter.focus();
      else if (event.key === "k" && modified) setOpen(true);
      else return;
      event.preventDefault();
    };
    addEventListener("keydown", onKey);
    return () => { removeEventListener("keydown", onKey); };
  }, []);
  return (
    <>
      <button type="button" class="quiet" aria-keyshortcuts="Control+K" onClick={() => { setOpen(true); }}>Find <kbd class="optional">Ctrl K</kbd></button>
      {open && <CommandDialog onClose={() => { setOpen(false); }} />}
    </>
  );
}
