// The frame around every page.
import type { JSX } from "preact";
import { useEffect, useRef } from "preact/hooks";

import { Badge, Empty, PageHeader } from "../components/Layout";
import { get } from "../lib/api";
import { ClusterContext } from "../lib/cluster";
import { useLoader, usePoll } from "../lib/poll";
import { followLink, href, useRoute } from "../lib/router";
import { useStore } from "../lib/store";
import { theme, toggleTheme } from "../lib/theme";
import { Account } from "./Account";
import { Banner } from "./Banner";
import { Palette } from "./Palette";
import { PAGES, SECTIONS } from "./routes";

// Longer than a server waits for its peers and its loop, and short enough to notice one that hangs.
const OVERVIEW_TIMEOUT_MS = 4000;

function NotFound(): JSX.Element {
  return (
    <>
      <PageHeader title="Page not found" />
      <Empty>The console has no such page. Go to the <a href={href("")}>overview</a>.</Empty>
    </>
  );
}

export function App(): JSX.Element {
  const route = useRoute();
  const dark = useStore(theme) === "dark";
  const overview = useLoader("overview", (signal) => get("/overview", {}, signal, OVERVIEW_TIMEOUT_MS), route.page === "" ? 1000 : 2000);
  const caller = usePoll("/console", {}, 15_000).data;
  const page = PAGES.find(({ name }) => name === route.page);
  const View = page?.view ?? NotFound;

  const main = useRef<HTMLElement>(null);
  const firstPage = useRef<string | null>(route.page);
  useEffect(() => {
    if (firstPage.current === route.page) return;
    firstPage.current = null;
    scrollTo(0, 0);
    main.current?.focus({ preventScroll: true });
  }, [route.page]);

  return (
    <ClusterContext.Provider value={{ caller, canWrite: caller?.access === "write", overview }}>
      <div onClick={followLink}>
        <button type="button" class="skip" onClick={() => main.current?.focus()}>Skip to content</button>
        <header class="top">
          <span class="brand"><img src={href("assets/icon.svg")} alt="" width={20} height={20} />Synod</span>
          <nav aria-label="Sections">
            {SECTIONS.map(({ name, section }) => (
              <a key={name} href={href(name)} aria-current={section === page?.section ? "page" : undefined}>{section}</a>
            ))}
          </nav>
          <div class="toolbar">
            {caller && <span class="muted" title={`Synod ${caller.version}`}>Server {caller.server_id}</span>}
            {caller && caller.access !== "write" && <Badge>{caller.access === "read" ? "Read-only" : "Status only"}</Badge>}
            <Palette />
            <Account />
            <button type="button" class="quiet" aria-label={dark ? "Use the light theme" : "Use the dark theme"} onClick={toggleTheme}>◐</button>
          </div>
        </header>
        <main ref={main} tabIndex={-1}>
          <Banner />
          <View />
        </main>
      </div>
    </ClusterContext.Provider>
  );
}
