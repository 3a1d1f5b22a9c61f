// Kafka's ACLs. Those of znodes are shown in the tree.
import type { JSX } from "preact";

import { Badge, Card, PageHeader } from "../components/Layout";
import { Loaded } from "../components/Loaded";
import { Table, type Column } from "../components/Table";
import { Text } from "../components/Text";
import type { Schemas } from "../lib/api";
import * as format from "../lib/format";
import { usePoll } from "../lib/poll";
import { href } from "../lib/router";
import { AddAcl, RemoveAcl } from "./AclChanges";
import { useKafkaChanges } from "./ChangeDialog";

const COLUMNS: Column<Schemas["KafkaAcl"]>[] = [
  { title: "Resource", value: (row) => row.resource_type },
  { title: "Name", value: (row) => row.name, cell: ({ name, prefixed }) => <><Text value={name} /> {prefixed && <Badge tone="neutral">prefix</Badge>}</> },
  { title: "Principal", value: (row) => row.principal },
  { title: "Permission", value: (row) => row.permission, cell: ({ permission }) => <Badge tone={permission === "Deny" ? "critical" : "ok"}>{permission}</Badge> },
  { title: "Operation", value: (row) => row.operation },
  { title: "Host", value: (row) => row.host },
];

export function AclsPage(): JSX.Element {
  const polled = usePoll("/acls", {}, 10_000);
  const removal: Column<Schemas["KafkaAcl"]> = { title: "Action", wide: true, value: () => null, cell: (acl) => <RemoveAcl acl={acl} onDone={polled.refresh} /> };
  const columns = useKafkaChanges() ? [...COLUMNS, removal] : COLUMNS;
  return (
    <>
      <PageHeader title="Kafka ACLs" heading={<><a href={href("brokers")}>Brokers</a> / Kafka ACLs</>}>
        {polled.data?.enabled && <AddAcl onDone={polled.refresh} />}
      </PageHeader>
      <Loaded of={polled}>
        {({ enabled, acls, complete }) => (
          <Card title={format.plural(acls.length, "ACL")}>
            {!complete && <p class="stale-note">Incomplete: <code>synod topic acl list</code> prints all of them.</p>}
            <Table main stacked label="ACLs" columns={columns} rows={acls} rowKey={(acl) => JSON.stringify(acl)}
              empty={enabled ? <>There are no ACLs. Add one with <code>synod topic acl add</code>.</> : "The brokers have no authorizer, so every client may do everything."} />
          </Card>
        )}
      </Loaded>
    </>
  );
}
