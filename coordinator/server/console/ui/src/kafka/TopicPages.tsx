// The list of topics, and one topic.
import type { JSX } from "preact";

import { Badge, Card, Notice, PageHeader, Stats, Tabs, useChoice } from "../components/Layout";
import { Loaded } from "../components/Loaded";
import { Table, type Column } from "../components/Table";
import { Text } from "../components/Text";
import { send, type Schemas } from "../lib/api";
import * as format from "../lib/format";
import { usePoll } from "../lib/poll";
import { href, useRoute } from "../lib/router";
import { TransactionsCard } from "./BrokersPage";
import { DeleteTopic } from "./Deletions";
import { GroupsCard } from "./GroupPages";
import { BrokerLink, TopicLink } from "./links";
import { AddPartitions, DeleteRecords, ElectLeaders } from "./PartitionChanges";
import { Records } from "./Records";
import { EditSetting, SettingsTable, withSource } from "./settings";
import { CreateTopic, ProduceRecord } from "./TopicChanges";
import { Traffic } from "./Traffic";

type Partition = Schemas["Partition"];

const TABS = [["partitions", "Partitions"], ["records", "Records"], ["consumers", "Consumers"], ["traffic", "Traffic"], ["settings", "Settings"]] as const;

function TopicState({ offline, under_replicated }: Schemas["TopicSummary"]): JSX.Element {
  if (offline > 0) return <Badge tone="critical">{format.count(offline)} offline</Badge>;
  return under_replicated > 0 ? <Badge tone="warning">{format.count(under_replicated)} under-replicated</Badge> : <Badge tone="ok">in sync</Badge>;
}

function retentionText({ retention }: Schemas["TopicSummary"]): string {
  if (retention === null) return "–";
  const { ms, bytes, compact } = retention;
  const limits = [ms !== null && format.duration(ms), bytes !== null && `${format.bytes(bytes)} per partition`, compact && "compacted"];
  return limits.filter(Boolean).join(", ") || "unlimited";
}

const TOPIC_COLUMNS: Column<Schemas["TopicSummary"]>[] = [
  { title: "Topic", wide: true, value: (row) => row.name, cell: ({ name }) => <TopicLink name={name} /> },
  { title: "State", value: (row) => (row.offline > 0 ? "critical: offline" : row.under_replicated > 0 ? "degraded: under-replicated" : "in sync"), cell: (topic) => <TopicState {...topic} /> },
  { title: "Partitions", numeric: true, value: (row) => row.partitions },
  { title: "Replication factor", numeric: true, value: (row) => row.replication_factor },
  { title: "Records", numeric: true, value: (row) => row.records },
  { title: "Size", numeric: true, value: (row) => row.size_bytes, cell: ({ size_bytes }) => format.bytes(size_bytes) },
  { title: "Records/s", numeric: true, value: (row) => row.records_per_second, cell: (row) => format.rate(row.records_per_second) },
  { title: "Bytes/s", numeric: true, value: (row) => row.bytes_per_second, cell: (row) => format.bytes(row.bytes_per_second) },
  { title: "Retention", value: ({ retention }) => retention && (retention.ms ?? Infinity), cell: retentionText },
];

export function TopicsPage(): JSX.Element {
  const polled = usePoll("/topics", {}, 5000);
  return (
    <>
      <PageHeader title="Topics"><a class="button" href={href("schemas")}>Schemas</a><CreateTopic /></PageHeader>
      <Loaded of={polled}>
        {({ topics }) => (
          <Card title={format.plural(topics.length, "topic")}>
            <Table main stacked label="Topics" columns={TOPIC_COLUMNS} rows={topics} rowKey={({ name }) => name}
              empty={<>There are no topics. Create one with <code>synod topic create</code>.</>} />
          </Card>
        )}
      </Loaded>
    </>
  );
}

