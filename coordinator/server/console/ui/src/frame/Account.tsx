// Signing in and out.
import type { JSX } from "preact";
import { useState } from "preact/hooks";

import { Dialog } from "../components/Dialog";
import { Badge } from "../components/Layout";
import { Text } from "../components/Text";
import { useCluster } from "../lib/cluster";
import { authorization, signIn, signInOpen, signOut } from "../lib/credentials";
import { useStore } from "../lib/store";

function SignInDialog(): JSX.Element {
  const [user, setUser] = useState("");
  const [password, setPassword] = useState("");
  const close = (): void => { signInOpen.set(false); };
  return (
    <Dialog title="Sign in" action="Sign in" onClose={close} onSubmit={() => { signIn(user.trim(), password); close(); }}>
      <label>User<input required autocomplete="username" value={user} onInput={(event) => { setUser(event.currentTarget.value); }} /></label>
      <label>
        Password
        <input required type="password" autocomplete="current-password" value={password} onInput={(event) => { setPassword(event.currentTarget.value); }} />
      </label>
      <p class="muted">
        These are credentials of ZooKeeper&apos;s digest scheme, so a wrong password shows only as a denied permission. To act as an
        administrator, use the user and password in <code>synod-admin.token</code> in this server&apos;s data directory.
      </p>
    </Dialog>
  );
}

export function Account(): JSX.Element {
  const { caller } = useCluster();
  const signedIn = useStore(authorization) !== null;
  const open = useStore(signInOpen);
  const names = caller?.identities.filter((identity) => !identity.startsWith("ip:")) ?? [];
  return (
    <>
      {names.length > 0 && <span class="muted optional"><Text value={names.join(", ")} /></span>}
      {caller?.administrator && <Badge tone="accent">Administrator</Badge>}
      <button type="button" class="quiet" onClick={signedIn ? signOut : () => { signInOpen.set(true); }}>{signedIn ? "Sign out" : "Sign in"}</button>
      {open && <SignInDialog />}
    </>
  );
}
