// Adding partitions, electing their leaders, and deleting their oldest records.
import type { JSX } from "preact";

import { Fields, Notice } from "../components/Layout";
import { send, type Schemas } from "../lib/api";
import * as format from "../lib/format";
import { ChangeButton, invalid, type Plan } from "./ChangeDialog";
import { TopicLink } from "./links";

interface Props {
  topic: Schemas["Topic"];
  onDone: () => void;
}

export function AddPartitions({ topic: { name, partitions }, onDone }: Props): JSX.Element {
  const plan = (field: (name: string) => string): Plan => ({
    action: "Add partitions",
    summary: (
      <>
        <Fields items={[["Topic", <TopicLink key="topic" name={name} />], ["Partitions now", partitions.length], ["New total", field("total")]]} />
        <Notice tone="warning">Most keys will go to another partition than their earlier records. Partitions cannot be removed.</Notice>
      </>
    ),
    apply: () => send("post", "/topic/partitions", { name, total: Number(field("total")) }).then(onDone),
  });
  return (
    <ChangeButton title="Add partitions" plan={plan}>
      <label>New total<input required name="total" type="number" min={partitions.length + 1} /></label>
    </ChangeButton>
  );
}

export function ElectLeaders({ topic: { name, partitions }, onDone }: Props): JSX.Element {
  const plan = (field: (name: string) => string): Plan => {
    const type = field("type") === "unclean" ? "unclean" : "preferred";
    const affected = partitions.filter(({ leader, replicas }) => (type === "unclean" ? leader === null : leader !== replicas[0]));
    if (affected.length === 0) throw invalid(type === "unclean" ? "Each partition has a leader." : "Each partition already has its preferred leader.");
    return {
      action: "Elect",
      danger: type === "unclean",
      summary: (
        <>
          <Fields items={[["Topic", <TopicLink key="topic" name={name} />], ["Election", type], ["Partitions", affected.map(({ id }) => id).join(", ")]]} />
          {type === "unclean" && <Notice tone="warning">Acknowledged records that the new leader lacks are lost.</Notice>}
        </>
      ),
      apply: () => send("post", "/topic/election", { name, type }).then(onDone),
    };
  };
  return (
    <ChangeButton title="Elect leaders" plan={plan}>
      <label>
        Election
        <select name="type">
          <option value="preferred">Preferred: the first replica, if it is in sync</option>
          <option value="unclean">Unclean: any replica, where there is no leader</option>
        </select>
      </label>
    </ChangeButton>
  );
}

export function DeleteRecords({ topic: { name, partitions }, onDone }: Props): JSX.Element {
  const plan = (field: (name: string) => string): Plan => {
    const query = { name, partition: Number(field("partition")), before: Number(field("before")) };
    const { start_offset: start = null, end_offset: end = null } = partitions.find(({ id }) => id === query.partition) ?? {};
    if (start === null || end === null) throw invalid("The partition's leader has not told its offsets.");
    if (query.before <= start || query.before > end) throw invalid(`The partition's log starts at ${String(start)} and ends at ${String(end)}. Give an offset after its start, up to its end.`);
    return {
      action: "Delete records",
      danger: true,
      summary: (
        <>
          <Fields items={[
            ["Topic", <TopicLink key="topic" name={name} />],
            ["Partition", query.partition],
            ["Deleted", format.plural(query.before - start, "offset")],
            ["Kept", format.plural(end - query.before, "offset")],
          ]} />
          <Notice tone="warning">This cannot be undone.</Notice>
        </>
      ),
      apply: () => send("delete", "/topic/records", query).then(onDone),
    };
  };
  return (
    <ChangeButton title="Delete records" plan={plan}>
      <label>Partition<input required name="partition" type="number" min={0} max={partitions.length - 1} /></label>
      <label>First offset to keep<input required name="before" type="number" min={0} /></label>
    </ChangeButton>
  );
}
