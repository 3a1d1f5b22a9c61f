// What happens at a znode: the changes of its subtree, and who watches it.
import type { JSX } from "preact";
import { useState } from "preact/hooks";

import { Badge, Card } from "../components/Layout";
import { Loaded, MissingServers } from "../components/Loaded";
import { Table, type Column } from "../components/Table";
import { PathLink, SessionLink } from "../components/Text";
import type { Schemas } from "../lib/api";
import * as format from "../lib/format";
import { usePoll, type Polled } from "../lib/poll";

// Polling costs the same however busy the subtree is; a recursive watch would send the browser every write.
const CHANGES_POLL_MS = 1000;
const WATCHERS_POLL_MS = 3000;

function ChangeTime({ time }: { time?: number }): JSX.Element {
  if (time === undefined) return <span class="muted">unknown</span>;
  return <span class="nowrap">{format.time(time)}</span>;
}

const TONES = { created: "ok", deleted: "critical", changed: "accent", children: "neutral" } as const;
const CHANGE_COLUMNS: Column<Schemas["Change"]>[] = [
  { title: "Time", value: (row) => row.time_ms, cell: ({ time_ms: time }) => <ChangeTime time={time} /> },
  { title: "Change", value: (row) => row.type, cell: ({ type }) => <Badge tone={TONES[type]}>{type}</Badge> },
  { title: "Path", value: (row) => row.path, cell: ({ path }) => <PathLink path={path} /> },
  { title: "zxid", optional: true, numeric: true, value: (row) => Number(row.zxid), cell: ({ zxid }) => <code class="muted">{zxid}</code> },
];
const WATCHER_COLUMNS: Column<Schemas["Watcher"]>[] = [
  { title: "Session", value: (row) => row.session, cell: ({ session }) => <SessionLink id={session} /> },
  { title: "Client", value: (row) => row.address },
  { title: "Kind", value: (row) => row.kind },
  { title: "Set on", optional: true, value: (row) => row.path, cell: ({ path }) => <PathLink path={path} /> },
  { title: "Server", optional: true, numeric: true, value: (row) => row.server_id },
];

export function ChangesCard({ path }: { path: string }): JSX.Element {
  const [paused, setPaused] = useState<Polled<Schemas["Changes"]>>();
  const polled = usePoll("/znode/changes", { path }, paused ? 0 : CHANGES_POLL_MS);
  const actions = (
    <>
      <span class="muted">{paused ? "Paused" : "The latest 100 in this subtree"}</span>
      <button type="button" onClick={() => { setPaused(paused ? undefined : polled); }}>{paused ? "Resume" : "Pause"}</button>
    </>
  );
  return (
    <Card title="Recent changes" actions={actions}>
      <Loaded of={paused ?? polled}>
        {({ changes }) => (
          <Table label="Recent changes" columns={CHANGE_COLUMNS} rows={changes} rowKey={(_, index) => index} empty="This server remembers no change in this subtree." />
        )}
      </Loaded>
    </Card>
  );
}

export function WatchersCard({ path }: { path: string }): JSX.Element {
  const polled = usePoll("/znode/watchers", { path }, WATCHERS_POLL_MS);
  return (
    <Card title="Watchers" actions={<span class="muted">An open console page counts as a stream</span>}>
      <Loaded of={polled}>
        {({ watchers, total, missing_servers: missing }) => (
          <>
            <MissingServers ids={missing} />
            <Table label="Watchers" columns={WATCHER_COLUMNS} rows={watchers} rowKey={(_, index) => index} empty="Nobody watches this znode." />
            {total > watchers.length && <p class="muted padded">The first {format.count(watchers.length)} of {format.count(total)}.</p>}
          </>
        )}
      </Loaded>
    </Card>
  );
}
