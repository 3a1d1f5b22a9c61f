// Numbers and times as text. Null and undefined become a dash.
type Known = number | null | undefined;

const UNKNOWN = "–";
const whole = new Intl.NumberFormat("en-US", { maximumFractionDigits: 0 });
const brief = new Intl.NumberFormat("en-US", { maximumSignificantDigits: 3 });
const short = new Intl.NumberFormat("en-US", { notation: "compact", maximumSignificantDigits: 3 });

function formatter(format: (value: number) => string): (value: Known) => string {
  return (value) => (value === null || value === undefined ? UNKNOWN : format(value));
}

export const count = formatter((value) => whole.format(value));
export const compact = formatter((value) => short.format(value));
export const rate = formatter((value) => (value >= 10 ? whole.format(value) : String(Math.round(value * 10) / 10)));

export const bytes = formatter((value) => {
  const power = Math.min(4, Math.max(0, Math.floor(Math.log2(value) / 10)));
  return `${power === 0 ? whole.format(value) : brief.format(value / 1024 ** power)} ${["B", "KiB", "MiB", "GiB", "TiB"][power] ?? ""}`;
});

/** Of milliseconds. */
export const duration = formatter((ms) => {
  if (ms < 1000) return `${brief.format(ms)} ms`;
  if (ms < 120_000) return `${brief.format(Math.round(ms / 100) / 10)} s`;
  if (ms < 7_200_000) return `${whole.format(ms / 60_000)} min`;
  return ms < 172_800_000 ? `${whole.format(ms / 3_600_000)} h` : `${whole.format(ms / 86_400_000)} days`;
});

/** In the browser's time zone: "14:05:09". */
export const time = formatter((ms) => new Date(ms).toLocaleTimeString("en-GB"));
/** "2025-03-01 14:05:09" */
export const dateTime = formatter((ms) => new Date(ms).toLocaleString("sv-SE"));

export function plural(value: number, noun: string): string {
  return `${count(value)} ${noun}${value === 1 ? "" : "s"}`;
}
