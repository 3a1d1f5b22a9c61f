// A point in time that a user types. The server reads it with the parser of `synod`.
import type { JSX } from "preact";

import { get } from "../lib/api";

export function TimeField({ defaultValue }: { defaultValue?: string }): JSX.Element {
  return (
    <label>
      Time (UTC unless a zone follows){" "}
      <input required class="time" name="time" placeholder="2h ago, or 2026-12-19 08:30" spellcheck={false} autocapitalize="off" defaultValue={defaultValue} />
    </label>
  );
}

/** In milliseconds since 1970. Rejects with an ApiError. */
export async function parseTime(typed: string): Promise<number> {
  return (await get("/time", { text: typed.trim() })).time_ms;
}
