import { readFileSync } from 'node:fs';

/** One theme of each kind: "Dark Modern", "Light Modern" and the two high contrast ones. */
export const THEMES = ['dark', 'light', 'hc-black', 'hc-light'] as const;
export type Theme = (typeof THEMES)[number];

/** Every theme with its tags. Some run only in `npm run test:release`, as they differ only in colors. */
export const taggedThemes: readonly (readonly [theme: Theme, options: { tags: string[] }])[] = THEMES.map(
  (theme) => [theme, { tags: theme === 'dark' ? ['long'] : ['release'] }],
);

/**
 * What the editor sets on a page: CSS variables on the root element (here without `--vscode-`), and classes on the
 * body.
 */
export interface Dress {
  readonly variables: Readonly<Record<string, string>>;
  readonly bodyClass: string;
}

/** The values from a real editor's webview, recorded by test/lab/editor/read-themes.ts. */
export function applyTheme(theme: Theme): Dress {
  return JSON.parse(readFileSync(new URL(`themes/${theme}.json`, import.meta.url), 'utf8')) as Dress;
}
