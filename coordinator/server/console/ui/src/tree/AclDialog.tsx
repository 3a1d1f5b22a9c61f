// Replaces a znode's ACL, if it is still the one that the user has seen.
import type { JSX } from "preact";
import { useState } from "preact/hooks";

import { Dialog } from "../components/Dialog";
import { Notice } from "../components/Layout";
import { Text } from "../components/Text";
import { send, type Schemas } from "../lib/api";
import { useCluster } from "../lib/cluster";

export const PERMISSIONS = Object.entries({ c: "create", d: "delete", r: "read", w: "write", a: "admin" });

/** `znode` is as it was when the dialog opened. */
export function AclDialog({ znode: { path, stat, acl }, onClose }: { znode: Schemas["Znode"]; onClose: () => void }): JSX.Element {
  const identities = useCluster().caller?.identities ?? [];
  const [rows, setRows] = useState(acl.map(({ scheme, id, permissions }) => ({ identity: `${scheme}:${id}`, permissions })));
  const change = (index: number, changes: Partial<typeof rows[number]>): void => { setRows(rows.map((row, i) => (i === index ? { ...row, ...changes } : row))); };
  const save = async (): Promise<void> => {
    const entries = rows.map(({ identity, permissions }) => {
      const [scheme, ...id] = identity.trim().split(":");
      return { scheme, id: id.join(":"), permissions };
    });
    await send("put", "/znode/acl", { path, version: stat.aversion, czxid: stat.czxid }, JSON.stringify(entries));
    onClose();
  };
  const isMine = (identity: string): boolean => /^(world:anyone|auth:?)$/.test(identity) || identities.some((own) => `${identity}:`.startsWith(`${own}:`));
  return (
    <Dialog title="Edit the ACL" action="Save ACL" wide disabled={rows.length === 0} onSubmit={save} onClose={onClose}>
      <p><code><Text value={path} /></code>. Its children keep their own ACLs.</p>
      {rows.map(({ identity, permissions }, index) => (
        <div key={index} class="toolbar acl-entry" role="group" aria-label={`Entry ${String(index + 1)}`}>
          <input required class="mono" aria-label={`Identity ${String(index + 1)}`} spellcheck={false} autocapitalize="off" value={identity}
            onInput={(event) => { change(index, { identity: event.currentTarget.value }); }} />
          {PERMISSIONS.map(([letter, name]) => (
            <label key={letter} class="check">
              <input type="checkbox" checked={permissions.includes(letter)}
                onChange={(event) => { change(index, { permissions: permissions.replace(letter, "") + (event.currentTarget.checked ? letter : "") }); }} />
              {name}
            </label>
          ))}
          <button type="button" class="quiet" onClick={() => { setRows(rows.filter((_, i) => i !== index)); }}>Remove</button>
        </div>
      ))}
      <div><button type="button" onClick={() => { setRows([...rows, { identity: "", permissions: "r" }]); }}>Add an entry</button></div>
      <p class="muted">
        An identity is <code>world:anyone</code>, <code>auth:</code> (you, as signed in), <code>ip:10.0.0.0/8</code>, <code>sasl:NAME</code>,{" "}
        <code>x509:CN=NAME</code> or <code>digest:USER:HASH</code>.
      </p>
      {!rows.some(({ identity, permissions }) => permissions.includes("a") && isMine(identity.trim())) && (
        <Notice tone="warning">No entry names you with the admin permission, so you may be unable to change this ACL back.</Notice>
      )}
    </Dialog>
  );
}
