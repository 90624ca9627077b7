// Makes the npm package with the command line and the library for tests, in the folder `dist-npm`.

import { copyFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';
import { forPackage } from './build/markdown.mjs';
import { nodeTargets } from './build/node.mjs';
import { thirdPartyNotices } from './build/notices.mjs';
import { publishedAt } from './build/release.mjs';

const project = JSON.parse(readFileSync('package.json', 'utf8'));
// Tests that run side by side each build into a folder of their own.
const outdir = process.env.NPM_PACKAGE_FOLDER ?? 'dist-npm';
rmSync(outdir, { recursive: true, force: true });
const entryPoints = ['src/cli/main.ts', 'src/cli/library.ts', 'src/cli/worker.ts'];
const built = await Promise.all(
  nodeTargets({ entryPoints, outdir, target: 'node26', production: true }).map((target) => build(target)),
);

const write = (file, content) => writeFileSync(join(outdir, file), content);
const notices = thirdPartyNotices(
  built.map(({ metafile }) => metafile),
  'This package',
);
write('ThirdPartyNotices.txt', notices);
copyFileSync('LICENSE', join(outdir, 'LICENSE'));
const pages = { 'docs/ci.md': 'README.md' };
for (const page of [
  'bitnami',
  'client-libraries',
  'cluster-check',
  'command-line',
  'compatibility',
  'drills',
  'exact-rules',
  'json',
  'topology-file',
])
  pages[`docs/${page}.md`] = `${page}.md`;
for (const [page, file] of Object.entries(pages))
  write(file, forPackage(readFileSync(page, 'utf8'), page, pages, publishedAt(project)));
write('main.js', `#!/usr/bin/env node\n${readFileSync(join(outdir, 'main.js'), 'utf8')}`);
// One copy of the code for both kinds of modules.
write('library.mjs', `import library from './library.js';\n\nexport const { startTopology } = library;\n`);
for (const types of ['library.d.ts', 'library.d.mts'])
  copyFileSync('src/cli/library-types.ts', join(outdir, types));

const { name, version, license, keywords, repository, bugs, homepage } = project;
const manifest = {
  name,
  version,
  description: 'Redis and Valkey replication, Sentinel and clusters for tests, CI jobs and agents',
  license,
  repository,
  bugs,
  homepage,
  keywords: [...keywords, 'testing', 'ci', 'mcp'],
  bin: { [name]: 'main.js' },
  main: './library.js',
  types: './library.d.ts',
  exports: {
    '.': {
      import: { types: './library.d.mts', default: './library.mjs' },
      require: { types: './library.d.ts', default: './library.js' },
    },
    './package.json': './package.json',
  },
  engines: { node: project.engines.node },
};
write('package.json', `${JSON.stringify(manifest, null, 2)}\n`);
