// Says on every page when this server, or a quorum, is missing.
import type { JSX } from "preact";
import { useRef } from "preact/hooks";

import { Advice } from "../components/Health";
import { Notice } from "../components/Layout";
import { useCluster } from "../lib/cluster";
import * as format from "../lib/format";
import { href, useRoute } from "../lib/router";

export function Banner(): JSX.Element | null {
  const { overview } = useCluster();
  const route = useRoute();
  const consoles = useRef(new Map<number, string>());
  for (const { id, self, report } of overview.data?.servers ?? []) {
    if (!self && report?.console_url && /^https?:\/\//.test(report.console_url)) consoles.current.set(id, report.console_url);
  }

  if (overview.error?.temporary) {
    return (
      <Notice tone="critical">
        <strong>This server does not answer</strong>
        <span>
          {overview.time !== undefined && `This page shows the state at ${format.time(overview.time)}. `}
          The other servers may be working. The connection is retried automatically.
        </span>
        <span class="toolbar">
          {[...consoles.current].map(([id, url]) => (
            <a key={id} class="button" href={url.replace(/\/(ui\/?)?$/, "") + route.url}>Open on server {id}</a>
          ))}
        </span>
      </Notice>
    );
  }
  if (overview.data?.health.level !== "critical" || route.page === "") return null;
  return (
    <Notice tone="critical">
      <strong><Advice text={overview.data.health.summary} /></strong>
      <a href={href("")}>See what to do</a>
    </Notice>
  );
}
