/**
 * How the page is bundled: as it is shipped, and as the page tests show it.
 * @type {import('esbuild').BuildOptions}
 */
export const page = {
  entryPoints: { page: 'webview-ui/page.ts' },
  outdir: 'dist',
  bundle: true,
  platform: 'browser',
  format: 'iife',
  // VS Code also runs in browsers, so this names no version of its own Chromium.
  target: 'es2024',
};
