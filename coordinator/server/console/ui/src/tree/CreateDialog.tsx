import type { JSX } from "preact";
import { useState } from "preact/hooks";

import { Dialog } from "../components/Dialog";
import type { Choices } from "../components/Layout";
import { Text } from "../components/Text";
import { send } from "../lib/api";
import { EMPTY_DRAFT } from "./draft";
import { DraftField, useDraftBytes } from "./DraftField";
import { childPath } from "./paths";

const MODES = [
  ["persistent", "Persistent"],
  ["sequential", "Sequential: a number is appended"],
  ["container", "Container: deleted after its last child"],
] as const;
const ACLS = [["parent", "The same as the parent"], ["creator", "Only my identities"], ["open", "Open to everyone"]] as const;

function useSelect<T extends string>(label: string, choices: Choices<T>): [T, JSX.Element] {
  const [index, setIndex] = useState(0);
  const [value] = choices[index] ?? choices[0];
  const field = (
    <label>
      {label}
      <select value={value} onChange={(event) => { setIndex(event.currentTarget.selectedIndex); }}>
        {choices.map(([choice, text]) => <option key={choice} value={choice}>{text}</option>)}
      </select>
    </label>
  );
  return [value, field];
}

interface Props {
  parent: string;
  initialName: string;
  onCreated: (path: string) => void;
  onClose: () => void;
}

export function CreateDialog({ parent, initialName, onCreated, onClose }: Props): JSX.Element {
  const [name, setName] = useState(initialName);
  const [draft, setDraft] = useState(EMPTY_DRAFT);
  const [mode, modeField] = useSelect("Mode", MODES);
  const [acl, aclField] = useSelect("ACL", ACLS);
  const data = useDraftBytes(draft);
  const create = async (): Promise<void> => {
    if (data !== null) onCreated((await send("post", "/znode", { path: childPath(parent, name), mode, acl }, data)).path);
  };
  return (
    <Dialog title="Create a znode" action="Create" wide disabled={data === null} onSubmit={create} onClose={onClose}>
      <label>
        Name
        <input class="mono" required={mode !== "sequential"} spellcheck={false} autocapitalize="off" value={name} onInput={(event) => { setName(event.currentTarget.value); }} />
      </label>
      <p class="muted">Its path will be <code><Text value={childPath(parent, name) + (mode === "sequential" ? "NNNNNNNNNN" : "")} /></code></p>
      <DraftField draft={draft} data={data} rows={8} onChange={setDraft} />
      <div class="field-row">{modeField}{aclField}</div>
    </Dialog>
  );
}
