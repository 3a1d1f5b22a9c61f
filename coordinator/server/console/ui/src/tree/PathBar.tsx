// Where in the tree the page is, and the way to another path.
import { Fragment, type JSX } from "preact";
import { useState } from "preact/hooks";

import { Text } from "../components/Text";
import { navigate } from "../lib/router";
import { normalize, treeHref } from "./paths";

/** Its text is the path, so that it can be copied. */
export function Breadcrumbs({ path }: { path: string }): JSX.Element {
  const names = path.split("/").filter((name) => name !== "");
  return (
    <span class="breadcrumbs" role="navigation" aria-label="Path">
      <a class="root" href={treeHref("/")} aria-label="Root">/</a>
      {names.length === 0 && <span class="separator">(root)</span>}
      {names.map((name, index) => (
        <Fragment key={index}>
          {index > 0 && <span class="separator">/</span>}
          {index === names.length - 1 ? <Text value={name} /> : <a href={treeHref(`/${names.slice(0, index + 1).join("/")}`)}><Text value={name} /></a>}
        </Fragment>
      ))}
    </span>
  );
}

export function GoToPath(): JSX.Element {
  const [text, setText] = useState("");
  const submit = (event: Event): void => {
    event.preventDefault();
    navigate(treeHref(normalize(text)));
    setText("");
  };
  return (
    <form class="tree-form go-to" onSubmit={submit}>
      <input
        required aria-label="Go to path" placeholder="Go to path" spellcheck={false} autocapitalize="off" value={text}
        onInput={(event) => { setText(event.currentTarget.value); }}
      />
      <button type="submit">Go</button>
    </form>
  );
}
