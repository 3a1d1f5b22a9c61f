// The field in which data is typed as text or hex, or loaded from a file.
import type { JSX } from "preact";
import { useMemo, useRef, useState } from "preact/hooks";

import type { Data } from "../lib/bytes";
import * as format from "../lib/format";
import { draftBytes, hexDraft, newDraft, textDraft, type Draft } from "./draft";

const FILE_BYTES_MAX = 16 * 1024 * 1024;

interface Props {
  draft: Draft;
  /** draftBytes(draft) */
  data: Data | null;
  rows: number;
  onChange: (draft: Draft) => void;
}

export function useDraftBytes(draft: Draft): Data | null {
  return useMemo(() => draftBytes(draft), [draft]);
}

export function DraftField({ draft, data, rows, onChange }: Props): JSX.Element {
  const picker = useRef<HTMLInputElement>(null);
  const [problem, setProblem] = useState<string>();
  const change = (next: Draft): void => {
    setProblem(undefined);
    onChange(next);
  };
  const convert = (to: "text" | "hex"): void => {
    if (data === null || to === draft.format) return;
    const converted = to === "text" ? textDraft(data) : hexDraft(data);
    if (converted) change(converted);
    else setProblem(to === "text" ? "Binary data, mixed line endings and more than 10,000 lines cannot be edited as text." : "At most 64 KiB can be edited as hex.");
  };
  const load = async (input: HTMLInputElement): Promise<void> => {
    const file = input.files?.[0];
    if (file === undefined) return;
    try {
      if (file.size > FILE_BYTES_MAX) setProblem(`The file has ${format.bytes(file.size)}; the limit is ${format.bytes(FILE_BYTES_MAX)}.`);
      else change(newDraft(new Uint8Array(await file.arrayBuffer())));
    } catch {
      setProblem("The file cannot be read.");
    }
    input.value = "";
  };
  const kept = draft.format === "text" ? `${draft.crlf ? " · CR LF line endings" : ""}${draft.bom ? " · byte-order mark" : ""}` : "";
  const message = data === null ? "Each byte needs two hexadecimal digits, such as 0a ff." : problem;
  return (
    <div class="data-view">
      <div class="toolbar">
        <span class="data-views" role="group" aria-label="Edit as">
          <button type="button" aria-pressed={draft.format === "text"} onClick={() => { convert("text"); }}>Text</button>
          <button type="button" aria-pressed={draft.format === "hex"} onClick={() => { convert("hex"); }}>Hex</button>
        </span>
        <span class="muted data-size">{format.bytes(data?.length)}{kept}</span>
        <button type="button" class="quiet" onClick={() => picker.current?.click()}>Load a file</button>
        <input ref={picker} type="file" hidden onChange={(event) => void load(event.currentTarget)} />
      </div>
      {draft.format === "file" ? <p class="empty">This data is too large to edit here. Load a file to replace it.</p> : (
        <textarea
          class="draft" aria-label="Data" aria-invalid={data === null} rows={rows} spellcheck={false} autocapitalize="off" value={draft.text}
          onInput={(event) => { change({ ...draft, text: event.currentTarget.value }); }}
        />
      )}
      {message !== undefined && <p class="stale-note" role="status">{message}</p>}
    </div>
  );
}
