// Adding and removing one of Kafka's ACLs.
import type { JSX } from "preact";
import { useState } from "preact/hooks";

import { Fields, Notice } from "../components/Layout";
import { Text } from "../components/Text";
import { send, type Schemas } from "../lib/api";
import { ChangeButton, type Plan } from "./ChangeDialog";

type Acl = Schemas["KafkaAcl"];

const RESOURCE_TYPES = ["Topic", "Group", "TransactionalId", "Cluster"];
const OPERATIONS = ["Read", "Write", "Describe", "Create", "Delete", "Alter", "DescribeConfigs", "AlterConfigs", "ClusterAction", "IdempotentWrite", "All"];
const CLUSTER_NAME = "kafka-cluster";

function AclSummary({ acl }: { acl: Acl }): JSX.Element {
  const code = (value: string): JSX.Element => <code><Text value={value} /></code>;
  return (
    <Fields items={[
      [acl.prefixed ? `${acl.resource_type} prefix` : acl.resource_type, code(acl.name)],
      ["Principal", code(acl.principal)],
      ["Permission", acl.permission],
      ["Operation", acl.operation],
      ["Host", code(acl.host)],
    ]} />
  );
}

function AclFields(): JSX.Element {
  const [type, setType] = useState("Topic");
  const options = (names: string[]): JSX.Element[] => names.map((name) => <option key={name}>{name}</option>);
  return (
    <>
      <label>Resource<select name="type" value={type} onChange={(event) => { setType(event.currentTarget.value); }}>{options(RESOURCE_TYPES)}</select></label>
      {type !== "Cluster" && (
        <>
          <label>Name, or * for all<input required name="name" spellcheck={false} autocapitalize="off" /></label>
          <label class="check"><input name="prefixed" type="checkbox" /> Every name that begins with it</label>
        </>
      )}
      <label>Principal<input required name="principal" placeholder="User:NAME, or User:* for everybody" spellcheck={false} autocapitalize="off" /></label>
      <label>Permission<select name="permission">{options(["Allow", "Deny"])}</select></label>
      <label>Operation<select name="operation">{options(OPERATIONS)}</select></label>
      <label>Host: an address, a range, or * for all<input required name="host" defaultValue="*" spellcheck={false} autocapitalize="off" /></label>
    </>
  );
}

export function AddAcl({ onDone }: { onDone: () => void }): JSX.Element {
  const plan = (field: (name: string) => string): Plan => {
    const acl: Acl = {
      resource_type: field("type"),
      name: field("type") === "Cluster" ? CLUSTER_NAME : field("name").trim(),
      prefixed: field("prefixed") !== "",
      principal: field("principal").trim(),
      permission: field("permission"),
      operation: field("operation"),
      host: field("host").trim(),
    };
    return {
      action: "Add ACL",
      summary: (
        <>
          <AclSummary acl={acl} />
          {acl.permission === "Deny" && <Notice tone="warning">A Deny overrules every Allow.</Notice>}
          <p>If the brokers have <code>allow.everyone.if.no.acl.found=true</code>, the first ACL of a resource closes it to everybody else.</p>
        </>
      ),
      apply: () => send("post", "/acls", acl).then(onDone),
    };
  };
  return <ChangeButton title="Add ACL" plan={plan}><AclFields /></ChangeButton>;
}

export function RemoveAcl({ acl, onDone }: { acl: Acl; onDone: () => void }): JSX.Element {
  const plan = (): Plan => ({
    action: "Remove ACL",
    danger: true,
    summary: (
      <>
        <AclSummary acl={acl} />
        <Notice tone="warning">{acl.permission === "Deny" ? "Clients that only this ACL denies gain access." : "Clients that only this ACL allows lose their access."}</Notice>
        <p>If the brokers have <code>allow.everyone.if.no.acl.found=true</code>, a resource without any ACL is open to everybody.</p>
      </>
    ),
    apply: () => send("delete", "/acls", acl).then(onDone),
  });
  return <ChangeButton label="Remove" title="Remove ACL" plan={plan}><AclSummary acl={acl} /></ChangeButton>;
}
