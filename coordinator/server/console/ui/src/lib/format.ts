// Numbers and times as text. Null and undefined become a dash.
type Known = number | null | undefined;

const UNKNOWN = "–";
const whole = new Intl.NumberFormat("en-US", { maximumFractionDigits: 0 });
// Sizes and durations have no separators, so that `synod` can read them.
const plain = new Intl.NumberFormat("en-US", { maximumFractionDigits: 0, useGrouping: false });
const brief = new Intl.NumberFormat("en-US", { maximumSignificantDigits: 3, useGrouping: false });
const short = new Intl.NumberFormat("en-US", { notation: "compact", maximumSignificantDigits: 3 });

function formatter(format: (value: number) => string): (value: Known) => string {
  return (value) => (value === null || value === undefined ? UNKNOWN : format(value));
}

export const count = formatter((value) => whole.format(value));
export const compact = formatter((value) => short.format(value));
export const rate = formatter((value) => (value >= 10 ? whole.format(value) : String(Math.round(value * 10) / 10)));

export const bytes = formatter((value) => {
  const power = Math.min(4, Math.max(0, Math.floor(Math.log2(value) / 10)));
  return `${power === 0 ? plain.format(value) : brief.format(value / 1024 ** power)} ${["B", "KiB", "MiB", "GiB", "TiB"][power] ?? ""}`;
});

/** Of milliseconds. */
export const duration = formatter((ms) => {
  if (ms < 1000) return `${brief.format(ms)} ms`;
  if (ms < 120_000) return `${brief.format(Math.round(ms / 100) / 10)} s`;
  if (ms < 7_200_000) return `${whole.format(ms / 60_000)} min`;
  return ms < 172_800_000 ? `${whole.format(ms / 3_600_000)} h` : `${plain.format(ms / 86_400_000)} days`;
});

/** The browser's time zone at that time, as `synod` reads it: "+09:00" or " UTC". */
function zone(ms: number): string {
  const minutes = -Math.round(new Date(ms).getTimezoneOffset());
  if (minutes === 0) return " UTC";
  const digits = (value: number): string => String(Math.floor(value)).padStart(2, "0");
  return `${minutes < 0 ? "-" : "+"}${digits(Math.abs(minutes) / 60)}:${digits(Math.abs(minutes) % 60)}`;
}

/** From the year 1970 to 9999 in any zone. A timestamp in microseconds or nanoseconds lies beyond that. */
const isDate = (ms: number): boolean => ms >= 0 && ms < Date.UTC(9999, 11, 31);
export const notADate = (timestamp: number | string): string => `${String(timestamp)} (not a date)`;
const timeFormatter = (format: (ms: number) => string): ((ms: Known) => string) => formatter((ms) => (isDate(ms) ? format(ms) : notADate(ms)));

/** "14:05:09", for where the zone is named nearby. */
export const clock = timeFormatter((ms) => new Date(ms).toLocaleTimeString("en-GB"));
/** "2025-03-01 14:05:09", likewise. */
const localDateTime = timeFormatter((ms) => new Date(ms).toLocaleString("sv-SE"));
/** "2025-03-01 14:05:09+09:00" */
export const dateTime = timeFormatter((ms) => localDateTime(ms) + zone(ms));
/** "14:05:09+09:00" if that is today, and otherwise with the date. */
export const time = timeFormatter((ms) => (new Date(ms).toDateString() === new Date().toDateString() ? clock(ms) + zone(ms) : dateTime(ms)));

/** The first characters of a text, and how many are left out. */
export function head(text: string, length: number): string {
  return text.length > length ? `${text.slice(0, length)}… (${String(text.length - length)} more characters)` : text;
}

/** Servers report only the first 8 identities of a client. */
export const moreIdentities = (identities: string[]): string => (identities.length >= 8 ? " and possibly more" : "");

export function plural(value: number, noun: string): string {
  return `${count(value)} ${noun}${value === 1 ? "" : "s"}`;
}
