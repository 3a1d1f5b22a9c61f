import { href } from "../lib/router";

export function treeHref(path: string, tab?: string): string {
  return href("tree", { path, tab });
}

export function childPath(parent: string, name: string): string {
  return parent === "/" ? `/${name}` : `${parent}/${name}`;
}

export function parentPath(path: string): string {
  return path.slice(0, Math.max(0, path.lastIndexOf("/"))) || "/";
}

export function baseName(path: string): string {
  return path.slice(path.lastIndexOf("/") + 1);
}

/** Supplies the leading slash, and drops repeated and trailing ones. */
export function normalize(path: string): string {
  return `/${path.split("/").filter((name) => name !== "").join("/")}`;
}

export function isSystemPath(path: string): boolean {
  return ["/", "/zookeeper", "/zookeeper/quota", "/zookeeper/config"].includes(path);
}
