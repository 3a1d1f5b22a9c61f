// Who causes the load.
import type { JSX } from "preact";

import { Card, Notice, PageHeader, Stats, Tabs, useChoice } from "../components/Layout";
import { Loaded, MissingServers } from "../components/Loaded";
import { Table, type Column } from "../components/Table";
import { PathLink, SessionLink, Text } from "../components/Text";
import type { Schemas } from "../lib/api";
import * as format from "../lib/format";
import { usePoll } from "../lib/poll";
import { href, useRoute } from "../lib/router";
import { LimitsCard } from "./Limits";

const ORDERS = [["operations", "Operations"], ["reads", "Reads"], ["writes", "Writes"], ["bytes", "Bytes"], ["watches", "Watches"]] as const;
const SIZES = [["znodes", "By znodes"], ["bytes", "By bytes"]] as const;
const ROWS = 12;

/** The page asks for one row more than it shows. */
function MoreRows({ rows, which }: { rows: unknown[]; which: string }): JSX.Element | null {
  return rows.length > ROWS ? <p class="muted padded">Only the {ROWS} {which} are shown.</p> : null;
}

function rateColumns<Row extends { rates: Schemas["Rates"] }>(by: string): Column<Row>[] {
  const optional = (name: string): boolean => (by === "operations" ? name !== "reads" && name !== "writes" : by !== name);
  return [
    { title: "Reads/s", numeric: true, optional: optional("reads"), value: (row) => row.rates.reads, cell: ({ rates }) => format.rate(rates.reads) },
    { title: "Writes/s", numeric: true, optional: optional("writes"), value: (row) => row.rates.writes, cell: ({ rates }) => format.rate(rates.writes) },
    { title: "Bytes/s", numeric: true, optional: optional("bytes"), value: (row) => row.rates.bytes, cell: ({ rates }) => format.bytes(rates.bytes) },
    { title: "Watches/s", numeric: true, optional: optional("watches"), value: (row) => row.rates.watches, cell: ({ rates }) => format.rate(rates.watches) },
  ];
}

function Client({ session, address, identities }: Schemas["ClientLoad"]): JSX.Element {
  const names = identities.filter((identity) => !identity.startsWith("ip:"));
  return <><SessionLink id={session} /> <span class="muted"><Text value={[address, ...names].join(" ") + format.moreIdentities(identities)} /></span></>;
}

function Busiest({ load, by }: { load: Schemas["Load"]; by: string }): JSX.Element {
  if (!load.enabled) return <Notice tone="neutral">Load accounting is off. Set loadAccounting=true on the servers to turn it on.</Notice>;
  const period = `the last ${String(Math.round(load.window_seconds))} seconds`;
  return (
    <>
      <MissingServers ids={load.missing_servers} />
      <Stats items={[
        ["Reads per second", format.rate(load.total.reads)],
        ["Writes per second", format.rate(load.total.writes)],
        ["Bytes per second", format.bytes(load.total.bytes)],
        ["Watches set and fired per second", format.rate(load.total.watches)],
      ]} />
      <div class="columns">
        <Card title="Busiest paths" actions={<span class="muted">Estimates for {period}</span>}>
          <Table label="Busiest paths" rows={load.paths.slice(0, ROWS)} rowKey={({ path }, index) => path ?? index} empty={`Nothing in ${period}.`}
            columns={[{ title: "Path", value: (row) => row.path, cell: ({ path }) => <PathLink path={path} /> }, ...rateColumns<Schemas["PathLoad"]>(by)]} />
          <MoreRows rows={load.paths} which="busiest" />
        </Card>
        <Card title="Busiest clients">
          <Table label="Busiest clients" rows={load.clients.slice(0, ROWS)} empty={`Nothing in ${period}.`}
            rowKey={({ session, address, server_id }) => [session, address, server_id].join()}
            columns={[{ title: "Client", value: (row) => [row.session, row.address, ...row.identities].join(" "), cell: (client) => <Client {...client} /> }, ...rateColumns<Schemas["ClientLoad"]>(by)]} />
          <MoreRows rows={load.clients} which="busiest" />
        </Card>
      </div>
    </>
  );
}

function LargestSubtrees(): JSX.Element {
  const route = useRoute();
  const path = route.query.below ?? "/";
  const subtrees = usePoll("/subtrees", { path, by: useChoice("size", SIZES), limit: ROWS + 1 }, 15_000);
  const columns: Column<Schemas["Subtree"]>[] = [
    { title: "Subtree", value: (row) => row.path, cell: (row) => <a class="mono" href={row.znodes > 1 ? route.with({ below: row.path }) : href("tree", { path: row.path })}><Text value={row.path} /></a> },
    { title: "Znodes", numeric: true, value: (row) => row.znodes },
    { title: "Size", numeric: true, value: (row) => row.bytes, cell: ({ bytes }) => format.bytes(bytes) },
  ];
  return (
    <Card title="Largest subtrees" actions={<Tabs small label="Order of subtrees" parameter="size" choices={SIZES} />}>
      {path !== "/" && (
        <p class="toolbar padded">
          <a class="button" href={route.with({ below: path.slice(0, path.lastIndexOf("/")) || null })}>Up</a> Below <PathLink path={path} />
        </p>
      )}
      <Loaded of={subtrees}>
        {(data) => (
          <>
            {!data.complete && <p class="stale-note">Incomplete: this znode has too many children to compare them all.</p>}
            <Table label="Largest subtrees" columns={columns} rows={data.subtrees.slice(0, ROWS)} rowKey={(row) => row.path} empty="This znode has no children." />
            <MoreRows rows={data.subtrees} which="largest" />
          </>
        )}
      </Loaded>
    </Card>
  );
}

const SLOW_COLUMNS: Column<Schemas["SlowOperation"]>[] = [
  { title: "Time", value: (row) => row.time_ms, cell: ({ time_ms }) => <span title={format.dateTime(time_ms)}>{format.time(time_ms)}</span> },
  { title: "Operation", value: (row) => `${row.operation} ${row.path ?? ""}`, cell: ({ operation, path }) => <>{operation} {path !== "" && <PathLink path={path} />}</> },
  { title: "Session", optional: true, value: (row) => row.session, cell: ({ session }) => <SessionLink id={session} /> },
  { title: "Server", numeric: true, optional: true, value: (row) => row.server_id },
  { title: "Took", numeric: true, value: (row) => row.duration_ms, cell: ({ duration_ms }) => format.duration(duration_ms) },
];

function SlowOperations(): JSX.Element {
  const slow = usePoll("/slow", {}, 5000);
  return (
    <Card title="Slow operations" actions={<span class="muted">Only the latest are kept</span>}>
      <Loaded of={slow}>
        {(data) => (
          <>
            <MissingServers ids={data.missing_servers} />
            <div class="tall">
              <Table label="Slow operations" columns={SLOW_COLUMNS} rows={data.operations} rowKey={(_, index) => index} empty="No operation was slow." />
            </div>
          </>
        )}
      </Loaded>
    </Card>
  );
}

export function LoadPage(): JSX.Element {
  const by = useChoice("by", ORDERS);
  const load = usePoll("/load", { by, limit: ROWS + 1 }, 2000);
  const refused = load.error?.temporary === false;
  return (
    <>
      <PageHeader title="Load"><Tabs small label="Order" parameter="by" choices={ORDERS} /></PageHeader>
      <Loaded of={load}>{(data) => <Busiest load={data} by={by} />}</Loaded>
      {!refused && <LimitsCard />}
      {!refused && <div class="columns"><LargestSubtrees /><SlowOperations /></div>}
    </>
  );
}
