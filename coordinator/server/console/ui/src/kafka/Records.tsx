// A topic's records: in pages, by a search, or live.
import type { JSX, TargetedSubmitEvent } from "preact";
import { useState } from "preact/hooks";

import { Advice } from "../components/Health";
import { Badge, Card } from "../components/Layout";
import { ErrorNotice, Loaded } from "../components/Loaded";
import { ApiError, toApiError, type QueryOf, type Schemas } from "../lib/api";
import * as format from "../lib/format";
import { usePoll } from "../lib/poll";
import { navigate, useRoute } from "../lib/router";
import { useStream } from "../lib/stream";
import { invalid } from "./ChangeDialog";
import { RecordSearch } from "./RecordSearch";
import { HiddenRecords, RecordTable } from "./RecordTable";
import { withoutUnit } from "./settings";
import { parseTime, TimeField } from "./time";

const PAGE_RECORDS = 50;
const LIVE_RECORDS = 200;
const MIB = 2 ** 20; // the unit of `scan` in the page's address
const DEFAULT_SCAN_BYTES = 1024 * MIB;

interface Selection {
  name: string;
  partition?: number;
  isolation?: "read_uncommitted";
}

function numberOf(text: string | undefined): number | undefined {
  return text === undefined || text === "" ? undefined : Number(text);
}

/** Reads a size with the parser of `synod`. Rejects with an ApiError. */
async function parseScanLimit(typed: string): Promise<number> {
  const plain = await withoutUnit("scan.bytes", typed).catch((error: unknown) => {
    // The server's message would name a setting.
    if (error instanceof ApiError && error.code === "BadArguments") return "0";
    throw error;
  });
  const bytes = Math.ceil(Number(plain));
  if (!(bytes > 0)) throw invalid(`“${typed}” is not a size above 0; write one such as 500M or 10GB.`);
  return bytes;
}

function Stored({ query }: { query: QueryOf<"/topic/records"> }): JSX.Element {
  const route = useRoute();
  const { after, before } = route.query;
  const position = after === undefined && before === undefined ? {} : { after, before, offset: undefined, time_ms: undefined };
  const polled = usePoll("/topic/records", { ...query, ...position, limit: PAGE_RECORDS }, 0);
  const newestFirst = query.offset === undefined && query.time_ms === undefined;
  const pager = polled.data && (
    <>
      {polled.data.older !== null && <a class="button" href={route.with({ before: polled.data.older, after: null })}>Older</a>}
      {polled.data.newer !== null && <a class="button" href={route.with({ after: polled.data.newer, before: null })}>Newer</a>}
    </>
  );
  return (
    <Card title={`Records, ${newestFirst ? "newest" : "oldest"} first`} actions={<>{pager}<button type="button" onClick={polled.refresh}>Refresh</button></>}>
      <Loaded of={polled}>
        {({ records, complete, failure, offsets_hidden }) => (
          <>
            {!complete && <p class="stale-note">Incomplete: <Advice text={failure ?? "a partition did not answer, or the read reached its limit on time or size"} />.</p>}
            <HiddenRecords topic={query.name} offsets={offsets_hidden} />
            <RecordTable topic={query.name} records={newestFirst ? [...records].reverse() : records} empty="There are no records here." />
            <nav class="pager toolbar" aria-label="Pages">{pager}</nav>
          </>
        )}
      </Loaded>
    </Card>
  );
}

function Live(selection: Selection): JSX.Element {
  const [paused, setPaused] = useState(false);
  const [seen, setSeen] = useState({ records: [] as Schemas["Record"][], received: 0, skipped: 0, connections: 0 });
  const stream = useStream("/topic/tail", paused ? null : selection, (line, first) => {
    if (!first && line.records.length === 0 && line.skipped === 0) return;
    setSeen(({ records, received, skipped, connections }) => ({
      records: [...[...line.records].reverse(), ...records].slice(0, LIVE_RECORDS),
      received: received + line.records.length,
      skipped: skipped + line.skipped,
      connections: connections + Number(first),
    }));
  });
  return (
    <Card
      title="New records, newest first"
      actions={(
        <>
          <Badge tone={stream.live ? "ok" : "neutral"}>{stream.live ? "Live" : paused ? "Paused" : "Connecting"}</Badge>
          <button type="button" onClick={() => { setPaused(!paused); }}>{paused ? "Resume" : "Pause"}</button>
        </>
      )}
    >
      {stream.error && <ErrorNotice error={stream.error} />}
      {seen.received > LIVE_RECORDS && <p class="stale-note">Only the newest {LIVE_RECORDS} of {format.plural(seen.received, "record")} are shown.</p>}
      {seen.skipped > 0 && <p class="stale-note">{format.plural(seen.skipped, "record")} left out to keep up.</p>}
      {seen.connections > 1 && <p class="stale-note">Records from while this page was paused, hidden or disconnected are left out.</p>}
      <RecordTable live topic={selection.name} records={seen.records} empty="Waiting for records." />
    </Card>
  );
}

