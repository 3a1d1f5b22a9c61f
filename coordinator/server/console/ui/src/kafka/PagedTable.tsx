// A table whose rows are all known, shown a hundred at a time.
import type { ComponentProps, JSX } from "preact";

import { Table } from "../components/Table";
import * as format from "../lib/format";
import { navigate, useRoute } from "../lib/router";

const PAGE_ROWS = 100;

/** `parameter` is the URL parameter that holds the page number. */
export function PagedTable<Row>({ parameter = "page", ...table }: ComponentProps<typeof Table<Row>> & { parameter?: string }): JSX.Element {
  const route = useRoute();
  const pages = Math.max(1, Math.ceil(table.rows.length / PAGE_ROWS));
  const page = Math.min(pages, Math.max(1, Math.floor(Number(route.query[parameter])) || 1));
  return (
    <>
      <Table {...table} rows={table.rows.slice((page - 1) * PAGE_ROWS, page * PAGE_ROWS)} />
      {pages > 1 && (
        <nav class="pager toolbar" aria-label={`Pages of ${table.label}`}>
          <span class="muted">Page {page} of {format.count(pages)}</span>
          {page > 1 && <a class="button" href={route.with({ [parameter]: page - 1 })}>Previous page</a>}
          {page < pages && <a class="button" href={route.with({ [parameter]: page + 1 })}>Next page</a>}
        </nav>
      )}
    </>
  );
}

/** A field for the URL parameter `filter`, and a test of names against it. */
export function useNameFilter(): [field: JSX.Element, matches: (row: { name: string }) => boolean] {
  const route = useRoute();
  const filter = route.query.filter ?? "";
  const field = (
    <input type="search" aria-label="Filter by name" placeholder="Filter by name" value={filter}
      onInput={(event) => { navigate(route.with({ filter: event.currentTarget.value || null, page: null }), true); }} />
  );
  return [field, ({ name }) => name.toLowerCase().includes(filter.toLowerCase())];
}
