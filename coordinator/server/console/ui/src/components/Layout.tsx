// The building blocks of a page.
import type { ComponentChildren, JSX } from "preact";
import { useEffect } from "preact/hooks";

import { useRoute, type Query } from "../lib/router";

interface Children {
  children?: ComponentChildren;
}

/** `heading` replaces `title` on the page, but not in the tab. The children are the page's actions. */
export function PageHeader({ title, heading, children }: Children & { title: string; heading?: ComponentChildren }): JSX.Element {
  useEffect(() => { document.title = `${title} · Synod`; }, [title]);
  return (
    <div class="page-header">
      <h1>{heading ?? title}</h1>
      <div class="toolbar">{children}</div>
    </div>
  );
}

export function Card({ title, actions, children }: Children & { title: string; actions?: ComponentChildren }): JSX.Element {
  return (
    <section class="card" aria-label={title}>
      <div class="card-header">
        <h2>{title}</h2>
        <div class="toolbar">{actions}</div>
      </div>
      {children}
    </section>
  );
}

export type Tone = "ok" | "warning" | "critical" | "accent" | "neutral";

export function Badge({ tone = "neutral", children }: Children & { tone?: Tone }): JSX.Element {
  return <span class={`badge ${tone}`}>{children}</span>;
}

export function Notice({ tone, children }: Children & { tone: Tone }): JSX.Element {
  return <div class={`notice ${tone}`} role={tone === "critical" ? "alert" : "status"}>{children}</div>;
}

export function Empty({ children }: Children): JSX.Element {
  return <p class="empty">{children}</p>;
}

type Items = [label: string, value: ComponentChildren][];

function DescriptionList({ kind, items }: { kind: string; items: Items }): JSX.Element {
  return <dl class={kind}>{items.map(([label, value]) => <div key={label}><dt>{label}</dt><dd>{value}</dd></div>)}</dl>;
}

/** A row of large numbers. */
export function Stats({ items }: { items: Items }): JSX.Element {
  return <DescriptionList kind="stats" items={items} />;
}

export function Fields({ items }: { items: Items }): JSX.Element {
  return <DescriptionList kind="fields" items={items} />;
}

export type Choices<T extends string> = readonly [readonly [T, string], ...(readonly [T, string])[]];

/** The value of a URL parameter if it is one of `choices`, and otherwise the first choice. */
export function useChoice<T extends string>(parameter: string, choices: Choices<T>): T {
  const value = useRoute().query[parameter];
  return (choices.find(([choice]) => choice === value) ?? choices[0])[0];
}

/** Links that set a URL parameter, and apply `reset` to the others. */
export function Tabs<T extends string>(props: { label: string; parameter: string; choices: Choices<T>; reset?: Query; small?: boolean }): JSX.Element {
  const route = useRoute();
  const current = useChoice(props.parameter, props.choices);
  return (
    <nav class={props.small ? "segments" : "tabs"} aria-label={props.label}>
      {props.choices.map(([value, label], index) => (
        <a key={value} href={route.with({ ...props.reset, [props.parameter]: index === 0 ? null : value })} aria-current={value === current}>{label}</a>
      ))}
    </nav>
  );
}

/** Pages by the URL parameter `after`. The browser's Back button returns to the previous page. */
export function Pager({ next }: { next: string | null }): JSX.Element | null {
  const route = useRoute();
  if (next === null && route.query.after === undefined) return null;
  return (
    <nav class="pager" aria-label="Pages">
      {route.query.after !== undefined && <a class="button" href={route.with({ after: null })}>First page</a>}
      {next !== null && <a class="button" href={route.with({ after: next })}>Next page</a>}
    </nav>
  );
}
