// Throughput and latency of the last 15 minutes, with elections marked.
import type { JSX } from "preact";

import { Chart } from "../components/Chart";
import { Card } from "../components/Layout";
import { Loaded, MissingServers } from "../components/Loaded";
import { get, type Schemas } from "../lib/api";
import * as format from "../lib/format";
import { useLoader } from "../lib/poll";

type History = Schemas["History"];

const KEPT_MS = 15 * 60_000;

async function extend(signal: AbortSignal, previous?: History): Promise<History> {
  const known = previous?.samples ?? [];
  const history = await get("/history", { since_ms: known.at(-1)?.time_ms }, signal);
  const samples = [...known, ...history.samples];
  const newest = samples.at(-1)?.time_ms ?? 0;
  return { ...history, samples: samples.filter(({ time_ms }) => time_ms > newest - KEPT_MS) };
}

function axesOf({ samples, elections }: History): { timesMs: number[]; marks: { timeMs: number; label: string }[] } {
  return {
    timesMs: samples.map(({ time_ms }) => time_ms),
    marks: elections.map(({ time_ms, leader_id }) => ({ timeMs: time_ms, label: `server ${String(leader_id)} elected` })),
  };
}

export function HistoryCharts(): JSX.Element {
  const history = useLoader("history", extend, 1000);
  const election = history.data?.elections.at(-1);
  return (
    <div class="columns">
      <Card title="Operations per second" actions={history.data && <MissingServers ids={history.data.missing_servers} />}>
        <Loaded of={history}>
          {(data) => (
            <Chart label="Reads and writes per second" {...axesOf(data)} formatValue={format.compact} series={[
              { label: "Reads", color: 1, values: data.samples.map(({ reads }) => reads) },
              { label: "Writes", color: 2, values: data.samples.map(({ writes }) => writes) },
            ]} />
          )}
        </Loaded>
      </Card>
      <Card
        title="Latency"
        actions={election && <span class="muted">Last election: server {election.leader_id} at {format.time(election.time_ms)}</span>}
      >
        <Loaded of={history}>
          {(data) => (
            <Chart label="Latency of reads and writes" {...axesOf(data)} formatValue={format.duration} series={[
              { label: "Read p99", color: 1, values: data.samples.map(({ read_p99_ms }) => read_p99_ms) },
              { label: "Write p50", color: 2, dashed: true, values: data.samples.map(({ write_p50_ms }) => write_p50_ms) },
              { label: "Write p99", color: 2, values: data.samples.map(({ write_p99_ms }) => write_p99_ms) },
            ]} />
          )}
        </Loaded>
      </Card>
    </div>
  );
}
