import type { JSX } from "preact";
import { useMemo } from "preact/hooks";

import { escapeInvisible, sameBytes, type Data } from "../lib/bytes";
import * as format from "../lib/format";
import { compare } from "./compare";

const SIGNS = { same: " ", removed: "-", added: "+", gap: "⋯" };
const FORMS = { text: "", json: " · indented for comparison", hex: " · in hex" };

export function Diff({ before, after, label }: { before: Data; after: Data; label: string }): JSX.Element {
  const comparison = useMemo(() => (sameBytes(before, after) ? null : compare(before, after)), [before, after]);
  if (comparison === null) return <p class="muted">The data is the same.</p>;
  return (
    <div class="diff" role="group" aria-label={label}>
      <p class="muted">{format.bytes(before.length)} → {format.bytes(after.length)}{FORMS[comparison.form]}</p>
      {comparison.rows === null ? <p>There are too many differences to show.</p> : (
        <pre tabIndex={0}>
          {comparison.rows.map(({ kind, parts: [lead, changed, rest] }, index) => (
            <div key={index} class={kind}>
              {SIGNS[kind]} {escapeInvisible(lead)}{changed && <mark>{escapeInvisible(changed)}</mark>}{escapeInvisible(rest)}
            </div>
          ))}
        </pre>
      )}
    </div>
  );
}
