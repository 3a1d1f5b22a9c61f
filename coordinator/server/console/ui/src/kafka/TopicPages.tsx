// The list of topics, and one topic.
import type { JSX } from "preact";

import { Badge, Card, PageHeader, Stats, Tabs, useChoice } from "../components/Layout";
import { Loaded } from "../components/Loaded";
import { Table, type Column } from "../components/Table";
import { Text } from "../components/Text";
import type { Schemas } from "../lib/api";
import * as format from "../lib/format";
import { usePoll } from "../lib/poll";
import { href, useRoute } from "../lib/router";
import { TopicLink } from "./links";
import { PagedTable, useNameFilter } from "./PagedTable";
import { Records } from "./Records";

type Partition = Schemas["Partition"];

const TABS = [["partitions", "Partitions"], ["records", "Records"], ["settings", "Settings"]] as const;

function TopicState({ offline, under_replicated }: Schemas["TopicSummary"]): JSX.Element {
  if (offline > 0) return <Badge tone="critical">{format.count(offline)} offline</Badge>;
  return under_replicated > 0 ? <Badge tone="warning">{format.count(under_replicated)} under-replicated</Badge> : <Badge tone="ok">in sync</Badge>;
}

const TOPIC_COLUMNS: Column<Schemas["TopicSummary"]>[] = [
  { title: "Topic", cell: ({ name }) => <TopicLink name={name} /> },
  { title: "State", cell: (topic) => <TopicState {...topic} /> },
  { title: "Partitions", numeric: true, optional: true, cell: ({ partitions }) => format.count(partitions) },
  { title: "Replication factor", numeric: true, optional: true, cell: ({ replication_factor }) => replication_factor },
  { title: "Size", numeric: true, cell: ({ size_bytes }) => format.bytes(size_bytes) },
];

export function TopicsPage(): JSX.Element {
  const polled = usePoll("/topics", {}, 5000);
  const [filter, matches] = useNameFilter();
  return (
    <>
      <PageHeader title="Topics" />
      <Loaded of={polled}>
        {({ topics }) => (
          <Card title={format.plural(topics.length, "topic")} actions={filter}>
            <PagedTable label="Topics" columns={TOPIC_COLUMNS} rows={topics.filter(matches)} rowKey={({ name }) => name}
              empty={topics.length > 0 ? "No topic matches the filter." : <>There are no topics. Create one with <code>synod topic create</code>.</>} />
          </Card>
        )}
      </Loaded>
    </>
  );
}

function Partitions({ name, partitions }: Schemas["Topic"]): JSX.Element {
  const columns: Column<Partition>[] = [
    { title: "Partition", cell: ({ id }) => <a href={href("topic", { name, tab: "records", partition: id })} aria-label={`Records of partition ${String(id)}`}>{id}</a> },
    { title: "Leader", cell: ({ leader }) => leader ?? <Badge tone="critical">none</Badge> },
    { title: "Replicas", optional: true, cell: ({ replicas }) => replicas.join(", ") },
    {
      title: "In sync",
      cell: ({ in_sync, replicas }) => {
        const behind = replicas.filter((id) => !in_sync.includes(id));
        return <>{in_sync.join(", ")} {behind.length > 0 && <Badge tone="warning">not {behind.join(", ")}</Badge>}</>;
      },
    },
    { title: "Start offset", numeric: true, optional: true, cell: ({ start_offset }) => format.count(start_offset) },
    { title: "End offset", numeric: true, cell: ({ end_offset }) => format.count(end_offset) },
    { title: "Size", numeric: true, optional: true, cell: ({ size_bytes }) => format.bytes(size_bytes) },
  ];
  return <Card title="Partitions"><PagedTable label="Partitions" columns={columns} rows={partitions} rowKey={({ id }) => id} empty="There are none." /></Card>;
}

const SETTING_COLUMNS: Column<Schemas["Setting"]>[] = [
  { title: "Setting", cell: ({ name }) => <span class="mono"><Text value={name} /></span> },
  { title: "Value", cell: ({ value }) => <span class="mono"><Text value={value ?? "–"} /></span> },
  { title: "Source", cell: ({ is_default }) => (is_default ? <span class="muted">default</span> : <Badge tone="accent">topic</Badge>) },
];

/** Null if it is unknown for any partition. */
function total(partitions: Partition[], valueOf: (partition: Partition) => number | null): number | null {
  const values = partitions.map(valueOf);
  return values.includes(null) ? null : values.reduce<number>((sum, value) => sum + (value ?? 0), 0);
}

export function TopicPage(): JSX.Element {
  const { name = "" } = useRoute().query;
  const tab = useChoice("tab", TABS);
  const polled = usePoll("/topic", { name }, 3000);
  return (
    <>
      <PageHeader title={`Topic ${name}`} heading={<><a href={href("topics")}>Topics</a> / <Text value={name} /></>} />
      <Loaded of={polled}>
        {(topic) => (
          <>
            <Stats items={[
              ["Partitions", format.count(topic.partitions.length)],
              ["Under-replicated", format.count(topic.partitions.filter(({ in_sync, replicas }) => in_sync.length < replicas.length).length)],
              ["Offsets retained", format.count(total(topic.partitions, ({ start_offset: start, end_offset: end }) => (start === null || end === null ? null : end - start)))],
              ["Size of one replica", format.bytes(total(topic.partitions, ({ size_bytes }) => size_bytes))],
            ]} />
            <Tabs label="Views of the topic" parameter="tab" choices={TABS} reset={{ page: null, partition: null, offset: null, time: null, live: null }} />
            {tab === "partitions" && <Partitions {...topic} />}
            {tab === "records" && <Records name={name} partitions={topic.partitions.length} />}
            {tab === "settings" && (
              <Card title="Settings">
                <Table label="Settings" columns={SETTING_COLUMNS} rows={topic.settings} rowKey={(setting) => setting.name} empty="No broker sent them." />
              </Card>
            )}
          </>
        )}
      </Loaded>
    </>
  );
}
