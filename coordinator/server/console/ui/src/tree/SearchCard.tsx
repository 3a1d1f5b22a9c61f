// Searches a subtree by name. Each request scans a part of it.
import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";

import { Card } from "../components/Layout";
import { ErrorNotice } from "../components/Loaded";
import { PathLink } from "../components/Text";
import { get, toApiError, type ApiError } from "../lib/api";
import { authorization } from "../lib/credentials";
import * as format from "../lib/format";
import { navigate, useRoute } from "../lib/router";
import { useStore } from "../lib/store";

const MATCHES_PER_RUN = 100;

interface Progress {
  paths: string[];
  scanned: number;
  /** Undefined at the start, and null at the end. */
  next?: string | null;
  /** The search runs until it has this many matches. */
  wanted: number;
  error?: ApiError;
}

function Results({ path, name }: { path: string; name: string }): JSX.Element {
  const [{ paths, scanned, next, wanted, error }, setProgress] = useState<Progress>({ paths: [], scanned: 0, wanted: MATCHES_PER_RUN });
  const running = next !== null && paths.length < wanted;

  useEffect(() => {
    if (!running) return;
    const abort = new AbortController();
    const update = (change: (old: Progress) => Partial<Progress>): void => {
      if (!abort.signal.aborted) setProgress((old) => ({ ...old, ...change(old) }));
    };
    get("/znode/search", { path, name, after: next, limit: MATCHES_PER_RUN }, abort.signal).then(
      (found) => { update((old) => ({ paths: [...old.paths, ...found.paths], scanned: old.scanned + found.scanned, next: found.next })); },
      (thrown: unknown) => { update(() => ({ wanted: 0, error: toApiError(thrown) })); },
    );
    return () => { abort.abort(); };
  }, [path, name, next, running]);

  const toggle = (): void => { setProgress((old) => ({ ...old, error: undefined, wanted: running ? 0 : old.paths.length + MATCHES_PER_RUN })); };
  const state = running ? "Searching…" : next === null ? "The search is complete." : "There may be more.";
  return (
    <>
      {error && <ErrorNotice error={error} />}
      <div class="toolbar search-progress">
        <output class="muted">{format.count(paths.length)} found in {format.plural(scanned, "znode")}. {state}</output>
        {next !== null && <button type="button" onClick={toggle}>{running ? "Stop" : "Continue"}</button>}
      </div>
      {paths.length > 0 && <ul class="search-results" aria-label="Matches">{paths.map((match) => <li key={match}><PathLink path={match} /></li>)}</ul>}
    </>
  );
}

export function SearchCard({ path }: { path: string }): JSX.Element {
  const route = useRoute();
  const name = route.query.name ?? "";
  const credentials = useStore(authorization);
  const [typed, setTyped] = useState<{ over: string; text: string }>();
  const [attempt, setAttempt] = useState(0);
  const text = typed?.over === name ? typed.text : name;
  const submit = (event: Event): void => {
    event.preventDefault();
    setTyped(undefined);
    setAttempt(attempt + 1);
    navigate(route.with({ name: text || null }));
  };
  return (
    <Card title="Search this subtree">
      <form class="tree-form padded" onSubmit={submit}>
        <input
          type="search" aria-label="Part of a name" placeholder="Part of a name" spellcheck={false} autocapitalize="off" value={text}
          onInput={(event) => { setTyped({ over: name, text: event.currentTarget.value }); }}
        />
        <button type="submit">Search</button>
      </form>
      {name !== "" && <Results key={JSON.stringify([name, attempt, credentials])} path={path} name={name} />}
    </Card>
  );
}
