// What the frame keeps current for all pages.
import { createContext } from "preact";
import { useContext } from "preact/hooks";

import type { Schemas } from "./api";
import type { Polled } from "./poll";

export interface Cluster {
  /** Undefined until the server has answered. */
  caller?: Schemas["Console"];
  canWrite: boolean;
  overview: Polled<Schemas["Overview"]>;
}

export const ClusterContext = createContext<Cluster>({ canWrite: false, overview: { refresh: () => undefined } });

export function useCluster(): Cluster {
  return useContext(ClusterContext);
}
