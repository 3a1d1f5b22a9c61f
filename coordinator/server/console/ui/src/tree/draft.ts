// Data that is being edited. Bytes that the user does not touch are never changed.
import type { Schemas } from "../lib/api";
import { fromHex, fromText, isReadable, toHex, toText, type Data } from "../lib/bytes";
import { authorization } from "../lib/credentials";
import { Store } from "../lib/store";

// More makes a textarea too slow.
const HEX_BYTES_MAX = 65_536;
const TEXT_LINES_MAX = 10_000;

/** A textarea turns every CR LF and CR into LF, and hides a byte-order mark, so these two are kept beside the text. */
export type Draft =
  | { format: "text"; text: string; crlf: boolean; bom: boolean }
  | { format: "hex"; text: string }
  | { format: "file"; data: Data };

export const EMPTY_DRAFT: Draft = { format: "text", text: "", crlf: false, bom: false };

/** Null if the data is too large. */
export function hexDraft(data: Data): Draft | null {
  return data.length > HEX_BYTES_MAX ? null : { format: "hex", text: toHex(data) };
}

/** Null if a textarea cannot hold the data exactly, or it has too many lines. */
export function textDraft(data: Data): Draft | null {
  const whole = toText(data);
  if (!isReadable(whole) || whole.split("\n").length > TEXT_LINES_MAX) return null;
  const crlf = whole.includes("\r");
  if (crlf && /[\r\n]/.test(whole.replaceAll("\r\n", ""))) return null;
  const bom = whole.startsWith("\ufeff");
  return { format: "text", text: whole.slice(bom ? 1 : 0).replaceAll("\r\n", "\n"), crlf, bom };
}

export function newDraft(data: Data): Draft {
  return textDraft(data) ?? hexDraft(data) ?? { format: "file", data };
}

/** Null if the draft is malformed hex. */
export function draftBytes(draft: Draft): Data | null {
  if (draft.format === "file") return draft.data;
  if (draft.format === "hex") return fromHex(draft.text);
  return fromText((draft.bom ? "\ufeff" : "") + (draft.crlf ? draft.text.replaceAll("\n", "\r\n") : draft.text));
}

export interface Edit {
  /** What the draft is meant to replace. */
  stat: Schemas["Stat"];
  original: Data;
  draft: Draft;
  touched: boolean;
}

/** By path. An edit outlasts a visit to another page of the console, but not signing out. */
export const edits = new Store<ReadonlyMap<string, Edit>>(new Map());

export function setEdit(path: string, edit: Edit | null): void {
  const next = new Map(edits.value);
  if (edit === null) next.delete(path);
  else next.set(path, edit);
  edits.set(next);
}

authorization.subscribe(() => {
  if (authorization.value === null) edits.set(new Map());
});
addEventListener("beforeunload", (event) => {
  if ([...edits.value.values()].some((edit) => edit.touched)) event.preventDefault();
});
