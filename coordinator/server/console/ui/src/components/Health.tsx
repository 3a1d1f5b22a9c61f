// The sentence on the cluster's health, with links to what it names.
import type { JSX } from "preact";

import type { Schemas } from "../lib/api";
import * as format from "../lib/format";
import { href } from "../lib/router";
import { Text } from "./Text";

const LINKED_PARTITIONS = 10;
/** "broker 1" and "brokers 1, 2", as the server writes them. */
const BROKER_IDS = /(?<=\b[Bb]roker )(\d+)|(?<=\b[Bb]rokers (?:\d+, )*)(\d+)/;

function Linked({ text }: { text: string }): JSX.Element {
  // Each match gives three parts: the text before it, and its two groups, of which one is undefined.
  const parts: (string | undefined)[] = text.split(BROKER_IDS);
  return (
    <>
      {parts.map((part, index) => part && (
        index % 3 === 0 ? <Text key={index} value={part} /> : <a key={index} href={href("brokers", { id: part })} aria-label={`Broker ${part}`}>{part}</a>
      ))}
    </>
  );
}

export function Health({ health: { level, summary, advice }, brokers }: { health: Schemas["Health"]; brokers?: Schemas["Brokers"] }): JSX.Element {
  const partitions = brokers?.unhealthy_partitions.slice(0, LINKED_PARTITIONS) ?? [];
  const others = (brokers?.offline ?? 0) + (brokers?.under_replicated ?? 0) - partitions.length;
  return (
    <section class={`health ${level}`} aria-label="Health">
      <p class="summary" aria-live="polite"><Linked text={summary} /></p>
      {advice && <p><Linked text={advice} /></p>}
      <p class="toolbar">
        {partitions.map(({ topic, partition }) => (
          <a key={`${topic}/${String(partition)}`} href={href("topic", { name: topic, partition })}><Text value={`${topic}/${String(partition)}`} /></a>
        ))}
        {others > 0 && <a href={href("topics", { sort: "State" })}>and {format.count(others)} more</a>}
      </p>
    </section>
  );
}
