// /ui/tree?path=: one znode, with its siblings and its children beside it.
import "./tree.css";

import type { JSX } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";

import { Badge, Notice, PageHeader, Tabs, useChoice } from "../components/Layout";
import { ErrorNotice } from "../components/Loaded";
import type { Schemas } from "../lib/api";
import { useCluster } from "../lib/cluster";
import * as format from "../lib/format";
import { navigate, useRoute } from "../lib/router";
import { useStore } from "../lib/store";
import { ChangesCard, WatchersCard } from "./Activity";
import { ChildrenCard } from "./ChildrenCard";
import { CreateDialog } from "./CreateDialog";
import { DeleteDialog } from "./DeleteDialog";
import { DataCard, StatCards } from "./Details";
import { edits, setEdit } from "./draft";
import { useLiveZnode, type LiveZnode } from "./live";
import { LockCard } from "./LockCard";
import { Breadcrumbs, GoToPath } from "./PathBar";
import { baseName, isSystemPath, normalize, parentPath, treeHref } from "./paths";
import { SearchCard } from "./SearchCard";
import { Siblings } from "./Siblings";

const TABS = [["znode", "Znode"], ["changes", "Changes"], ["watchers", "Watchers"], ["search", "Search"]] as const;
const STATUS = {
  live: ["ok", "Live"],
  connecting: ["neutral", "Connecting…"],
  stale: ["warning", "Possibly stale"],
  off: ["neutral", "Not live"],
} as const;

function StaleNotice({ live }: { live: LiveZnode }): JSX.Element | null {
  if (live.status !== "stale") return null;
  const age = live.znode.data?.local ? live.znode.data.age_ms : 0;
  return (
    <Notice tone="warning">
      Without a quorum, this page shows this server&apos;s own copy, which may be out of date{age > 0 && ` by ${format.duration(age)}`}.
    </Notice>
  );
}

function MissingNotice({ path, wasShown, onCreate }: { path: string; wasShown: boolean; onCreate?: () => void }): JSX.Element {
  return (
    <Notice tone={wasShown ? "warning" : "neutral"}>
      <strong>{wasShown ? "This znode was deleted" : "This znode does not exist"}</strong>
      <span>It will appear here if it is created.</span>
      <span class="toolbar">
        <a class="button" href={treeHref(parentPath(path))}>Go to its parent</a>
        {onCreate && <button type="button" onClick={onCreate}>Create it</button>}
      </span>
    </Notice>
  );
}

function ZnodeView({ path }: { path: string }): JSX.Element {
  const { prefix, after } = useRoute().query;
  const { canWrite } = useCluster();
  const tab = useChoice("tab", TABS);
  const live = useLiveZnode(path, prefix, after);
  const edit = useStore(edits).get(path);
  const [creating, setCreating] = useState<{ parent: string; initialName: string }>();
  const [deleting, setDeleting] = useState<Schemas["Znode"]>();
  const { data: znode, error } = live.znode;
  const wasShown = useRef(false);
  wasShown.current ||= znode !== undefined;

  const failure = znode === undefined ? error : undefined;
  const missing = failure?.code === "NoNode";
  const stale = live.status === "stale";
  const [tone, status] = STATUS[live.status];
  const createItself = (): void => { setCreating({ parent: parentPath(path), initialName: baseName(path) }); };
  const createButton = canWrite && znode && znode.mode !== "ephemeral" && (
    <button type="button" disabled={stale} onClick={() => { setCreating({ parent: path, initialName: "" }); }}>Create child</button>
  );
  const deleteButton = canWrite && znode && !isSystemPath(path) && (
    <button type="button" disabled={stale} onClick={() => { setDeleting(znode); }}>Delete</button>
  );
  const onCreated = (created: string): void => {
    setCreating(undefined);
    if (created === path) live.refresh();
    else navigate(treeHref(created));
  };
  const onDeleted = (): void => {
    setEdit(path, null);
    navigate(treeHref(parentPath(path)));
  };
  return (
    <>
      <PageHeader title={path} heading={<Breadcrumbs path={path} />}>
        <output aria-label="Updates"><Badge tone={tone}>{status}</Badge></output>
        <GoToPath />
      </PageHeader>
      <StaleNotice live={live} />
      {missing && <MissingNotice path={path} wasShown={wasShown.current} onCreate={canWrite ? createItself : undefined} />}
      {failure && !missing && <ErrorNotice error={failure} />}
      <div class={failure ? undefined : "tree-panes"}>
        {!failure && <ChildrenCard path={path} page={live.children} actions={createButton} />}
        <div class="tree-details">
          {!failure && <div class="tree-tabs"><Tabs label="Views" parameter="tab" choices={TABS} />{deleteButton}</div>}
          {tab === "znode" && <LockCard path={path} lock={live.lock} />}
          {(failure ? edit : tab === "znode") && <DataCard path={path} live={live} edit={edit} />}
          {tab === "znode" && znode && <StatCards znode={znode} onChanged={live.refresh} />}
          {(failure ? missing : tab === "changes") && <ChangesCard path={path} />}
          {tab === "watchers" && !failure && <WatchersCard path={path} />}
          {tab === "search" && !failure && <SearchCard path={path} />}
        </div>
      </div>
      {creating && <CreateDialog {...creating} onCreated={onCreated} onClose={() => { setCreating(undefined); }} />}
      {deleting && <DeleteDialog znode={deleting} onDeleted={onDeleted} onClose={() => { setDeleting(undefined); }} />}
    </>
  );
}

export function TreePage(): JSX.Element {
  const path = normalize(useRoute().query.path ?? "/");
  // The link that led to another znode is gone, so the keyboard continues at that znode's children.
  const previous = useRef(path);
  useLayoutEffect(() => {
    if (previous.current === path) return;
    previous.current = path;
    scrollTo(0, 0);
    if (document.activeElement?.closest(".siblings")) return;
    document.querySelector<HTMLElement>(".tree-children")?.focus({ preventScroll: true });
  }, [path]);
  return (
    <div class="tree-page">
      <div class="tree-znode"><ZnodeView key={path} path={path} /></div>
      {path !== "/" && <Siblings path={path} />}
    </div>
  );
}
