// Every view and its state is a URL: /ui/PAGE?QUERY.
import { Store, useStore } from "./store";

export type Query = Record<string, string | number | boolean | null | undefined>;

/** What precedes /ui and /api/v1: empty, or the path below which a proxy serves them. */
export const BASE = new URL("../..", import.meta.url).pathname.replace(/\/$/, "");

const address = new Store(location.pathname + location.search);
addEventListener("popstate", () => { address.set(location.pathname + location.search); });

/** Null and undefined values are left out. */
export function queryString(query: Query): string {
  const present = Object.entries(query).flatMap(([name, value]) => (value === null || value === undefined ? [] : [[name, String(value)]]));
  return present.length === 0 ? "" : `?${new URLSearchParams(present).toString().replaceAll("%2F", "/")}`;
}

export function href(page: string, query: Query = {}): string {
  return `${BASE}/ui/${page}${queryString(query)}`;
}

export function navigate(url: string, replace = false): void {
  history[replace || url === address.value ? "replaceState" : "pushState"](null, "", url);
  address.set(location.pathname + location.search);
}

export interface Route {
  /** Without BASE. */
  url: string;
  page: string;
  query: Partial<Record<string, string>>;
  /** This view's URL with some parameters changed; null removes one. */
  with: (changes: Query) => string;
}

export function useRoute(): Route {
  const url = useStore(address).slice(BASE.length);
  const parsed = new URL(url, location.origin);
  const page = parsed.pathname.replace(/^\/ui\/?|\/$/g, "");
  const query = Object.fromEntries(parsed.searchParams);
  return { url, page, query, with: (changes) => href(page, { ...query, ...changes }) };
}

/** Follows plain clicks on links within the console without loading the page again. */
export function followLink(event: MouseEvent): void {
  const link = event.target instanceof Element ? event.target.closest("a") : null;
  if (link === null || event.defaultPrevented || event.button !== 0 || event.ctrlKey || event.metaKey || event.shiftKey || event.altKey) return;
  if (!link.getAttribute("href")?.startsWith(`${BASE}/ui/`)) return;
  event.preventDefault();
  navigate(link.pathname + link.search);
}
