// The links that copy topics from other clusters, and one link, down to a topic's partitions and a group's offsets.
import type { JSX } from "preact";

import { Advice } from "../components/Health";
import { Badge, Card, Fields, Notice, PageHeader, Stats, type Tone } from "../components/Layout";
import { Loaded } from "../components/Loaded";
import { Table, type Column } from "../components/Table";
import { Text } from "../components/Text";
import type { Schemas } from "../lib/api";
import * as format from "../lib/format";
import { usePoll } from "../lib/poll";
import { href, useRoute } from "../lib/router";
import { GroupLink, TopicLink } from "./links";

type Link = Schemas["Link"];
type Lag = Pick<Schemas["LinkedTopic"], "lag_records" | "lag_seconds" | "lag_complete">;

const TONES: Record<string, Tone> = { copying: "ok", following: "ok", same: "ok", promoted: "neutral", behind: "neutral", stale: "critical" };

/** A fault takes the place of a state that says that all is well. */
function State({ state, fault }: { state: string; fault?: string | null }): JSX.Element {
  const tone = TONES[state] ?? "warning";
  return (
    <span class="nowrap">
      {!(fault && (tone === "ok" || fault === state)) && <><Badge tone={tone}>{state}</Badge>{" "}</>}
      {fault && <Badge tone="critical"><Text value={fault} /></Badge>}
    </span>
  );
}

function LinkState({ state, fault_count }: Schemas["LinkSummary"]): JSX.Element {
  return <State state={state} fault={fault_count > 0 ? format.plural(fault_count, "fault") : null} />;
}

function lagOf(lag: Lag, key: "lag_records" | "lag_seconds"): number | null {
  return lag.lag_complete || lag[key] !== 0 ? lag[key] : null;
}

function lagText(lag: Lag & { state: string }, key: "lag_records" | "lag_seconds"): string {
  const value = lagOf(lag, key);
  if (lag.state === "promoted") return "–";
  return value === null ? "unknown" : `${lag.lag_complete ? "" : "at least "}${format.count(value)}`;
}

function lagColumns<Row extends Lag & { state: string }>(): Column<Row>[] {
  return [
    { title: "Lag", numeric: true, value: (row) => lagOf(row, "lag_records"), cell: (row) => lagText(row, "lag_records") },
    { title: "Seconds", numeric: true, optional: true, value: (row) => lagOf(row, "lag_seconds"), cell: (row) => lagText(row, "lag_seconds") },
  ];
}

const LINK_COLUMNS: Column<Schemas["LinkSummary"]>[] = [
  { title: "Link", value: (row) => row.link, cell: ({ link }) => <a href={href("link", { name: link })}><Text value={link} /></a> },
  { title: "State", value: (row) => row.state, cell: (row) => <LinkState {...row} /> },
  { title: "Source cluster", optional: true, value: (row) => row.source_cluster },
  { title: "Following", numeric: true, optional: true, value: (row) => row.following },
  { title: "Promoted", numeric: true, optional: true, value: (row) => row.promoted },
  ...lagColumns<Schemas["LinkSummary"]>(),
];

export function LinksPage(): JSX.Element {
  return (
    <>
      <PageHeader title="Links" heading={<><a href={href("brokers")}>Brokers</a> / Links</>} />
      <Loaded of={usePoll("/links", {}, 3000)}>
        {({ links }) => (
          <Card title={format.plural(links.length, "link")}>
            <Table main label="Links" columns={LINK_COLUMNS} rows={links} rowKey={({ link }) => link}
              empty={<>There are no links under <code>admin.console.kafkaChroot</code>. <code>synod link create</code> copies topics from another cluster.</>} />
          </Card>
        )}
      </Loaded>
    </>
  );
}

const FAULT_COLUMNS: Column<Link["faults"][number]>[] = [
  { title: "Fault", value: (row) => row.reason, cell: ({ reason }) => <span class="nowrap"><Badge tone="critical"><Text value={reason} /></Badge></span> },
  { title: "Topic", value: (row) => row.topic },
  { title: "Partition", numeric: true, value: (row) => row.partition },
  { title: "Detail", value: (row) => row.detail, cell: ({ detail }) => <Advice text={detail} /> },
];

function Faults({ faults, unlisted_faults }: Link): JSX.Element | null {
  if (faults.length + unlisted_faults === 0) return null;
  // Several brokers report those of the whole link.
  const distinct = [...new Map(faults.map((fault) => [JSON.stringify(fault), fault])).values()];
  return (
    <Card title="Faults">
      {unlisted_faults > 0 && <p class="stale-note">Incomplete: the reports of the brokers have no room for {format.plural(unlisted_faults, "fault")}.</p>}
      <Table stacked label="Faults" columns={FAULT_COLUMNS} rows={distinct} rowKey={(_, index) => index} empty="None of the listed faults concerns this topic." />
    </Card>
  );
}

function Topics({ link, topics }: Link): JSX.Element {
  const columns: Column<Schemas["LinkedTopic"]>[] = [
    { title: "Topic", value: (row) => row.topic, cell: ({ topic }) => <a href={href("link", { name: link, topic })}><Text value={topic} /></a> },
    {
      title: "State",
      value: (row) => `${row.state} ${row.fault ?? ""}`,
      cell: (row) => <><State {...row} /> {row.deleted && <Badge>deleted here</Badge>} {row.source_fenced && <Badge>source fenced</Badge>}</>,
    },
    ...lagColumns<Schemas["LinkedTopic"]>(),
  ];
  return <Card title="Topics"><Table main label="Topics" columns={columns} rows={topics} rowKey={({ topic }) => topic} empty="The link has no topic yet." /></Card>;
}