function StartForm({ partitions, onShow }: { partitions: number; onShow: () => void }): JSX.Element {
  const route = useRoute();
  const { partition, offset, time, live, key, value, header, exact, scan } = route.query;
  const unset = (key ?? value ?? header) === undefined ? "latest" : "oldest"; // a search reads forward
  const [start, setStart] = useState(live !== undefined ? "live" : offset === "0" ? "oldest" : offset !== undefined ? "offset" : time !== undefined ? "time" : unset);
  const [isolation, setIsolation] = useState(route.query.isolation ?? "");
  const [error, setError] = useState<ApiError>();
  const understood = time === undefined ? undefined : format.dateTime(Number(time));
  const show = async (event: TargetedSubmitEvent<HTMLFormElement>): Promise<void> => {
    event.preventDefault();
    const form = new FormData(event.currentTarget);
    const field = (name: string): string | null => (form.get(name) as string | null) || null;
    const typedTime = field("time");
    const typedScan = field("scan");
    setError(undefined);
    navigate(route.with({
      partition: field("partition"),
      isolation: isolation || null,
      offset: start === "oldest" ? 0 : field("offset"),
      time: typedTime === null ? null : await parseTime(typedTime),
      scan: typedScan === null ? null : await parseScanLimit(typedScan) / MIB,
      live: start === "live" ? 1 : null,
      ...Object.fromEntries(["key", "value", "header", "exact", "after", "before"].map((name) => [name, field(name)])),
    }));
    onShow();
  };
  return (
    <form class="toolbar" onSubmit={(event) => { show(event).catch((thrown: unknown) => { setError(toApiError(thrown)); }); }}>
      <label>Partition <input class="short" name="partition" type="number" min={0} max={partitions - 1} placeholder="all" defaultValue={partition} /></label>
      <label>
        Start{" "}
        <select value={start} onChange={(event) => { setStart(event.currentTarget.value); }}>
          <option value="latest">Latest</option>
          <option value="oldest">Oldest</option>
          <option value="offset">From an offset</option>
          <option value="time">From a time</option>
          <option value="live">Live</option>
        </select>
      </label>
      {start === "offset" && <label>Offset <input required name="offset" type="number" min={0} defaultValue={offset} /></label>}
      {start === "time" && <TimeField defaultValue={understood} />}
      <label>
        Isolation{" "}
        <select value={isolation} onChange={(event) => { setIsolation(event.currentTarget.value); }}>
          <option value="">Read committed</option>
          <option value="read_uncommitted">Read uncommitted</option>
        </select>
      </label>
      <div class="toolbar record-filters">
        {start !== "live" && (
          <>
            <input type="search" name="key" aria-label="Search in keys" placeholder="Key contains" spellcheck={false} defaultValue={key} />
            <input type="search" name="value" aria-label="Search in values" placeholder="Value contains" spellcheck={false} defaultValue={value} />
            <input type="search" name="header" aria-label="Search in headers" placeholder="Header: NAME or NAME=TEXT" spellcheck={false} defaultValue={header} />
            <label class="check"><input type="checkbox" name="exact" defaultChecked={exact !== undefined} /> Exact</label>
            <label>
              Scan at most{" "}
              <input size={12} name="scan" spellcheck={false} placeholder={format.bytes(DEFAULT_SCAN_BYTES)} defaultValue={scan && `${scan} MiB`} />
            </label>
          </>
        )}
        <button type="submit" class="primary">Show</button>
      </div>
      {error ? <ErrorNotice error={error} /> : understood && <output class="muted" aria-label="Start">Reading from {understood}</output>}
    </form>
  );
}

export function Records({ name, partitions }: { name: string; partitions: number }): JSX.Element {
  const route = useRoute();
  const isolation = route.query.isolation === "read_uncommitted" ? "read_uncommitted" : undefined;
  const selection: Selection = { name, partition: numberOf(route.query.partition), isolation };
  const { key, value, header, exact, offset, time, scan, live } = route.query;
  const query = { ...selection, offset: numberOf(offset), time_ms: numberOf(time) };
  // A view starts again when the form is sent, but not when its table is sorted.
  const [shows, setShows] = useState(0);
  const view = JSON.stringify([query, key, value, header, exact, scan, live]);
  const instance = `${String(shows)} ${view}`;
  const limitBytes = Math.max(1, Math.floor(Number(scan) * MIB) || DEFAULT_SCAN_BYTES);
  return (
    <>
      <StartForm key={view} partitions={partitions} onShow={() => { setShows(shows + 1); }} />
      {live !== undefined ? <Live key={instance} {...selection} />
        : (key ?? value ?? header) === undefined ? <Stored key={instance} query={query} />
        : <RecordSearch key={instance} query={{ ...query, key, value, header, exact: exact !== undefined }} limitBytes={limitBytes} />}
    </>
  );
}
