import { Fragment, type JSX } from "preact";

import { Text } from "../components/Text";
import * as format from "../lib/format";
import { href } from "../lib/router";

const LISTED_TOPICS = 5;

export function TopicLink({ name }: { name: string }): JSX.Element {
  return <a href={href("topic", { name })}><Text value={name} /></a>;
}

/** `total` is for a list that the server has cut short. */
export function TopicList({ topics, total = topics.length }: { topics: string[]; total?: number }): JSX.Element {
  return (
    <>
      {topics.slice(0, LISTED_TOPICS).map((name, index) => <Fragment key={name}>{index > 0 && ", "}<TopicLink name={name} /></Fragment>)}
      {total > LISTED_TOPICS && ` and ${format.count(total - LISTED_TOPICS)} more`}
    </>
  );
}

export function GroupLink({ name }: { name: string }): JSX.Element {
  return <a href={href("group", { name })}>{name === "" ? <em>empty name</em> : <Text value={name} />}</a>;
}

export function BrokerLink({ id }: { id: number }): JSX.Element {
  return <a href={href("brokers", { id })} aria-label={`Broker ${String(id)}`}>{id}</a>;
}
