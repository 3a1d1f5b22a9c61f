// The settings of a running broker.
import type { JSX } from "preact";

import { Badge, Card } from "../components/Layout";
import { Loaded } from "../components/Loaded";
import { Table, type Column } from "../components/Table";
import { Text } from "../components/Text";
import { send, type Schemas } from "../lib/api";
import { usePoll } from "../lib/poll";
import { EditSetting, SettingValue } from "./settings";

export function BrokerSettings({ id }: { id: number }): JSX.Element {
  const polled = usePoll("/broker/settings", { id }, 10_000);
  const edit = ({ name, value, source }: Schemas["BrokerSetting"]): JSX.Element => {
    const shared = source === "all brokers";
    return (
      <EditSetting name={name} value={value} owner={["Broker", shared ? "all" : String(id)]}
        removal={shared || source === "this broker" ? `Remove the value of ${source}` : undefined}
        wider={shared || source === "this broker" ? undefined : "For all brokers"}
        save={(body, wider) => send("post", "/broker/settings", shared || wider ? {} : { id }, body).then(polled.refresh)} />
    );
  };
  const columns: Column<Schemas["BrokerSetting"]>[] = [
    { title: "Setting", value: ({ name }) => name, cell: ({ name }) => <span class="mono"><Text value={name} /></span> },
    { title: "Value", value: ({ value }) => value, cell: (row) => <span class="setting"><SettingValue name={row.name} value={row.value} noEffect={row.no_effect} /> {!row.read_only && edit(row)}</span> },
    { title: "Source", value: ({ source }) => source, cell: ({ source }) => (source === "default" ? <span class="muted">default</span> : <Badge tone="accent">{source}</Badge>) },
  ];
  return (
    <Card title="Settings">
      <Loaded of={polled}>{({ settings }) => <Table label="Settings" columns={columns} rows={settings} rowKey={({ name }) => name} empty="The broker sent none." />}</Loaded>
    </Card>
  );
}
