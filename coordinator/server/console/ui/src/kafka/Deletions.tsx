// Deleting a topic or a group, and aborting a transaction. The user must type the name.
import type { JSX } from "preact";

import { Advice } from "../components/Health";
import { Fields, Notice } from "../components/Layout";
import { Text } from "../components/Text";
import { send, type Schemas } from "../lib/api";
import { href, navigate } from "../lib/router";
import { ChangeButton, invalid, type Plan } from "./ChangeDialog";

interface Props {
  title: string;
  label?: string;
  kind: string;
  name: string;
  warning: string;
  apply: () => Promise<void>;
}

function Deletion({ title, label, kind, name, warning, apply }: Props): JSX.Element {
  const plan = (field: (name: string) => string): Plan => {
    // An input cannot hold line breaks.
    if (field("name").trim() !== name.replace(/[\r\n]/g, "").trim()) throw invalid("The name does not match.");
    const summary = <><Fields items={[[kind, <code key="name"><Text value={name} /></code>]]} /><Notice tone="warning"><span><Advice text={warning} /></span></Notice></>;
    return { action: title, danger: true, summary, apply };
  };
  return (
    <ChangeButton title={title} label={label} plan={plan}>
      <label><span>Type <code><Text value={name} /></code> to continue</span><input name="name" autocomplete="off" autocapitalize="off" spellcheck={false} /></label>
    </ChangeButton>
  );
}

export function DeleteTopic({ name }: { name: string }): JSX.Element {
  return (
    <Deletion title="Delete topic" kind="Topic" name={name} apply={() => send("delete", "/topic", { name }).then(() => { navigate(href("topics")); })}
      warning="Its records are deleted. The brokers may keep its files for a while, unless disk space is short; `synod topic undelete` shows whether they do." />
  );
}

export function DeleteGroup({ name, share }: { name: string; share: boolean }): JSX.Element {
  return (
    <Deletion title="Delete group" kind="Group" name={name} apply={() => send("delete", "/group", { name }).then(() => { navigate(href("groups")); })}
      warning={share
        ? "Its progress is deleted, so its workers start again where share.auto.offset.reset says."
        : "Its committed offsets are deleted, so its consumers start again where auto.offset.reset says."} />
  );
}

export function AbortTransaction({ transaction: { id, state, start_time_ms }, onDone }: { transaction: Schemas["Transaction"]; onDone: () => void }): JSX.Element | null {
  if (state !== "Ongoing" || start_time_ms === null) return null;
  return (
    <Deletion title="Abort transaction" label="Abort" kind="Transactional ID" name={id} apply={() => send("delete", "/transaction", { id, start_time_ms }).then(onDone)}
      warning="Its records and offsets are discarded, and its producer is fenced. A Flink job that resumes from a checkpoint does not write them again." />
  );
}
