// Deletes no more than the user has confirmed: that version of the znode, and that many descendants.
import type { JSX } from "preact";
import { useState } from "preact/hooks";

import { Dialog } from "../components/Dialog";
import { Notice } from "../components/Layout";
import { Loaded } from "../components/Loaded";
import { Text } from "../components/Text";
import { ApiError, send, toApiError, type Schemas } from "../lib/api";
import * as format from "../lib/format";
import { useLoader, usePoll } from "../lib/poll";
import { belongsToBrokers } from "./brokerZnodes";

const ATOMIC_ZNODES_MAX = 5000;
const CONFIRMATION = "delete";

interface Props {
  /** As it was when the dialog opened. */
  znode: Schemas["Znode"];
  onDeleted: () => void;
  onClose: () => void;
}

export function DeleteDialog({ znode: { path, stat }, onDeleted, onClose }: Props): JSX.Element {
  const count = usePoll("/znode/count", { path }, 0);
  const descendants = count.data?.descendants;
  const owned = useLoader(path, (signal) => belongsToBrokers(path, signal), 0).data;
  const [typed, setTyped] = useState({ descendants, text: "" });
  const text = typed.descendants === descendants ? typed.text : "";

  const remove = async (): Promise<void> => {
    try {
      await send("delete", "/znode", { path, version: stat.version, czxid: stat.czxid, descendants });
    } catch (thrown) {
      count.refresh();
      const { code } = toApiError(thrown);
      throw code === "BadVersion" ? new ApiError("Not deleted", "The znode has changed since this dialog opened. Cancel, and look at it again.") : thrown;
    }
    onDeleted();
  };
  const action = descendants ? `Delete ${format.plural(descendants + 1, "znode")}` : "Delete";
  const needsTyping = owned === true || (descendants ?? 0) > 0;
  const confirmed = descendants !== undefined && owned !== undefined && (!needsTyping || text === CONFIRMATION);
  return (
    <Dialog title="Delete a znode" action={action} danger disabled={!confirmed} onSubmit={remove} onClose={onClose}>
      <p><code><Text value={path} /></code></p>
      <Loaded of={count}>
        {(counted) => (
          <p>{counted.descendants === 0 ? "It has no descendants." : <>This also deletes its <strong>{format.plural(counted.descendants, "descendant")}</strong>.</>} A delete cannot be undone.</p>
        )}
      </Loaded>
      {owned && (
        <Notice tone="warning">
          <strong>Kafka brokers keep their state here</strong>
          <span>Deleting it can take partitions offline, or lose topics and committed offsets. Use <code>synod topic</code> and <code>synod group</code> instead.</span>
        </Notice>
      )}
      {stat.ephemeral_owner !== null && (
        <Notice tone="warning">It belongs to session {stat.ephemeral_owner}. If it stands for a lock, that client may go on acting as the holder.</Notice>
      )}
      {descendants !== undefined && descendants >= ATOMIC_ZNODES_MAX && (
        <Notice tone="warning">A subtree of this size is deleted in batches. Clients see it partly deleted, and a failure leaves it so.</Notice>
      )}
      {needsTyping && (
        <label>
          Type “{CONFIRMATION}” to confirm
          <input autocomplete="off" autocapitalize="off" value={text} onInput={(event) => { setTyped({ descendants, text: event.currentTarget.value }); }} />
        </label>
      )}
    </Dialog>
  );
}
