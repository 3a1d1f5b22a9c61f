import { get } from "../lib/api";
import { normalize } from "./paths";

/** The znodes that brokers keep directly below their chroot. */
const OWNED = /^(admin|brokers|cluster|config|consumers|controller|controller_epoch|kafka-acl.*|latest_producer_id_block|synod)$/;

/** Whether `path` is the chroot of brokers, or one of their znodes. A chroot is recognized by its controller_epoch. */
export async function belongsToBrokers(path: string, signal: AbortSignal): Promise<boolean> {
  const names = path.split("/");
  const chroots = [...names.flatMap((name, index) => (OWNED.test(name) ? [normalize(names.slice(0, index).join("/"))] : [])), path];
  for (const chroot of chroots) {
    const found = await get("/znode/children", { path: chroot, prefix: "controller_epoch", limit: 1 }, signal).catch(() => null);
    // If an ACL hides the answer, the name is reason enough to warn.
    if (found === null ? chroot !== path : found.children[0]?.name === "controller_epoch") return true;
  }
  return false;
}
