// Adding partitions, electing their leaders, and deleting their oldest records.
import type { JSX } from "preact";

import { Fields, Notice } from "../components/Layout";
import { get, send, type Schemas } from "../lib/api";
import * as format from "../lib/format";
import { ChangeButton, invalid, type Plan } from "./ChangeDialog";
import { TopicLink } from "./links";
import { parseTime } from "./time";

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

/** Reads `typed` like the --before of `synod topic delete-records`. `time` is set if it is a time. */
async function firstToKeep(name: string, partition: number, typed: string, end: number): Promise<{ before: number; time?: number }> {
  if (/^\+?\d+$/.test(typed)) return { before: Number(typed) };
  if (["end", "latest", "newest"].includes(typed)) return { before: end };
  const time = await parseTime(typed);
  // The browser's clock may be wrong.
  if (time > await parseTime("now")) throw invalid(`${typed} is in the future. To delete all records, write “end”.`);
  const found = (await get("/topic/offsets", { name, time_ms: time })).offsets.find((row) => row.partition === partition);
  if (!found) throw invalid("The partition's leader has not told its offsets.");
  return { before: Math.min(found.offset ?? end, end), time };
}

export function DeleteRecords({ topic: { name, partitions }, onDone }: Props): JSX.Element {
  const plan = async (field: (name: string) => string): Promise<Plan> => {
    const partition = Number(field("partition"));
    const { start_offset: start = null, end_offset: end = null } = partitions.find(({ id }) => id === partition) ?? {};
    if (start === null || end === null) throw invalid("The partition's leader has not told its offsets.");
    const { before, time } = await firstToKeep(name, partition, field("before").trim(), end);
    if (time !== undefined && before <= start) throw invalid(`The partition does not begin with records from before ${format.dateTime(time)}, so there is nothing to delete.`);
    if (before <= start || before > end) throw invalid(`The partition's log starts at ${String(start)} and ends at ${String(end)}. Give an offset after its start, up to its end.`);
    const query = { name, partition, before };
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
          {time !== undefined && <p>The log will start at the first record from {format.dateTime(time)} on.</p>}
          <Notice tone="warning">This cannot be undone.</Notice>
        </>
      ),
      apply: () => send("delete", "/topic/records", query).then(onDone),
    };
  };
  return (
    <ChangeButton title="Delete records" plan={plan}>
      <label>Partition<input required name="partition" type="number" min={0} max={partitions.length - 1} /></label>
      <label>
        First record to keep: an offset, a time (UTC unless a zone follows), or “end” for none
        <input required name="before" placeholder="1500, or 7d ago" spellcheck={false} autocapitalize="off" />
      </label>
    </ChangeButton>
  );
}
