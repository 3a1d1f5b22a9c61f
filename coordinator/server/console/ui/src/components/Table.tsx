import type { ComponentChildren, JSX } from "preact";

import { Empty } from "./Layout";

export interface Column<Row> {
  title: string;
  cell: (row: Row) => ComponentChildren;
  numeric?: boolean;
  /** Left out on a narrow screen. */
  optional?: boolean;
}

interface Props<Row> {
  label: string;
  columns: Column<Row>[];
  rows: readonly Row[];
  rowKey: (row: Row, index: number) => string | number;
  rowClass?: (row: Row) => string | undefined;
  /** Shown instead of a table without rows. */
  empty: ComponentChildren;
}

export function Table<Row>({ label, columns, rows, rowKey, rowClass, empty }: Props<Row>): JSX.Element {
  if (rows.length === 0) return <Empty>{empty}</Empty>;
  const classOf = (column: Column<Row>): string => `${column.numeric ? "numeric" : ""} ${column.optional ? "optional" : ""}`;
  return (
    <div class="table-scroll">
      <table aria-label={label}>
        <thead>
          <tr>{columns.map((column) => <th key={column.title} scope="col" class={classOf(column)}>{column.title}</th>)}</tr>
        </thead>
        <tbody>
          {rows.map((row, index) => (
            <tr key={rowKey(row, index)} class={rowClass?.(row)}>
              {columns.map((column) => <td key={column.title} class={classOf(column)}>{column.cell(row)}</td>)}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
