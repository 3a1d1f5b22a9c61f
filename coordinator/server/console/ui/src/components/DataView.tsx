// Bytes from users, as JSON, text or a hex dump.
import "./DataView.css";

import type { ComponentChildren, JSX } from "preact";
import { useMemo, useState } from "preact/hooks";

import type { Schemas } from "../lib/api";
import { download, escapeInvisible, fromApi, hexDump, isReadable, type Data } from "../lib/bytes";
import * as format from "../lib/format";
import { isJson, layOut } from "../lib/json";

const LABELS = { json: "JSON", text: "Text", hex: "Hex" };
type View = keyof typeof LABELS;

/** Laying out a megabyte at once would freeze the page. */
const STEP_CHARACTERS = 32_768;
const STEP_BYTES = 8192;

interface Props {
  bytes: Schemas["Bytes"] | null;
  label: string;
  /** For a caller that keeps the chosen view itself, such as in the URL. */
  view?: string;
  onView?: (view: string) => void;
  fileName?: string;
}

/** The views that suit the data, the best one first. */
function suitableViews(text: string | null): [View, ...View[]] {
  if (text === null) return ["hex"];
  if (!isReadable(text)) return ["hex", "text"];
  return isJson(text) ? ["json", "text", "hex"] : ["text", "hex"];
}

function render(view: View, data: Data, text: string, steps: number): { content: ComponentChildren; complete: boolean } {
  if (view === "hex") {
    const width = matchMedia("(width <= 720px)").matches ? 8 : 16;
    return { content: hexDump(data.subarray(0, steps * STEP_BYTES), width), complete: data.length <= steps * STEP_BYTES };
  }
  const limit = steps * STEP_CHARACTERS;
  if (view === "text") return { content: escapeInvisible(text.slice(0, limit)), complete: text.length <= limit };
  const { tokens, complete } = layOut(text, limit);
  const content = tokens.map((token, index) =>
    token.kind === "plain" ? token.text : <span key={index} class={`json-${token.kind}`}>{escapeInvisible(token.text)}</span>);
  return { content, complete };
}

export function DataView({ bytes, label, view: wanted, onView, fileName }: Props): JSX.Element {
  const [chosen, setChosen] = useState<string>();
  const [steps, setSteps] = useState(1);
  const text = bytes?.text;
  const base64 = bytes?.base64;
  const data = useMemo(() => fromApi({ text, base64 }), [text, base64]);
  const views = useMemo(() => suitableViews(text ?? null), [text]);
  const view = views.find((each) => each === (wanted ?? chosen)) ?? views[0];
  const { content, complete } = useMemo(() => render(view, data, text ?? "", steps), [view, data, text, steps]);

  if (bytes === null || bytes.size === 0) {
    return <p class="data-none muted" role="group" aria-label={label}>{bytes === null ? "No data (null)" : "Empty (0 bytes)"}</p>;
  }
  return (
    <div class="data-view">
      <div class="toolbar">
        <span class="data-views" role="group" aria-label={`${label} format`}>
          {(Object.keys(LABELS) as View[]).filter((each) => views.includes(each)).map((each) => (
            <button key={each} type="button" aria-pressed={each === view} onClick={() => { setSteps(1); (onView ?? setChosen)(each); }}>
              {LABELS[each]}
            </button>
          ))}
        </span>
        <span class="muted data-size">{bytes.truncated && `The first ${format.bytes(data.length)} of `}{format.bytes(bytes.size)}</span>
        {!bytes.truncated && <button type="button" class="quiet" onClick={() => { download(fileName ?? `${label.toLowerCase()}.bin`, data); }}>Download</button>}
      </div>
      <pre class={view} role="group" aria-label={label} tabIndex={0}>{content}</pre>
      {!complete && (
        <div class="toolbar">
          <span class="muted">Only the beginning is shown.</span>
          <button type="button" onClick={() => { setSteps(2 * steps); }}>Show more</button>
        </div>
      )}
    </div>
  );
}
