// Resets a group's offsets. Exactly the offsets of the preview are committed.
import type { JSX } from "preact";
import { useState } from "preact/hooks";

import { Notice } from "../components/Layout";
import { Table, type Column } from "../components/Table";
import { Text } from "../components/Text";
import { get, send, type Schemas } from "../lib/api";
import * as format from "../lib/format";
import { ChangeButton, invalid, type Plan } from "./ChangeDialog";
import { parseTime, TimeField } from "./time";

interface Move {
  topic: string;
  partition: number;
  committed: number | null;
  offset: number;
  lag: number;
}

const MOVE_COLUMNS: Column<Move>[] = [
  { title: "Topic", value: ({ topic }) => topic },
  { title: "Partition", numeric: true, value: ({ partition }) => partition },
  { title: "Committed", numeric: true, value: ({ committed }) => committed },
  { title: "New", numeric: true, value: ({ offset }) => offset },
  { title: "New lag", numeric: true, optional: true, value: ({ lag }) => lag },
];

/** `amount` is the offset, the shift or the time. Each result lies within its log. */
async function movesOf(group: Schemas["Group"], topic: string, only: string, target: string, amount: number): Promise<Move[]> {
  const { partitions } = await get("/topic", { name: topic });
  const timed = target === "time" ? (await get("/topic/offsets", { name: topic, time_ms: amount })).offsets : [];
  return partitions.filter(({ id }) => only === "" || id === Number(only)).flatMap(({ id, start_offset: start, end_offset: end }) => {
    const committed = group.offsets.find((row) => row.topic === topic && row.partition === id)?.committed ?? null;
    const atTime = timed.find(({ partition }) => partition === id);
    if (start === null || end === null || (target === "time" && !atTime)) throw invalid(`${topic}-${String(id)} has no leader, so its offsets are unknown.`);
    if (target === "shift" && committed === null) return [];
    const wanted = { earliest: start, latest: end, time: atTime?.offset ?? end, shift: (committed ?? 0) + amount }[target] ?? amount;
    const offset = Math.min(end, Math.max(start, wanted));
    return [{ topic, partition: id, committed, offset, lag: end - offset }];
  });
}

function ResetFields({ topics }: { topics: string[] }): JSX.Element {
  const [target, setTarget] = useState("earliest");
  return (
    <>
      <label>
        Topic
        <select name="topic">
          <option value="">All topics of the group</option>
          {topics.map((topic) => <option key={topic} value={topic}>{topic}</option>)}
        </select>
      </label>
      <label>Partition<input name="partition" type="number" min={0} placeholder="all" /></label>
      <label>
        Reset to
        <select name="target" value={target} onChange={(event) => { setTarget(event.currentTarget.value); }}>
          <option value="earliest">The earliest record</option>
          <option value="latest">The end</option>
          <option value="time">A time</option>
          <option value="offset">An offset</option>
          <option value="shift">The committed offset plus a number</option>
        </select>
      </label>
      {target === "time" && <TimeField />}
      {target === "offset" && <label>Offset<input required name="amount" type="number" min={0} /></label>}
      {target === "shift" && <label>Shift by (1 skips a record, -1 repeats one)<input required name="amount" type="number" /></label>}
    </>
  );
}

export function ResetOffsets({ group: { name, offsets }, onDone }: { group: Schemas["Group"]; onDone: () => void }): JSX.Element {
  const topics = [...new Set(offsets.map(({ topic }) => topic))];
  const plan = async (field: (name: string) => string): Promise<Plan> => {
    const group = await get("/group", { name });
    const target = field("target");
    const amount = target === "time" ? await parseTime(field("time")) : Number(field("amount"));
    const moves: Move[] = [];
    for (const topic of field("topic") ? [field("topic")] : topics) moves.push(...await movesOf(group, topic, field("partition"), target, amount));
    if (moves.length === 0) throw invalid("No partition matches, or none has a committed offset to shift from.");
    const total = (sign: number): string => format.plural(
      moves.reduce((sum, { committed, offset }) => sum + Math.max(0, sign * (offset - (committed ?? offset))), 0), "offset");
    return {
      action: "Reset offsets",
      summary: (
        <>
          <p>Group <code><Text value={name} /></code> will skip {total(1)} and read {total(-1)} again.</p>
          {target === "time" && <p>It will start at the first records from {format.dateTime(amount)} on.</p>}
          {group.share && <p>Every record from the new start offsets on is delivered, even if it was finished or given up.</p>}
          {group.members.length > 0 && <Notice tone="warning">The group has {format.plural(group.members.length, "member")}. The brokers refuse a reset until all have stopped.</Notice>}
          <div class="tall"><Table label="Preview" columns={MOVE_COLUMNS} rows={moves} rowKey={({ topic, partition }) => [topic, partition].join()} empty="" /></div>
        </>
      ),
      apply: () => send("post", "/group/offsets", { name }, JSON.stringify(moves.map(({ topic, partition, offset }) => ({ topic, partition, offset })))).then(onDone),
    };
  };
  return <ChangeButton title="Reset offsets" plan={plan}><ResetFields topics={topics} /></ChangeButton>;
}
