// Bundles the extension (Node, CommonJS), the parts and libraries it loads when first needed, and the page (browser).
import { writeFileSync } from 'node:fs';
import { build, context } from 'esbuild';
import { commandsAtOnce, common, nodeTargets } from './build/node.mjs';
import { thirdPartyNotices } from './build/notices.mjs';
import { page } from './build/page.mjs';

const production = process.argv.includes('--production');
const targets = [
  ...nodeTargets({
    // Editors whose assistants want an MCP server run the command line.
    entryPoints: { extension: 'src/extension.ts', 'command-line': 'src/cli/main.ts' },
    outdir: 'dist',
    // The Node of the oldest VS Code that the manifest allows.
    target: 'node22.17',
    external: ['vscode'],
    production,
    plugins: production ? [commandsAtOnce] : [],
  }),
  { ...common(production), ...page },
];

if (process.argv.includes('--watch')) {
  for (const t of targets) await (await context(t)).watch();
} else {
  const built = await Promise.all(targets.map((t) => build(t)));
  if (production) {
    const metafiles = built.map(({ metafile }) => metafile);
    writeFileSync('ThirdPartyNotices.txt', thirdPartyNotices(metafiles));
    // What the notices were made from, for the test that compares both.
    writeFileSync('dist/metafiles.json', JSON.stringify(metafiles));
  }
}
