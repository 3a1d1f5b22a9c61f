// Records as rows, each of which opens to its whole key, value and headers.
import "./records.css";

import type { JSX } from "preact";
import { useState } from "preact/hooks";

import { DataView } from "../components/DataView";
import { Table, type Column } from "../components/Table";
import { Text } from "../components/Text";
import type { Schemas } from "../lib/api";
import * as format from "../lib/format";

type KafkaRecord = Schemas["Record"];

function Preview({ bytes, length }: { bytes: Schemas["Bytes"] | null; length: number }): JSX.Element {
  if (bytes === null) return <span class="muted">null</span>;
  if (bytes.text === undefined) return <span class="muted">{format.bytes(bytes.size)} of binary data</span>;
  if (bytes.size === 0) return <span class="muted">empty</span>;
  return <span class="mono"><Text value={bytes.text.slice(0, length)} />{bytes.text.length > length && "…"}</span>;
}

function Value({ record }: { record: KafkaRecord }): JSX.Element {
  const [open, setOpen] = useState(false);
  return (
    <details class="record" onToggle={(event) => { setOpen(event.currentTarget.open); }}>
      <summary><Preview bytes={record.value} length={100} /></summary>
      {open && (
        <>
          {record.key && <><h3>Key</h3><DataView label="Key" bytes={record.key} /></>}
          {record.value && <><h3>Value</h3><DataView label="Value" bytes={record.value} /></>}
          <h3>{format.plural(record.headers.length, "header")}</h3>
          {record.headers.map(({ name, value }, index) => <p key={index}><Text value={name} />: <Preview bytes={value} length={1000} /></p>)}
        </>
      )}
    </details>
  );
}

const COLUMNS: Column<KafkaRecord>[] = [
  { title: "Partition", numeric: true, cell: ({ partition }) => partition },
  { title: "Offset", numeric: true, cell: ({ offset }) => offset },
  { title: "Time", optional: true, cell: ({ time_ms }) => <span class="nowrap">{format.dateTime(time_ms)}</span> },
  { title: "Key", optional: true, cell: ({ key }) => <Preview bytes={key} length={40} /> },
  { title: "Value", cell: (record) => <Value record={record} /> },
];

export function RecordTable({ records, empty }: { records: KafkaRecord[]; empty: string }): JSX.Element {
  return (
    <div class="records">
      <Table label="Records" columns={COLUMNS} rows={records} rowKey={({ partition, offset }) => [partition, offset].join()} empty={empty} />
    </div>
  );
}
