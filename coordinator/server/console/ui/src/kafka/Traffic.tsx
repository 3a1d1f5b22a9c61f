import type { JSX } from "preact";

import { Chart } from "../components/Chart";
import { Card } from "../components/Layout";
import { Loaded } from "../components/Loaded";
import * as format from "../lib/format";
import { usePoll } from "../lib/poll";

const CHARTS = [["records", "Records per second", format.compact, 1], ["bytes", "Bytes per second", format.bytes, 2]] as const;

/** What is written to a topic, or to all. */
export function Traffic({ name }: { name?: string }): JSX.Element {
  const polled = usePoll("/traffic", { name }, 2000);
  return (
    <div class="columns">
      {CHARTS.map(([field, label, formatValue, color]) => (
        <Card key={field} title={label} actions={<span class="muted">Sampled since this view was opened</span>}>
          <Loaded of={polled}>
            {({ samples }) => (
              <Chart label={label} timesMs={samples.map(({ time_ms }) => time_ms)} formatValue={formatValue}
                series={[{ label: "Written", color, values: samples.map((sample) => sample[field]) }]} />
            )}
          </Loaded>
        </Card>
      ))}
    </div>
  );
}
