// The subjects of the schema registry, and the versions of one.
import type { JSX } from "preact";

import { DataView } from "../components/DataView";
import { Card, Fields, PageHeader } from "../components/Layout";
import { Loaded } from "../components/Loaded";
import { Table, type Column } from "../components/Table";
import { Text } from "../components/Text";
import * as format from "../lib/format";
import { usePoll } from "../lib/poll";
import { href, navigate, useRoute } from "../lib/router";

const COLUMNS: Column<string>[] = [
  { title: "Subject", value: (subject) => subject, cell: (subject) => <a href={href("schema", { subject })}><Text value={subject} /></a> },
];

export function SchemasPage(): JSX.Element {
  return (
    <>
      <PageHeader title="Schemas" heading={<><a href={href("topics")}>Topics</a> / Schemas</>} />
      <Loaded of={usePoll("/schemas", {}, 0)}>
        {({ subjects }) => (
          <Card title={format.plural(subjects.length, "subject")}>
            <Table main label="Subjects" columns={COLUMNS} rows={subjects} rowKey={(subject) => subject} empty="The schema registry has no subjects." />
          </Card>
        )}
      </Loaded>
    </>
  );
}

export function SchemaPage(): JSX.Element {
  const route = useRoute();
  const { subject = "", version: wanted } = route.query;
  return (
    <>
      <PageHeader title={subject} heading={<><a href={href("schemas")}>Schemas</a> / <Text value={subject} /></>} />
      <Loaded of={usePoll("/schema", { subject, version: wanted === undefined ? undefined : Number(wanted) }, 0)}>
        {({ version, versions, id, type, schema }) => (
          <Card title="Schema" actions={(
            <label>
              Version{" "}
              <select value={version} onChange={(event) => { navigate(route.with({ version: event.currentTarget.value })); }}>
                {versions.map((each) => <option key={each} value={each}>{each}</option>)}
              </select>
            </label>
          )}>
            <Fields items={[["Schema ID", id], ["Format", <Text key="type" value={type} />]]} />
            <div class="padded"><DataView label="Text" bytes={schema} fileName={`schema-${String(id)}.txt`} /></div>
          </Card>
        )}
      </Loaded>
    </>
  );
}
