// The color theme follows the system's, until the user chooses the other one.

const THEME_ITEM = "kvorum.theme";
const systemIsDark = matchMedia("(prefers-color-scheme: dark)");
const changes = new EventTarget();

function systemTheme(): string {
  return systemIsDark.matches ? "dark" : "light";
}

function applyTheme(): void {
  document.documentElement.dataset.theme = localStorage.getItem(THEME_ITEM) ?? systemTheme();
  changes.dispatchEvent(new Event("change"));
}

export function startTheme(): void {
  systemIsDark.addEventListener("change", applyTheme);
  applyTheme();
}

export function toggleTheme(): void {
  const theme = document.documentElement.dataset.theme === "dark" ? "light" : "dark";
  if (theme === systemTheme()) localStorage.removeItem(THEME_ITEM);
  else localStorage.setItem(THEME_ITEM, theme);
  applyTheme();
}

export function onThemeChange(signal: AbortSignal, listener: () => void): void {
  changes.addEventListener("change", listener, { signal });
}

/** Returns the current value of a color of styles/theme.css, for drawing on a canvas. */
export function themeColor(name: string): string {
  return getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim();
}

/** Returns the name of one of the colors that tell series apart. */
export function seriesColor(index: number): string {
  return `series-${String(index % 8)}`;
}
