import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import { Client } from '@modelcontextprotocol/client';
import { StdioClientTransport } from '@modelcontextprotocol/client/stdio';
import type { Metafile } from 'esbuild';
import { expect, test } from 'vitest';

/** The runner has made its production build. */
const root = join(__dirname, '../../../..');
const node = process.execPath;
/** What is loaded when it is first needed. */
const PART = /^dist\/part-[\w-]+\.js$/;

test('the VSIX holds what is needed and nothing else', () => {
  const listed = execFileSync(node, ['node_modules/@vscode/vsce/vsce', 'ls', '--no-dependencies'], {
    cwd: root,
    encoding: 'utf8',
  });
  // manual.test.ts checks docs/.
  const files = listed.split('\n').filter((f) => f !== '' && !f.startsWith('docs/'));
  const expected = [
    'CHANGELOG.md',
    'LICENSE',
    'README.md',
    'ThirdPartyNotices.txt',
    'dist/built-in-engine.js',
    'dist/command-line.js',
    'dist/dockerode.js',
    'dist/extension.js',
    'dist/ioredis.js',
    'dist/page.css',
    'dist/page.js',
    'dist/ws.js',
    'l10n/bundle.l10n.zh-cn.json',
    'media/activity.svg',
    'media/icon.png',
    'media/redis-exercise.schema.json',
    'media/redis-topology.schema.json',
    'package.json',
    'package.nls.json',
    'package.nls.zh-cn.json',
  ];
  expect(files.filter((f) => !f.startsWith('media/') && !PART.test(f)).sort()).toEqual(
    expected.filter((f) => !f.startsWith('media/')).sort(),
  );
  for (const f of files.filter((x) => x.startsWith('media/')))
    expect(f).toMatch(/^media\/(walkthrough\/)?[\w.-]+\.(svg|png|json)$/);
  expect(files.filter((f) => f.endsWith('.png'))).toEqual(['media/icon.png']);
  for (const f of expected) expect(existsSync(join(root, f)), f).toBe(true);
}, 60_000);

test('the notices name every package that is in a bundle, with its license, and no other', () => {
  const read = (file: string) => readFileSync(resolve(root, file), 'utf8');
  const metafiles = JSON.parse(read('dist/metafiles.json')) as Metafile[];
  const outputs = metafiles.flatMap((one) => Object.entries(one.outputs));
  // Parts are built in two passes, the first of them in a folder of its own.
  const measured = outputs.map(([file]) => basename(file)).sort();
  const shipped = readdirSync(join(root, 'dist')).filter((file) => /\.(js|css)$/.test(file));
  expect(measured).toEqual(shipped.sort());

  const bundled = outputs.flatMap(([, { inputs }]) =>
    Object.entries(inputs).flatMap(([path, { bytesInOutput }]) => {
      const folder = /.*node_modules\/(@[^/]+\/)?[^/]+(?=\/)/.exec(path)?.[0];
      if (!folder || bytesInOutput === 0) return [];
      const { name, version } = JSON.parse(read(`${folder}/package.json`)) as Record<string, string>;
      return [`${name} ${version}`];
    }),
  );
  const [copied, ...notices] = read('ThirdPartyNotices.txt').split(/^-{80}$/m);
  expect(copied).toContain('Codicons');
  const named = notices.map((notice) => /\S+ \S+(?= \()/.exec(notice)?.[0]);
  expect(named).toEqual([...new Set(bundled)].sort());
  expect(named.join()).toContain('dockerode');
  for (const notice of notices) expect(notice).toMatch(/Copyright|Apache License/);
});

/** A file of ours with those that it needs at once, in `dist`. */
function withNeeded(file: string, known = new Set<string>()): Set<string> {
  if (known.has(file)) return known;
  known.add(file);
  const code = readFileSync(join(root, 'dist', file), 'utf8');
  // A part that is loaded later stands behind `.then(() => … require(…))`.
  for (const [, later, needed] of code.matchAll(
    /(\.then\(\(?\)?\s*=>.{0,20})?require\("\.\/([\w-]+\.js)"\)/g,
  ))
    if (!later && needed) withNeeded(needed, known);
  return known;
}

test('nothing is loaded by import(), which finds no names in a minified library', () => {
  const files = readdirSync(join(root, 'dist')).filter((file) => file.endsWith('.js') && file !== 'page.js');
  const importing = files.filter((file) =>
    /\bimport\(["']\.\//.test(readFileSync(join(root, 'dist', file), 'utf8')),
  );
  expect(importing).toEqual([]);
});

test.each(['legacy', { pin: '2026-07-28' }] as const)(
  'an editor can run the server of the tools for assistants (protocol: %j)',
  async (mode) => {
    const client = new Client({ name: 'test', version: '1' }, { versionNegotiation: { mode } });
    const args = [join(root, 'dist/command-line.js'), 'mcp'];
    await client.connect(new StdioClientTransport({ command: node, args }));
    const { tools } = await client.listTools();
    expect(tools.map(({ name }) => name)).toContain('redisTopology_create');
    expect(await client.callTool({ name: 'redisTopology_read' })).toMatchObject({ isError: true });
    await client.close();
  },
  60_000,
);

test('with DEBUG=*, the bundled libraries print nothing, and the variable stays as it is', () => {
  const program = `
    const Docker = require('./dist/dockerode.js');
    new Docker({ socketPath: 'missing' }).checkAuth({ password: 's3cret' }).catch(() => {});
    new (require('./dist/ioredis.js').Redis)({ lazyConnect: true }).disconnect();
    console.log(process.env.DEBUG);`;
  const env = { ...process.env, DEBUG: '*' };
  const ended = spawnSync(node, ['-e', program], { cwd: root, env, encoding: 'utf8' });
  expect(ended).toMatchObject({ status: 0, stdout: '*\n', stderr: '' });
  expect(readFileSync(join(root, 'dist/metafiles.json'), 'utf8').includes('node_modules/debug/')).toBe(false);
});

test('help ends quietly when nobody reads it any more', async () => {
  const child = spawn(node, [join(root, 'dist/command-line.js'), 'up', '--help']);
  child.stdout.destroy();
  expect(await Promise.all([text(child.stderr), once(child, 'exit')])).toEqual(['', [0, null]]);
});

test('bundles stay within their sizes', () => {
  const size = (f: string) => statSync(join(root, 'dist', f)).size;
  const sum = (files: Iterable<string>) => [...files].reduce((all, file) => all + size(file), 0);
  const atActivation = withNeeded('extension.js');
  expect([...atActivation]).not.toContain('dockerode.js');
  expect([...atActivation]).not.toContain('ioredis.js');
  expect(sum(atActivation)).toBeLessThan(590_000);
  const nodeSide = readdirSync(join(root, 'dist')).filter((f) => f.endsWith('.js') && f !== 'page.js');
  // A quarter above the usual size, so that only an accident exceeds it.
  expect(sum(nodeSide)).toBeLessThan(4_150_000);
  // With more, vsce warns that the extension is not bundled.
  expect(nodeSide.length).toBeLessThan(100);
});
