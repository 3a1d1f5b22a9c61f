import type { JSX } from "preact";

import { Chart } from "../components/Chart";
import { Card, Empty } from "../components/Layout";
import { Loaded } from "../components/Loaded";
import * as format from "../lib/format";
import { usePoll } from "../lib/poll";

const CHARTS = [["records", "Records per second", 1], ["bytes", "Bytes per second", 2]] as const;

/** What is written to a topic, or to all. */
export function Traffic({ name }: { name?: string }): JSX.Element {
  const polled = usePoll("/traffic", { name }, 2000);
  return (
    <div class="columns">
      {CHARTS.map(([field, label, color]) => (
        <Card key={field} title={label} actions={<span class="muted">Sampled since this view was opened</span>}>
          <Loaded of={polled}>
            {({ samples }) => samples.length === 0 ? <Empty>The first sample takes a few seconds.</Empty> : (
              <Chart label={label} timesMs={samples.map(({ time_ms }) => time_ms)} formatValue={format.compact}
                series={[{ label: "Written", color, values: samples.map((sample) => sample[field]) }]} />
            )}
          </Loaded>
        </Card>
      ))}
    </div>
  );
}
