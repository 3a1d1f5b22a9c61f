// Follows a stream of JSON lines, and reconnects when it breaks or falls silent.
import { useEffect, useRef, useState } from "preact/hooks";

import { ApiError, open, toApiError, type QueryOf, type Result } from "./api";
import { authorization } from "./credentials";
import { useStore, visible } from "./store";

type StreamPath = "/znode/watch" | "/topic/tail";

const SILENCE_MS = 6000; // the server sends a progress mark at least every 2 s
const RECONNECT_MS = 1000;

export interface StreamState {
  live: boolean;
  error?: ApiError;
}

async function readLines(response: Response, onLine: (line: string) => void): Promise<void> {
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (let chunk = await reader?.read(); chunk?.done === false; chunk = await reader?.read()) {
    const lines = (rest + chunk.value).split("\n");
    rest = lines.pop() ?? "";
    lines.forEach(onLine);
  }
}

/**
 * A null query follows nothing. `first` marks the first line of each connection: what happened before it may have been missed,
 * so the caller loads its view again.
 */
export function useStream<P extends StreamPath>(path: P, query: QueryOf<P> | null, onLine: (line: Result<P>, first: boolean) => void): StreamState {
  const shown = useStore(visible);
  const credentials = useStore(authorization);
  const [state, setState] = useState<StreamState>({ live: false });
  const handler = useRef(onLine);
  handler.current = onLine;
  const key = query === null ? null : JSON.stringify(query);

  useEffect(() => {
    if (key === null || !shown) return;
    const closed = new AbortController();
    let timer: number | undefined;
    const connect = async (): Promise<void> => {
      const attempt = new AbortController();
      const expectLine = (): void => {
        clearTimeout(timer);
        timer = setTimeout(() => { attempt.abort(); }, SILENCE_MS);
      };
      let first = true;
      let error: ApiError | undefined;
      try {
        expectLine();
        const signal = AbortSignal.any([closed.signal, attempt.signal]);
        await readLines(await open("get", path, JSON.parse(key) as object, { signal }), (text) => {
          if (signal.aborted) return;
          expectLine();
          const line = JSON.parse(text) as Result<StreamPath>;
          handler.current(line as Result<P>, first);
          if (line.end) throw ApiError.from(line.end);
          if (first) setState({ live: true });
          first = false;
        });
      } catch (thrown) {
        error = toApiError(thrown);
      }
      attempt.abort();
      clearTimeout(timer);
      if (closed.signal.aborted) return;
      setState({ live: false, error });
      if (error === undefined || error.temporary || !first) timer = setTimeout(() => void connect(), RECONNECT_MS);
    };
    void connect();
    return () => {
      closed.abort();
      clearTimeout(timer);
      setState({ live: false });
    };
  }, [path, key, shown, credentials]);
  return state;
}
