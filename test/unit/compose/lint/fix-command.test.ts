import { expect, test } from 'vitest';
import { BROKEN, Folder, replicaOf, THE_REST, WORKING } from './folder';
import { compose, server } from './project';

const RESTARTING = 'services: {replica: {restart: always}}';

test('--fix lists the files and reasons, and says if no Compose has checked them', async () => {
  const folder = new Folder({ 'compose.yaml': BROKEN });
  const { code, stdout } = await folder.lint('--fix');
  expect(folder.read('compose.yaml')).toBe(WORKING);
  expect(stdout).toMatch(/^Changed compose\.yaml\.\n {2}Fixed: replica .* \[master-address\]\n/);
  expect(stdout).toContain('Compose is not installed');
  expect(stdout).toContain('No problems found in 1 project.');
  expect(code).toBe(0);
  expect((await folder.lint('--fix')).stdout).toBe(
    `No problems found in 1 project. ${THE_REST} No file was changed.\n`,
  );
});

test('--fix warns before a server with saved keys becomes a replica', async () => {
  const content = `${BROKEN}    volumes: [data:/data]\nvolumes: {data: {}}\n`;
  const { stdout } = await new Folder({ 'compose.yaml': content }).lint('--fix');
  expect(stdout).toMatch(/▲ If replica has saved keys/);
});

test('what no edit cures is left, at its line after the fix, and the exit code is 1', async () => {
  const lost = compose({ lost: [server('/absent.conf --replicaof master 6379')] }).slice(10);
  const folder = new Folder({ 'compose.yaml': BROKEN + lost });
  const { code, stdout } = await folder.lint('--fix');
  expect(stdout).toMatch(/^compose\.yaml:9:\d+: error: /m);
  expect(stdout).toContain('1 error left in 1 project.');
  expect([code, folder.read('compose.yaml')]).toEqual([1, WORKING + lost]);
});

test.each([
  ['crashes', 'kill -SEGV $$', '“docker compose config” failed'],
  [
    'rejects the patched files',
    `case "$*" in *--project-directory=$OWN' '*) echo '{"services": {}}';; *) echo "no good" >&2; exit 1;; esac`,
    'Compose would reject the patched project (no good)',
  ],
])('nothing is written if Compose %s', { tags: ['posix'] }, async (_, script, said) => {
  const folder = new Folder({
    'compose.yaml': BROKEN,
    'bin/docker': `#!/bin/sh\nOWN=\${0%/bin/docker}\n${script}\n`,
  });
  const { code, stdout } = await folder.lint('--fix');
  expect(stdout).toMatch(/^✖ Not fixed: compose\.yaml\./);
  expect(stdout).toContain(said);
  expect(stdout).toContain('1 error found in 1 project. No file was changed.');
  expect([code, folder.read('compose.yaml')]).toEqual([1, BROKEN]);
});

test('an advised fix is written although Compose rejects the project for another reason', {
  tags: ['posix'],
}, async () => {
  const folder = new Folder({
    'compose.yaml': BROKEN,
    'bin/docker': '#!/bin/sh\necho "it is broken" >&2; exit 1\n',
  });
  expect((await folder.lint('--fix')).stdout).toContain('cannot read the project here even without them');
  expect(folder.read('compose.yaml')).toBe(WORKING);
});

test('nothing is written once the time is up', { tags: ['posix'] }, async () => {
  const folder = new Folder({
    'compose.yaml': BROKEN,
    'bin/docker': '#!/bin/sh\n/bin/sleep 0.2\necho "unknown command" >&2\nexit 1\n',
  });
  const { code, output } = await folder.lint('--fix', '--timeout', '1ms');
  expect(output).toContain('was canceled');
  expect([code, folder.read('compose.yaml')]).toEqual([1, BROKEN]);
});

test('a file that two projects share is patched once', async () => {
  const folder = new Folder({ 'compose.yaml': BROKEN, 'compose.prod.yaml': RESTARTING });
  expect((await folder.lint('--diff')).stdout.match(/^--- /gm)).toHaveLength(1);
  const { projects, errors } = await folder.json('--fix');
  expect(projects.flatMap(({ fix }) => fix ?? [])).toMatchObject([
    { written: true, files: ['compose.yaml'] },
  ]);
  expect([errors, folder.read('compose.yaml')]).toEqual([0, WORKING]);
});

test.each([[[]], [['compose.prod.yaml']]])(
  'the fix of an overlay must not break its base, for %j',
  async (args) => {
    const folder = new Folder({
      'compose.yaml': WORKING,
      'compose.prod.yaml': `services:\n  master:\n    ${server('--port 7000')}\n`,
    });
    const { code, stdout } = await folder.lint('--fix', ...args);
    expect(stdout).toContain('The patch would break the project of compose.yaml');
    expect([code, folder.read('compose.yaml')]).toEqual([1, WORKING]);
    expect((await folder.lint('--diff', ...args)).stdout).toBe('');
  },
);

test('an ignored problem is not fixed', async () => {
  const folder = new Folder({ 'compose.yaml': replicaOf('localhost 6379') });
  expect((await folder.lint('--fix', '--ignore', 'master-address')).code).toBe(0);
  expect(folder.read('compose.yaml')).toBe(replicaOf('localhost 6379'));
});
