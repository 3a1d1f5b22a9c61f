// Light or dark: the system's choice, unless the visitor has made another.
import { Store } from "./store";

type Theme = "light" | "dark";

const KEY = "synod.theme";
const systemDark = matchMedia("(prefers-color-scheme: dark)");
const system = (): Theme => (systemDark.matches ? "dark" : "light");

export const theme = new Store<Theme>(system());

function apply(): void {
  const chosen = localStorage.getItem(KEY);
  const value = chosen === "light" || chosen === "dark" ? chosen : system();
  document.documentElement.dataset.theme = value;
  theme.set(value);
}

export function toggleTheme(): void {
  if (theme.value === system()) localStorage.setItem(KEY, theme.value === "dark" ? "light" : "dark");
  else localStorage.removeItem(KEY);
  apply();
}

systemDark.addEventListener("change", apply);
apply();
