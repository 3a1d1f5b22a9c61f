// Text that comes from users, and links to what it names.
import type { JSX } from "preact";

import { href } from "../lib/router";

const INVISIBLE = /([\p{Cc}\p{Cf}\p{Zl}\p{Zp}])/u;

/** Control and formatting characters are shown as escapes, so that they can neither hide nor reorder anything. */
export function Text({ value }: { value: string }): JSX.Element {
  const escape = (character: string): string => `\\u{${(character.codePointAt(0) ?? 0).toString(16)}}`;
  return (
    <bdi class="text">
      {value.split(INVISIBLE).map((part, index) => (index % 2 === 0 ? part : <span key={index} class="escape">{escape(part)}</span>))}
    </bdi>
  );
}

/** "/a/*" stands for the children of /a. */
export function PathLink({ path }: { path: string | null }): JSX.Element {
  if (path === null) return <span class="muted">hidden by an ACL</span>;
  return <a class="mono" href={href("tree", { path: path.replace(/\/\*$/, "") || "/" })}><Text value={path} /></a>;
}

export function SessionLink({ id }: { id: string | null }): JSX.Element {
  return id === null ? <span class="muted">no session</span> : <a class="mono nowrap" href={href("session", { id })}>{id}</a>;
}
