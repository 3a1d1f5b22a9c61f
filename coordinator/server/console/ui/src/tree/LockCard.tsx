// Who holds the lock or leads the election at a znode, and who waits.
import type { JSX } from "preact";

import { Badge, Card } from "../components/Layout";
import { Loaded } from "../components/Loaded";
import { Table, type Column } from "../components/Table";
import { SessionLink, Text } from "../components/Text";
import type { Schemas } from "../lib/api";
import * as format from "../lib/format";
import type { Polled } from "../lib/poll";
import { childPath, treeHref } from "./paths";

const LABEL_CHARACTERS_MAX = 60;

/** Recipes keep the client's identifier in the contender's data. */
function label({ name, data }: Schemas["Contender"]): string {
  return data?.text?.trim() && data.text.length <= LABEL_CHARACTERS_MAX ? data.text : name;
}

function columns(path: string): Column<Schemas["Contender"]>[] {
  return [
    { title: "State", value: (row) => (row.holds ? "Holds" : "Waits"), cell: ({ holds, kind }) => <Badge tone={holds ? "ok" : "neutral"}>{holds ? "Holds" : "Waits"}{kind !== "exclusive" && ` (${kind})`}</Badge> },
    { title: "Contender", value: (row) => label(row), cell: (row) => <a class="mono" href={treeHref(childPath(path, row.name))}><Text value={label(row)} /></a> },
    { title: "Session", value: (row) => row.session, cell: ({ session, since_ms: since }) => (since === null ? <span class="muted">hidden by an ACL</span> : <SessionLink id={session} />) },
    { title: "Joined the queue", optional: true, numeric: true, value: (row) => row.since_ms, cell: (row) => format.dateTime(row.since_ms) },
  ];
}

export function LockCard({ path, lock }: { path: string; lock: Polled<Schemas["Lock"]> }): JSX.Element | null {
  if (lock.data?.complete === false) return <p class="muted">This znode has too many children to tell whether it is a lock.</p>;
  if (!lock.data?.total) return null;
  const { contenders, total } = lock.data;
  const summary = `${contenders.length < total ? `The first ${format.count(contenders.length)} of ` : ""}${format.plural(total, "contender")}`;
  return (
    <Card title="Lock or election" actions={<span class="muted">{summary}</span>}>
      <Loaded of={lock}>
        {() => <div class="tall"><Table label="Contenders" columns={columns(path)} rows={contenders} rowKey={({ name }) => name} empty="" /></div>}
      </Loaded>
    </Card>
  );
}
