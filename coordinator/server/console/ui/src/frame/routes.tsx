import type { FunctionComponent } from "preact";

import { AclsPage } from "../kafka/AclsPage";
import { BrokersPage } from "../kafka/BrokersPage";
import { GroupPage, GroupsPage } from "../kafka/GroupPages";
import { LinkPage, LinksPage } from "../kafka/LinkPages";
import { SchemaPage, SchemasPage } from "../kafka/SchemaPages";
import { TopicPage, TopicsPage } from "../kafka/TopicPages";
import { UsersPage } from "../kafka/UsersPage";
import { LoadPage } from "../load/LoadPage";
import { SessionPage, SessionsPage } from "../load/SessionPages";
import { OverviewPage } from "../overview/OverviewPage";
import { TreePage } from "../tree/TreePage";

export interface Page {
  /** After /ui/ */
  name: string;
  /** Its entry in the navigation, which links to the first page that has it. */
  section: string;
  view: FunctionComponent;
}

export const PAGES: Page[] = [
  { name: "", section: "Overview", view: OverviewPage },
  { name: "tree", section: "Tree", view: TreePage },
  { name: "load", section: "Load", view: LoadPage },
  { name: "sessions", section: "Sessions", view: SessionsPage },
  { name: "session", section: "Sessions", view: SessionPage },
  { name: "brokers", section: "Brokers", view: BrokersPage },
  { name: "acls", section: "Brokers", view: AclsPage },
  { name: "users", section: "Brokers", view: UsersPage },
  { name: "links", section: "Brokers", view: LinksPage },
  { name: "link", section: "Brokers", view: LinkPage },
  { name: "topics", section: "Topics", view: TopicsPage },
  { name: "topic", section: "Topics", view: TopicPage },
  { name: "schemas", section: "Topics", view: SchemasPage },
  { name: "schema", section: "Topics", view: SchemaPage },
  { name: "groups", section: "Groups", view: GroupsPage },
  { name: "group", section: "Groups", view: GroupPage },
];

export const SECTIONS = PAGES.filter((page) => PAGES.find(({ section }) => section === page.section) === page);