function Partitions({ topic, onDone }: { topic: Schemas["Topic"]; onDone: () => void }): JSX.Element {
  const { name, partitions } = topic;
  const route = useRoute();
  const only = route.query.partition;
  const columns: Column<Partition>[] = [
    { title: "Partition", value: (row) => row.id, cell: ({ id }) => <a href={href("topic", { name, tab: "records", partition: id })} aria-label={`Records of partition ${String(id)}`}>{id}</a> },
    { title: "Leader", value: (row) => row.leader, cell: ({ leader }) => (leader === null ? <Badge tone="critical">none</Badge> : <BrokerLink id={leader} />) },
    { title: "Replicas", optional: true, value: (row) => row.replicas.join(", ") },
    {
      title: "In sync",
      value: (row) => row.in_sync.length - row.replicas.length,
      cell: ({ in_sync, replicas }) => {
        const behind = replicas.filter((id) => !in_sync.includes(id));
        return <>{in_sync.join(", ")} {behind.length > 0 && <Badge tone="warning">out of sync: {behind.join(", ")}</Badge>}</>;
      },
    },
    { title: "Start offset", numeric: true, optional: true, value: (row) => row.start_offset },
    { title: "End offset", numeric: true, value: (row) => row.end_offset },
    { title: "Size", numeric: true, optional: true, value: (row) => row.size_bytes, cell: ({ size_bytes }) => format.bytes(size_bytes) },
  ];
  const actions = (
    <>
      {only !== undefined && <a href={route.with({ partition: null })}>Show all partitions</a>}
      <AddPartitions topic={topic} onDone={onDone} /><ElectLeaders topic={topic} onDone={onDone} /><DeleteRecords topic={topic} onDone={onDone} />
    </>
  );
  return (
    <Card title="Partitions" actions={actions}>
      <Table main label="Partitions" columns={columns} rows={partitions.filter(({ id }) => only === undefined || only === String(id))} rowKey={({ id }) => id}
        empty="There are none." />
    </Card>
  );
}

function Settings({ topic, onChanged }: { topic: Schemas["Topic"]; onChanged: () => void }): JSX.Element {
  return (
    <Card title="Settings">
      <SettingsTable main rows={topic.settings.map((setting) => withSource(setting, "topic"))} edit={({ name, value, source }) => (
        <EditSetting name={name} value={value} owner={["Topic", topic.name]} removal={source === "topic" ? "Use the brokers' default" : undefined}
          save={(body) => send("post", "/topic/settings", { name: topic.name }, body).then(onChanged)} />
      )} />
    </Card>
  );
}

function Consumers({ name }: { name: string }): JSX.Element {
  return (
    <>
      <GroupsCard polled={usePoll("/topic/consumers", { name }, 3000)} empty="No group reads this topic." />
      <TransactionsCard keep={({ topics }) => topics.includes(name)} />
    </>
  );
}

function OneReplica({ name }: { name: string }): JSX.Element | null {
  const online = usePoll("/brokers", {}, 0).data?.brokers.filter((broker) => broker.online).length ?? 0;
  if (online < 2) return null;
  const command = `synod topic alter ${name} --replication-factor ${String(Math.min(online, 3))}`;
  return <Notice tone="neutral"><span>This topic has only one replica. To survive the loss of a disk, run <code><Text value={command} /></code>.</span></Notice>;
}

/** Null if it is unknown for any partition. */
function total(partitions: Partition[], valueOf: (partition: Partition) => number | null): number | null {
  const values = partitions.map(valueOf);
  return values.includes(null) ? null : values.reduce<number>((sum, value) => sum + (value ?? 0), 0);
}

export function TopicPage(): JSX.Element {
  const { query } = useRoute();
  const { name = "" } = query;
  const tab = useChoice("tab", TABS);
  const polled = usePoll("/topic", { name }, 3000);
  return (
    <>
      <PageHeader title={`Topic ${name}`} heading={<><a href={href("topics")}>Topics</a> / <Text value={name} /></>}>
        {polled.data && <ProduceRecord name={name} partitions={polled.data.partitions.length} />}
        {polled.data && <DeleteTopic name={name} />}
      </PageHeader>
      <Loaded of={polled}>
        {(topic) => (
          <>
            {topic.partitions.some(({ replicas }) => replicas.length === 1) && <OneReplica name={name} />}
            <Stats items={[
              ["Partitions", format.count(topic.partitions.length)],
              ["Under-replicated", format.count(topic.partitions.filter(({ in_sync, replicas }) => in_sync.length < replicas.length).length)],
              ["Offsets retained", format.count(total(topic.partitions, ({ start_offset: start, end_offset: end }) => (start === null || end === null ? null : end - start)))],
              ["Size of one replica", format.bytes(total(topic.partitions, ({ size_bytes }) => size_bytes))],
            ]} />
            <Tabs label="Views of the topic" parameter="tab" choices={TABS} reset={{ ...Object.fromEntries(Object.keys(query).map((key) => [key, null])), name }} />
            {tab === "partitions" && <Partitions topic={topic} onDone={polled.refresh} />}
            {tab === "records" && <Records name={name} partitions={topic.partitions.length} />}
            {tab === "consumers" && <Consumers name={name} />}
            {tab === "traffic" && <Traffic name={name} />}
            {tab === "settings" && <Settings topic={topic} onChanged={polled.refresh} />}
          </>
        )}
      </Loaded>
    </>
  );
}
