// A search through a topic, always forward. Each request scans a part and returns a cursor, so the server keeps nothing.
import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";

import { Card } from "../components/Layout";
import { ErrorNotice } from "../components/Loaded";
import { get, toApiError, type ApiError, type QueryOf, type Schemas } from "../lib/api";
import * as format from "../lib/format";
import { HiddenRecords, RecordTable } from "./RecordTable";

const MATCHES_PER_RUN = 50;
const KEPT_MATCHES = 1000;
const STEP_BYTES = 16 << 20;

interface Progress {
  records: Schemas["Record"][];
  /** Earlier matches that were removed from `records`. */
  dropped?: number;
  /** Undefined before the first answer, and null after the last. */
  cursor?: string | null;
  scannedBytes: number;
  totalOffsets?: number;
  leftOffsets?: number;
  hiddenOffsets?: number;
  undecoded?: number;
  complete: boolean;
  /** The search runs until it has reached one of these. Null while it is stopped. */
  goal: { matches: number; bytes: number } | null;
  error?: ApiError;
}

function advance(before: Progress, page: Schemas["Records"]): Progress {
  const records = [...before.records, ...page.records];
  const { newer: cursor, offsets_after: leftOffsets } = page;
  const scannedBytes = before.scannedBytes + page.scanned_bytes;
  const { goal } = before;
  const goesOn = goal !== null && cursor !== null && cursor !== before.cursor && records.length < goal.matches && scannedBytes < goal.bytes;
  return {
    records, cursor, scannedBytes, leftOffsets,
    dropped: before.dropped,
    totalOffsets: Math.max(before.totalOffsets ?? 0, page.offsets_before + page.offsets_after),
    hiddenOffsets: page.offsets_hidden,
    undecoded: (before.undecoded ?? 0) + page.undecoded,
    complete: before.complete && page.complete,
    goal: goesOn ? goal : null,
  };
}

/** It starts again only when it is mounted again. */
export function RecordSearch({ query, limitBytes }: { query: QueryOf<"/topic/records">; limitBytes: number }): JSX.Element {
  const [start] = useState(query);
  const [progress, setProgress] = useState<Progress>({ records: [], scannedBytes: 0, complete: true, goal: { matches: MATCHES_PER_RUN, bytes: limitBytes } });
  const { records, dropped = 0, cursor, scannedBytes, totalOffsets, leftOffsets, hiddenOffsets = 0, undecoded = 0, goal, error } = progress;

  useEffect(() => {
    if (goal === null) return;
    const abort = new AbortController();
    const position = cursor == null ? {} : { offset: undefined, time_ms: undefined, after: cursor };
    const step = { ...start, ...position, limit: MATCHES_PER_RUN, scan_bytes: Math.min(STEP_BYTES, goal.bytes - scannedBytes) };
    get("/topic/records", step, abort.signal, 30_000).then(
      (page) => { if (!abort.signal.aborted) setProgress((before) => advance(before, page)); },
      (thrown: unknown) => { if (!abort.signal.aborted) setProgress((before) => ({ ...before, goal: null, error: toApiError(thrown) })); });
    return () => { abort.abort(); };
  }, [start, cursor, scannedBytes, goal]);

  const resume = (): void => {
    const kept = records.slice(-KEPT_MATCHES);
    const next = { matches: kept.length + MATCHES_PER_RUN, bytes: scannedBytes + limitBytes };
    setProgress({ ...progress, records: kept, dropped: dropped + records.length - kept.length, error: undefined, goal: next });
  };
  const state = goal ? "Searching" : cursor === null ? "Finished" : scannedBytes >= limitBytes && !error ? "Stopped at a limit" : "Stopped";
  const action = goal ? <button type="button" onClick={() => { setProgress({ ...progress, goal: null }); }}>Stop</button>
    : cursor !== null && <button type="button" class="primary" onClick={resume}>Continue</button>;
  return (
    <Card title="Matches, oldest first in each partition" actions={action}>
      <div class="toolbar padded">
        <progress aria-label="Scanned" max={1} value={cursor === null ? 1 : 1 - (leftOffsets ?? 1) / (totalOffsets || 1)} />
        <output aria-label="Search">
          {state}: {format.count(dropped + records.length)} found in {format.bytes(scannedBytes)}{cursor ? `, ${format.plural(leftOffsets ?? 0, "offset")} left` : ""}
        </output>
      </div>
      {error && <ErrorNotice error={error} />}
      {!progress.complete && <p class="stale-note">Incomplete: a partition did not answer, or has a batch that cannot be read.</p>}
      {dropped > 0 && <p class="stale-note">The first {format.count(dropped)} found are no longer shown.</p>}
      <HiddenRecords topic={start.name} offsets={hiddenOffsets} />
      {undecoded > 0 && <p class="stale-note">{format.plural(undecoded, "record")} with a schema ID could not be decoded, so only the bytes were searched. Open one to see why.</p>}
      <RecordTable topic={start.name} records={records} empty={cursor === null && hiddenOffsets + undecoded === 0 && progress.complete ? "No record matches." : "No match so far."} />
    </Card>
  );
}
