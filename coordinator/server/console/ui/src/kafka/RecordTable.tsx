// Records as rows, each of which opens to its whole key, value and headers.
import "./records.css";

import { Fragment, type JSX } from "preact";
import { useState } from "preact/hooks";

import { DataView } from "../components/DataView";
import { ErrorNotice } from "../components/Loaded";
import { Table, type Column } from "../components/Table";
import { Text } from "../components/Text";
import { ApiError, open, toApiError, type QueryOf, type Schemas } from "../lib/api";
import { toApi } from "../lib/bytes";
import * as format from "../lib/format";
import { href } from "../lib/router";

type KafkaRecord = Schemas["Record"];

function Preview({ bytes, length }: { bytes: Schemas["Bytes"] | null; length: number }): JSX.Element {
  if (bytes === null) return <span class="muted">null</span>;
  if (bytes.text === undefined) return <span class="muted">{format.bytes(bytes.size)} of binary data</span>;
  if (bytes.size === 0) return <span class="muted">empty</span>;
  return <span class="mono"><Text value={bytes.text.slice(0, length)} />{bytes.text.length > length && "…"}</span>;
}

/** A page of records has only the beginning of a large field. */
function Field({ label, bytes, query }: { label: string; bytes: Schemas["Bytes"]; query: QueryOf<"/topic/record"> }): JSX.Element {
  const [{ whole, error, busy }, setState] = useState<{ whole?: Schemas["Bytes"]; error?: ApiError; busy?: boolean }>({});
  const load = async (): Promise<void> => {
    setState({ busy: true });
    try {
      const data = new Uint8Array(await (await open("get", "/topic/record", query)).arrayBuffer());
      if (data.length !== bytes.size) throw new ApiError("Unavailable", `Only ${format.bytes(data.length)} arrived. Try again.`);
      setState({ whole: toApi(data) });
    } catch (thrown) {
      setState({ error: toApiError(thrown) });
    }
  };
  return (
    <>
      <DataView label={label} bytes={whole ?? bytes} fileName={[query.name, query.partition, query.offset, query.part].join("-")} />
      {bytes.truncated && !whole && <button type="button" disabled={busy} onClick={() => void load()}>Load all {format.bytes(bytes.size)}</button>}
      {error && <ErrorNotice error={error} />}
    </>
  );
}

function Value({ topic, record: { partition, offset, key, value, headers } }: { topic: string; record: KafkaRecord }): JSX.Element {
  const [opened, setOpened] = useState(false);
  const at = { name: topic, partition, offset };
  return (
    <details class="record" onToggle={(event) => { setOpened(event.currentTarget.open); }}>
      <summary><Preview bytes={value} length={100} /></summary>
      {opened && (
        <>
          {key && <><h3>Key</h3><Field label="Key" bytes={key} query={{ ...at, part: "key" }} /></>}
          {value && <><h3>Value</h3><Field label="Value" bytes={value} query={{ ...at, part: "value" }} /></>}
          <h3>{format.plural(headers.length, "header")}</h3>
          {headers.map((header, index) => (
            <Fragment key={index}>
              <p><Text value={header.name} />: <Preview bytes={header.value} length={200} /></p>
              {header.value && (header.value.text === undefined || header.value.size > 200) && (
                <Field label="Header" bytes={header.value} query={{ ...at, part: "header", header: index }} />
              )}
            </Fragment>
          ))}
        </>
      )}
    </details>
  );
}

/** Stored records are filtered by a search instead. */
export function RecordTable({ topic, records, empty, live }: { topic: string; records: KafkaRecord[]; empty: string; live?: boolean }): JSX.Element {
  const columns: Column<KafkaRecord>[] = [
    { title: "Partition", numeric: true, value: ({ partition }) => partition },
    {
      title: "Offset", numeric: true, value: ({ offset }) => offset,
      cell: ({ partition, offset }) => <a href={href("topic", { name: topic, tab: "records", partition, offset })}>{offset}</a>,
    },
    { title: "Time", optional: true, value: ({ time_ms }) => time_ms, cell: ({ time_ms }) => <span class="nowrap">{format.dateTime(time_ms)}</span> },
    { title: "Key", optional: true, value: ({ key }) => key?.text, cell: ({ key }) => <Preview bytes={key} length={40} /> },
    { title: "Value", value: ({ value }) => value?.text, cell: (record) => <Value topic={topic} record={record} /> },
  ];
  return (
    <div class="records">
      <Table unfiltered={!live} label="Records" columns={columns} rows={records} rowKey={({ partition, offset }) => [partition, offset].join()} empty={empty} />
    </div>
  );
}
