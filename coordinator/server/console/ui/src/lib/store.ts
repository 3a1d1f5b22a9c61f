// A value outside the component tree that components can follow.
import { useLayoutEffect, useState } from "preact/hooks";

export class Store<T> {
  private readonly listeners = new Set<() => void>();

  constructor(private current: T) {}

  get value(): T {
    return this.current;
  }

  set(value: T): void {
    if (value === this.current) return;
    this.current = value;
    for (const listener of this.listeners) listener();
  }

  subscribe(listener: () => void): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }
}

export function useStore<T>(store: Store<T>): T {
  const [, setSeen] = useState(store.value);
  useLayoutEffect(() => store.subscribe(() => { setSeen(store.value); }), [store]);
  return store.value;
}

/** False while the tab is hidden. A hidden page makes no requests. */
export const visible = new Store(!document.hidden);
document.addEventListener("visibilitychange", () => { visible.set(!document.hidden); });
