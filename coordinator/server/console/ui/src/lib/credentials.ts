// The visitor's digest credentials. They last as long as the tab, and the browser never sends them by itself.
import { Store } from "./store";

const KEY = "synod.authorization";

/** The value of the Authorization header. */
export const authorization = new Store(sessionStorage.getItem(KEY));
export const signInOpen = new Store(false);

export function signIn(user: string, password: string): void {
  const header = `Basic ${btoa(String.fromCharCode(...new TextEncoder().encode(`${user}:${password}`)))}`;
  sessionStorage.setItem(KEY, header);
  authorization.set(header);
}

export function signOut(): void {
  sessionStorage.removeItem(KEY);
  authorization.set(null);
}
