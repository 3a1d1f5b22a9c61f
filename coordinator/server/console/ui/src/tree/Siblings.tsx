// The other children of the znode's parent, which stay in view while one after another is opened.
import type { JSX } from "preact";

import { Text } from "../components/Text";
import { get } from "../lib/api";
import { useLoader } from "../lib/poll";
import { useRoute } from "../lib/router";
import { baseName, childPath, parentPath, treeHref } from "./paths";

const POLL_MS = 5000;

export function Siblings({ path }: { path: string }): JSX.Element {
  const { tab } = useRoute().query;
  const parent = parentPath(path);
  const own = baseName(path);
  const first = useLoader(parent, (signal) => get("/znode/children", { path: parent, consistency: "local" }, signal), POLL_MS).data;
  // Children can be listed only forward, so beyond the first page these are the ones that follow.
  const beyond = first?.next != null && own > first.next;
  const following = useLoader(beyond ? path : null, (signal) => get("/znode/children", { path: parent, after: own, consistency: "local" }, signal), POLL_MS).data;
  const page = beyond ? following : first;
  const names = [...(beyond ? [own] : []), ...page?.children.map(({ name }) => name) ?? []];
  const more = <a class="muted" href={treeHref(parent)} aria-label="All siblings">…</a>;
  return (
    <nav class="card siblings" aria-label="Siblings">
      <span class="muted mono"><Text value={parent} /></span>
      {beyond && more}
      {names.map((name) => (
        <a key={name} class="mono" href={treeHref(childPath(parent, name), tab)} aria-current={name === own ? "page" : undefined}><Text value={name} /></a>
      ))}
      {page?.next != null && more}
    </nav>
  );
}