const PARTITION_COLUMNS: Column<Schemas["LinkedPartition"]>[] = [
  { title: "Partition", numeric: true, value: (row) => row.partition },
  { title: "State", value: (row) => `${row.state} ${row.fault ?? ""}`, cell: (row) => <State {...row} /> },
  ...lagColumns<Schemas["LinkedPartition"]>(),
  { title: "Promoted at", numeric: true, optional: true, value: (row) => row.promoted_at },
];

const OFFSET_COLUMNS: Column<Schemas["LinkedOffset"] & { group: string }>[] = [
  { title: "Group", value: (row) => row.group, cell: ({ group }) => <GroupLink name={group} /> },
  { title: "Topic", optional: true, value: (row) => row.topic, cell: ({ topic }) => <TopicLink name={topic} /> },
  { title: "Partition", numeric: true, value: (row) => row.partition },
  { title: "At the source", numeric: true, value: (row) => row.source },
  { title: "Here", numeric: true, value: (row) => row.here },
  { title: "State", value: (row) => row.state, cell: ({ state }) => <State state={state} /> },
];

function Groups({ of, offsets }: { of: Link; offsets: boolean }): JSX.Element {
  const { link, groups, group_offsets: { read_ms, unlisted } } = of;
  const columns: Column<Schemas["LinkedGroup"]>[] = [
    {
      title: "Group",
      value: (row) => row.group,
      cell: ({ group, refused }) => <><a href={href("link", { name: link, group })}><Text value={group} /></a> {refused && <Badge tone="critical">refused by the source</Badge>}</>,
    },
    { title: "Partitions", numeric: true, value: (row) => row.partitions },
    { title: "Differing", numeric: true, value: (row) => (row.refused ? null : row.differing) },
  ];
  const empty = read_ms === null ? "No offsets are known." : "The source has no selected group with offsets in the copied topics.";
  return (
    <Card title="Group offsets" actions={read_ms !== null && <span class="muted">As of {format.dateTime(read_ms)}</span>}>
      {read_ms === null && groups.length > 0 && <p class="stale-note">Incomplete: not all groups of the source have been read.</p>}
      {unlisted > 0 && <p class="stale-note">Incomplete: there is no room for {format.plural(unlisted, "group")}.</p>}
      {offsets
        ? <Table label="Offsets" columns={OFFSET_COLUMNS} rows={groups.flatMap(({ group, offsets: of = [] }) => of.map((offset) => ({ group, ...offset })))}
            rowKey={(_, index) => index} empty={empty} />
        : <Table label="Groups" columns={columns} rows={groups} rowKey={(_, index) => index} empty={empty} />}
    </Card>
  );
}

function Selection({ pattern, exclusions }: { pattern: string; exclusions: string[] }): JSX.Element {
  return (
    <>
      {pattern === "" ? "none" : <code><Text value={pattern} /></code>}
      {exclusions.map((exclusion, index) => <span key={exclusion}>{index === 0 ? ", except " : ", "}<code><Text value={exclusion} /></code></span>)}
    </>
  );
}

function WholeLink(link: Link): JSX.Element {
  return (
    <>
      <Stats items={[
        ["Lag in records", lagText(link, "lag_records")],
        ["Lag in seconds", lagText(link, "lag_seconds")],
        ["Partitions reported", `${format.count(link.partitions)} of ${format.count(link.expected_partitions)}`],
        ["Following topics", format.count(link.following - link.excluded)],
        ["Promoted topics", format.count(link.promoted)],
      ]} />
      <Faults {...link} />
      <Topics {...link} />
      {link.following > link.excluded && <Groups of={link} offsets={false} />}
      <Card title="Settings">
        <Fields items={[
          ["Source cluster", <Text key="source" value={link.source_cluster} />],
          ["Topics", <><Selection pattern={link.topic_pattern} exclusions={link.excluded_topics} />{link.ended && " (no new ones, because the link was promoted)"}</>],
          ["Groups", <Selection key="groups" pattern={link.group_pattern} exclusions={link.excluded_groups} />],
          ["ACLs", link.acls && !link.ended ? "copied" : "not copied"],
          ["Throttle", link.throttle > 0 ? `${format.bytes(link.throttle)}/s for each broker` : "none"],
          ["Late writes", link.promoted > 0 ? `the source answers for ${format.plural(link.watched_partitions, "promoted partition")}` : "–"],
        ]} />
      </Card>
    </>
  );
}

export function LinkPage(): JSX.Element {
  const { name = "", topic, group } = useRoute().query;
  const polled = usePoll("/link", { name, topic, group }, 2000);
  const part = topic ?? group;
  const own = part === undefined ? <Text value={name} /> : <><a href={href("link", { name })}><Text value={name} /></a> / <Text value={part} /></>;
  return (
    <>
      <PageHeader title={`Link ${name}`} heading={<><a href={href("links")}>Links</a> / {own}</>}>{polled.data && <LinkState {...polled.data} />}</PageHeader>
      <Loaded of={polled}>
        {(link) => (
          <>
            {link.state === "paused" && <Notice tone="warning">Nothing is copied until <code>synod link resume</code>. Retention goes on at the source.</Notice>}
            {part === undefined && <WholeLink {...link} />}
            {topic !== undefined && (
              <>
                <Faults {...link} />
                <Card title="Partitions" actions={link.topics[0]?.deleted === false && <a class="button" href={href("topic", { name: topic })}>Open the topic</a>}>
                  <Table main label="Partitions" columns={PARTITION_COLUMNS} rows={link.topics[0]?.partitions ?? []} rowKey={({ partition }) => partition}
                    empty="The link has no copy of this topic here." />
                </Card>
              </>
            )}
            {part !== undefined && <Groups of={link} offsets />}
          </>
        )}
      </Loaded>
    </>
  );
}
