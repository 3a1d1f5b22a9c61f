// Edits a znode's data. It saves only over the version that the user has seen.
import type { JSX } from "preact";
import { useMemo, useState } from "preact/hooks";

import { Dialog } from "../components/Dialog";
import { Notice } from "../components/Layout";
import { Text } from "../components/Text";
import { send, toApiError, type Schemas } from "../lib/api";
import { fromApi, sameBytes, toText, type Data } from "../lib/bytes";
import * as format from "../lib/format";
import { isJson, jsonError } from "../lib/json";
import { Diff } from "./Diff";
import { newDraft, setEdit, type Edit } from "./draft";
import { DraftField, useDraftBytes } from "./DraftField";
import type { LiveZnode } from "./live";

export function startEdit({ path, stat, data }: Schemas["Znode"]): void {
  const original = fromApi(data ?? {});
  setEdit(path, { stat, original, draft: newDraft(original), touched: false });
}

function Conflict({ edit, mine, theirs }: { edit: Edit; mine: Data | null; theirs: Schemas["Znode"] }): JSX.Element {
  const { text, base64 } = theirs.data ?? {};
  const original = useMemo(() => fromApi({ text, base64 }), [text, base64]);
  const { path, stat } = theirs;
  if (mine !== null && sameBytes(mine, original)) {
    return (
      <Notice tone="ok">
        <strong>Version {stat.version} has the same data as your draft</strong>
        <button type="button" onClick={() => { setEdit(path, null); }}>Close the editor</button>
      </Notice>
    );
  }
  return (
    <Notice tone="warning">
      <strong>This znode was {stat.czxid === edit.stat.czxid ? "changed" : "deleted and created again"} while you were editing</strong>
      <span>Version {stat.version} was written at {format.time(stat.mtime_ms)}. Your draft is kept below, and does not include this change:</span>
      <Diff before={edit.original} after={original} label="Their change" />
      <span class="toolbar">
        <button type="button" onClick={() => { setEdit(path, { ...edit, stat, original }); }}>Continue with my draft</button>
        <button type="button" onClick={() => { startEdit(theirs); }}>Start again from their version</button>
      </span>
    </Notice>
  );
}

export function Editor({ path, edit, live }: { path: string; edit: Edit; live: LiveZnode }): JSX.Element {
  const [reviewing, setReviewing] = useState(false);
  const data = useDraftBytes(edit.draft);
  const current = live.znode.data;
  const theirs = current && BigInt(current.stat.mzxid) > BigInt(edit.stat.mzxid) ? current : undefined;
  const deleted = live.znode.error?.code === "NoNode";

  const save = async (body: Data): Promise<void> => {
    try {
      await send("put", "/znode", { path, version: edit.stat.version, czxid: edit.stat.czxid }, body);
      setEdit(path, null);
    } catch (error) {
      // For these two, the reload shows what has happened.
      if (!["BadVersion", "NoNode"].includes(toApiError(error).code)) throw error;
      setReviewing(false);
    } finally {
      live.refresh();
    }
  };
  const broken = reviewing && data && isJson(toText(edit.original) ?? "") ? jsonError(toText(data) ?? "") : null;
  const ready = data !== null && !theirs && !deleted && !sameBytes(data, edit.original);
  return (
    <div class="editor">
      {theirs && <Conflict edit={edit} mine={data} theirs={theirs} />}
      {deleted && <Notice tone="warning">Your draft is kept, but cannot be saved until the znode is created again.</Notice>}
      <DraftField draft={edit.draft} data={data} rows={14} onChange={(draft) => { setEdit(path, { ...edit, draft, touched: true }); }} />
      <div class="toolbar">
        <button type="button" class="primary" disabled={!ready} onClick={() => { setReviewing(true); }}>Review changes</button>
        <button type="button" onClick={() => { setEdit(path, null); }}>Discard draft</button>
        <span class="muted">Editing version {edit.stat.version}</span>
      </div>
      {reviewing && data && (
        <Dialog title="Review changes" action={broken ? "Save anyway" : "Save"} danger={broken !== null} wide onSubmit={() => save(data)} onClose={() => { setReviewing(false); }}>
          <p>This replaces version {edit.stat.version} of <code><Text value={path} /></code>.</p>
          {broken && <Notice tone="warning"><strong>The data was JSON, and is no longer valid JSON</strong><span><Text value={broken} /></span></Notice>}
          <Diff before={edit.original} after={data} label="Your change" />
        </Dialog>
      )}
    </div>
  );
}
