// A topic's records: the latest, from an offset or a time, or live.
import type { JSX } from "preact";
import { useState } from "preact/hooks";

import { Badge, Card } from "../components/Layout";
import { ErrorNotice, Loaded } from "../components/Loaded";
import type { Schemas } from "../lib/api";
import * as format from "../lib/format";
import { usePoll } from "../lib/poll";
import { navigate, useRoute } from "../lib/router";
import { useStream } from "../lib/stream";
import { RecordTable } from "./RecordTable";

const PAGE_RECORDS = 50;
const LIVE_RECORDS = 200;

interface Selection {
  name: string;
  partition?: number;
  isolation?: "read_uncommitted";
}

function numberOf(text: string | undefined): number | undefined {
  return text === undefined || text === "" ? undefined : Number(text);
}

function Stored({ name, partition, isolation }: Selection): JSX.Element {
  const route = useRoute();
  const [offset, time_ms] = [numberOf(route.query.offset), numberOf(route.query.time)];
  const latest = offset === undefined && time_ms === undefined;
  const polled = usePoll("/topic/records", { name, partition, isolation, offset, time_ms, limit: PAGE_RECORDS }, 0);
  const last = polled.data?.records.at(-1);
  return (
    <Card title={latest ? "Latest records, newest first" : "Records, oldest first"} actions={<button type="button" onClick={polled.refresh}>Refresh</button>}>
      <Loaded of={polled}>
        {({ records, complete }) => (
          <>
            {!complete && <p class="stale-note">Incomplete: a partition did not answer, or the read reached its limit on time or size.</p>}
            <RecordTable records={latest ? [...records].reverse() : records} empty={latest ? "There are no records." : "There are no records from here on."} />
            {!latest && last && partition !== undefined && (records.length === PAGE_RECORDS || !complete) && (
              <nav class="pager" aria-label="Pages"><a class="button" href={route.with({ offset: last.offset + 1, time: null })}>Next page</a></nav>
            )}
          </>
        )}
      </Loaded>
    </Card>
  );
}

function Live(selection: Selection): JSX.Element {
  const [paused, setPaused] = useState(false);
  const [seen, setSeen] = useState({ records: [] as Schemas["Record"][], skipped: 0, connections: 0 });
  const stream = useStream("/topic/tail", paused ? null : selection, (line, first) => {
    if (!first && line.records.length === 0 && line.skipped === 0) return;
    setSeen(({ records, skipped, connections }) => ({
      records: [...[...line.records].reverse(), ...records].slice(0, LIVE_RECORDS),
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
      {seen.skipped > 0 && <p class="stale-note">{format.plural(seen.skipped, "record")} left out to keep up.</p>}
      {seen.connections > 1 && <p class="stale-note">Records from while this page was paused, hidden or disconnected are left out.</p>}
      <RecordTable records={seen.records} empty="Waiting for records." />
    </Card>
  );
}

function StartForm({ partitions }: { partitions: number }): JSX.Element {
  const route = useRoute();
  const { partition, offset, time, live } = route.query;
  const [start, setStart] = useState(live !== undefined ? "live" : offset !== undefined ? "offset" : time !== undefined ? "time" : "latest");
  const [isolation, setIsolation] = useState(route.query.isolation ?? "");
  const show = (event: JSX.TargetedSubmitEvent<HTMLFormElement>): void => {
    event.preventDefault();
    const form = new FormData(event.currentTarget);
    const field = (name: string): string | null => (form.get(name) as string | null) || null;
    const chosenTime = field("time");
    navigate(route.with({
      partition: field("partition"),
      isolation: isolation || null,
      offset: field("offset"),
      time: chosenTime === null ? null : new Date(chosenTime).getTime(),
      live: start === "live" ? 1 : null,
    }));
  };
  return (
    <form class="toolbar" onSubmit={show}>
      <label>Partition <input class="short" name="partition" type="number" min={0} max={partitions - 1} placeholder="all" defaultValue={partition} /></label>
      <label>
        Start{" "}
        <select value={start} onChange={(event) => { setStart(event.currentTarget.value); }}>
          <option value="latest">Latest</option>
          <option value="offset">From an offset</option>
          <option value="time">From a time</option>
          <option value="live">Live</option>
        </select>
      </label>
      {start === "offset" && <label>Offset <input required name="offset" type="number" min={0} defaultValue={offset} /></label>}
      {start === "time" && (
        <label>
          Time ({format.zoneName()}){" "}
          <input required name="time" type="datetime-local" step={1} defaultValue={format.localDateTime(numberOf(time) ?? Date.now()).replace(" ", "T")} />
        </label>
      )}
      <label>
        Isolation{" "}
        <select value={isolation} onChange={(event) => { setIsolation(event.currentTarget.value); }}>
          <option value="">Read committed</option>
          <option value="read_uncommitted">Read uncommitted</option>
        </select>
      </label>
      <button type="submit" class="primary">Show</button>
    </form>
  );
}

export function Records({ name, partitions }: { name: string; partitions: number }): JSX.Element {
  const route = useRoute();
  const isolation = route.query.isolation === "read_uncommitted" ? "read_uncommitted" : undefined;
  const selection: Selection = { name, partition: numberOf(route.query.partition), isolation };
  return (
    <>
      <StartForm key={route.url} partitions={partitions} />
      {route.query.live === undefined ? <Stored {...selection} /> : <Live key={`live ${route.url}`} {...selection} />}
    </>
  );
}
