// The settings of a running broker.
import type { JSX } from "preact";

import { Card } from "../components/Layout";
import { Loaded } from "../components/Loaded";
import { send, type Schemas } from "../lib/api";
import { usePoll } from "../lib/poll";
import { EditSetting, SettingsTable } from "./settings";

export function BrokerSettings({ id }: { id: number }): JSX.Element {
  const polled = usePoll("/broker/settings", { id }, 10_000);
  const edit = ({ name, value, source, read_only }: Schemas["BrokerSetting"]): JSX.Element | null => {
    if (read_only) return null;
    const shared = source === "all brokers";
    return (
      <EditSetting name={name} value={value} owner={["Broker", shared ? "all" : String(id)]}
        removal={shared || source === "this broker" ? `Remove the value of ${source}` : undefined}
        wider={shared || source === "this broker" ? undefined : "For all brokers"}
        save={(body, wider) => send("post", "/broker/settings", shared || wider ? {} : { id }, body).then(polled.refresh)} />
    );
  };
  return (
    <Card title="Settings">
      <Loaded of={polled}>{({ settings }) => <SettingsTable rows={settings} edit={edit} />}</Loaded>
    </Card>
  );
}
