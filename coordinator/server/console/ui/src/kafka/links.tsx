import type { JSX } from "preact";

import { Text } from "../components/Text";
import { href } from "../lib/router";

export function TopicLink({ name }: { name: string }): JSX.Element {
  return <a href={href("topic", { name })}><Text value={name} /></a>;
}

export function GroupLink({ name }: { name: string }): JSX.Element {
  return <a href={href("group", { name })}>{name === "" ? <em>empty name</em> : <Text value={name} />}</a>;
}
