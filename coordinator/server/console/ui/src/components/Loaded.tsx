// The states of a request: loading, failed, stale and current.
import type { ComponentChildren, JSX } from "preact";

import type { ApiError } from "../lib/api";
import { useCluster } from "../lib/cluster";
import { signInOpen } from "../lib/credentials";
import * as format from "../lib/format";
import type { Polled } from "../lib/poll";
import { Advice } from "./Health";
import { Empty, Notice } from "./Layout";

const TITLES: Partial<Record<string, string>> = {
  Disabled: "Turned off on this server",
  Unauthenticated: "Sign-in required",
  NoAuth: "Permission denied",
  NoSession: "No such session",
  NoQuorum: "No quorum",
  Unreachable: "No connection",
  NotFound: "Not found",
  BadArguments: "Invalid request",
  Conflict: "Refused",
  Overloaded: "The server is busy",
};

export function ErrorNotice({ error }: { error: ApiError }): JSX.Element {
  const needsIdentity = error.code === "Unauthenticated" || error.code === "NoAuth";
  return (
    <Notice tone={error.code === "Disabled" ? "neutral" : needsIdentity ? "warning" : "critical"}>
      <strong>{error.mayHaveBeenDone ? "The outcome is unknown" : TITLES[error.code] ?? error.code}</strong>
      <span><Advice text={error.message} /></span>
      {error.mayHaveBeenDone && <span>Check whether the change was made before you repeat it.</span>}
      {needsIdentity && <button type="button" onClick={() => { signInOpen.set(true); }}>Sign in</button>}
    </Notice>
  );
}

/** Shows `children(data)`. Data that could not be refreshed is dimmed and dated. */
export function Loaded<T>({ of, children }: { of: Polled<T>; children: (data: T) => ComponentChildren }): JSX.Element {
  // The banner says once, for the whole page, that the server does not answer.
  const inBanner = useCluster().overview.error?.code === "Unreachable" && of.error?.code === "Unreachable";
  if (of.data === undefined) return of.error ? <ErrorNotice error={of.error} /> : <Empty>Loading…</Empty>;
  return (
    <>
      {of.error && !inBanner && <p class="stale-note">Not updated since {format.time(of.time)}. <Advice text={of.error.message} /></p>}
      <div class={of.error ? "loaded stale" : "loaded"}>{children(of.data)}</div>
    </>
  );
}

export function MissingServers({ ids }: { ids: number[] }): JSX.Element | null {
  if (ids.length === 0) return null;
  return <p class="stale-note">Incomplete: no answer from {ids.length === 1 ? "server" : "servers"} {ids.join(", ")}.</p>;
}
