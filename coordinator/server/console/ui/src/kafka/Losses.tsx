// The recorded losses of data.
import type { JSX } from "preact";

import { Badge, Card } from "../components/Layout";
import { Table, type Column } from "../components/Table";
import { Text } from "../components/Text";
import type { Schemas } from "../lib/api";
import * as format from "../lib/format";
import { BrokerLink } from "./links";

const stateOf = ({ acknowledged }: Schemas["Loss"]): string => (acknowledged ? "acknowledged" : "not acknowledged");

const COLUMNS: Column<Schemas["Loss"]>[] = [
  { title: "ID", value: ({ id }) => id, cell: ({ id }) => <span class="mono"><Text value={id} /></span> },
  { title: "State", value: stateOf, cell: (row) => <Badge tone={row.acknowledged ? "neutral" : "warning"}>{stateOf(row)}</Badge> },
  { title: "Kind", value: ({ kind, possible }) => (possible ? `${kind} (possible)` : kind) },
  { title: "Time", optional: true, value: ({ time_ms }) => time_ms, cell: ({ time_ms }) => format.dateTime(time_ms) },
  { title: "Broker", optional: true, value: ({ broker_id }) => broker_id, cell: ({ broker_id }) => (broker_id === null ? "–" : <BrokerLink id={broker_id} />) },
  { title: "Partitions", optional: true, value: ({ partitions }) => partitions },
  { title: "Reason", optional: true, value: ({ reason }) => reason },
];

export function LossesCard({ losses }: { losses: Schemas["Loss"][] }): JSX.Element | null {
  if (losses.length === 0) return null;
  return (
    <Card title="Data losses" actions={losses.some(({ acknowledged }) => !acknowledged) && <span class="muted">To end the warning: <code>synod loss acknowledge ID</code></span>}>
      <Table label="Data losses" columns={COLUMNS} rows={losses} rowKey={({ id }) => id} empty="No loss is recorded." />
    </Card>
  );
}
