import type { VNode } from "preact";

/** Anything that an element can contain. False, null and undefined show nothing. */
// biome-ignore lint/suspicious/noExplicitAny: a child may be a component with any props
export type Child = VNode<any> | string | number | boolean | null | undefined | Child[];

export interface Column<Row> {
  title: string;
  cell: (row: Row) => Child;
  /** "wide" takes the spare width; "minor" is hidden on a phone. */
  kind?: "wide" | "number" | "minor" | "actions";
}
