// The differences between two values, as rows to show.
import { diffArrays } from "diff";

import { isReadable, toHex, toText, type Data } from "../lib/bytes";
import { head } from "../lib/format";
import { isJson, layOut } from "../lib/json";

const TIMEOUT_MS = 500;
const CONTEXT_LINES = 3;
const CONTEXT_CHARACTERS = 100;
const CHANGED_CHARACTERS_MAX = 1000;
const ROWS_MAX = 400;
const INDENTED_CHARACTERS_MAX = 100_000;

export interface Row {
  kind: "same" | "removed" | "added" | "gap";
  /** The middle part is what differs from the line's counterpart. */
  parts: [string, string, string];
}

export interface Comparison {
  form: "text" | "json" | "hex";
  /** Null if comparing took too long. */
  rows: Row[] | null;
}

function indented(text: string): string {
  return layOut(text, Infinity).tokens.map((token) => token.text).join("");
}

function comparable(before: Data, after: Data): [Comparison["form"], string, string] {
  const [old, now] = [toText(before), toText(after)];
  if (!isReadable(old) || !isReadable(now)) return ["hex", toHex(before), toHex(after)];
  if ([old, now].every((text) => text.length <= INDENTED_CHARACTERS_MAX && !text.includes("\n") && isJson(text))) {
    const [left, right] = [indented(old), indented(now)];
    if (left !== right) return ["json", left, right];
  }
  return ["text", old, now];
}

function plainRow(kind: Row["kind"], line: string): Row {
  return { kind, parts: [head(line, CHANGED_CHARACTERS_MAX), "", ""] };
}

function changedRow(kind: Row["kind"], line: string, counterpart?: string): Row {
  if (counterpart === undefined) return plainRow(kind, line);
  const shorter = Math.min(line.length, counterpart.length);
  let start = 0;
  while (start < shorter && line[start] === counterpart[start]) start++;
  let tail = 0;
  while (tail < shorter - start && line.at(-1 - tail) === counterpart.at(-1 - tail)) tail++;
  let end = line.length - tail;
  const splitsPair = (index: number): boolean => /[\udc00-\udfff]/.test(line[index] ?? "");
  if (splitsPair(start)) start--;
  if (splitsPair(end)) end++;
  const lead = start > CONTEXT_CHARACTERS ? `…${line.slice(start - CONTEXT_CHARACTERS, start)}` : line.slice(0, start);
  return { kind, parts: [lead, head(line.slice(start, end), CHANGED_CHARACTERS_MAX), head(line.slice(end), CONTEXT_CHARACTERS)] };
}

function contextRows(lines: string[], leading: number, trailing: number): Row[] {
  const same = (line: string): Row => plainRow("same", line);
  const hidden = lines.length - leading - trailing;
  if (hidden <= 1) return lines.map(same);
  return [...lines.slice(0, leading).map(same), plainRow("gap", `${String(hidden)} unchanged lines`), ...lines.slice(leading + hidden).map(same)];
}

export function compare(before: Data, after: Data): Comparison {
  const [form, old, now] = comparable(before, after);
  const lines = (text: string): string[] => (text === "" ? [] : text.split("\n"));
  const blocks = diffArrays(lines(old), lines(now), { timeout: TIMEOUT_MS });
  if (blocks === undefined) return { form, rows: null };
  const rows = blocks.flatMap((block, index) => {
    if (!block.added && !block.removed) {
      return contextRows(block.value, index === 0 ? 0 : CONTEXT_LINES, index === blocks.length - 1 ? 0 : CONTEXT_LINES);
    }
    const neighbor = blocks[block.added ? index - 1 : index + 1];
    const counterparts = neighbor?.added || neighbor?.removed ? neighbor.value : [];
    return block.value.map((line, offset) => changedRow(block.added ? "added" : "removed", line, counterparts[offset]));
  });
  if (rows.length > ROWS_MAX) rows.splice(ROWS_MAX, Infinity, plainRow("gap", "Further differences are not shown"));
  return { form, rows };
}
