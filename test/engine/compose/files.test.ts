// @module-tag docker
import { chmod, readFile, rename, rm, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { ComposeProject } from '../../fixtures/compose-project';
import { composeCommand } from '../../lab/engines/compose';

const COMPOSE = `# Our cache
services:
  master:
    image: redis:8.8
    command: redis-server --repl-diskless-sync-delay 0
  replica:
    image: redis:8.8
    command: redis-server --replicaof localhost 6379 # the copy
`;

/** A project whose replica has been repaired, but not its files. */
async function repaired(
  files: Record<string, string> = { 'compose.yaml': COMPOSE },
): Promise<ComposeProject> {
  const project = await ComposeProject.start(files);
  await project.says('replica', 'ROLE', /slave/);
  const { code, stdout } = await project.lab('repair', 'replica', '--yes');
  expect([code, stdout]).toEqual([0, expect.stringMatching(/^\+.*replicaof master 6379/m)]);
  return project;
}

test('only --write changes the files, and then the next start works', async () => {
  const project = await repaired();
  const status = await project.lab('status', 'replica');
  expect([status.code, status.stdout]).toEqual([
    0,
    expect.stringMatching(/^✔.*the next start would have problems/),
  ]);
  await project.lab('repair', 'replica', '--write', '--dry-run');
  expect(await project.read('compose.yaml')).toBe(COMPOSE);

  const { code, stdout } = await project.lab('repair', 'replica', '--write', '--json');
  expect([code, JSON.parse(stdout)]).toMatchObject([
    0,
    { written: [join(project.root, 'compose.yaml')], nextStart: { problems: [] } },
  ]);
  expect(await project.read('compose.yaml')).toBe(COMPOSE.replace('localhost', 'master'));
  await project.downAndUp();
  await project.says('replica', 'INFO replication', /link_status:up/);
  expect(JSON.parse((await project.lab('status', 'replica', '--json')).stdout).nextStart).toMatchObject({
    checked: true,
    problems: [],
    notChecked: [],
  });
});

test('--write leaves files alone that were changed, are invalid or cannot be written, and says why', {
  tags: ['release'],
}, async () => {
  const project = await repaired();
  const path = join(project.root, 'compose.yaml');
  const refusal = async (content: string | undefined): Promise<string> => {
    if (content !== undefined) await project.write('compose.yaml', content);
    const { code, stdout } = await project.lab('repair', 'replica', '--write');
    expect(code, stdout).toBe(1);
    if (content !== undefined) expect(await project.read('compose.yaml')).toBe(content);
    return stdout;
  };
  expect(await refusal(COMPOSE.replace('localhost', 'mastr'))).toMatch(
    /change “--replicaof mastr 6379” to “--replicaof master 6379”.*has been changed since/s,
  );
  expect(await refusal(COMPOSE.replaceAll('8.8', '7.0'))).toContain('no longer define');
  expect(await refusal(`${COMPOSE}  other: [`)).toContain('not valid YAML');
  expect(await refusal(`${COMPOSE}    no_such_key: 1\n`)).toContain('“docker compose config” failed');

  await project.write('compose.yaml', COMPOSE);
  await chmod(path, 0o444);
  expect(await refusal(undefined)).toContain('cannot be written');
  const elsewhere = join(await project.folder({}), 'compose.yaml');
  await chmod(path, 0o644);
  await rename(path, elsewhere);
  await symlink(elsewhere, path);
  expect(await refusal(undefined)).toContain('outside the project');
  expect(await readFile(elsewhere, 'utf8')).toBe(COMPOSE);
  await rm(path);
  expect(await refusal(undefined)).toContain('is missing');
});

test('a patch that Compose rejects is only described, and one that no Compose has seen says so', {
  tags: ['posix'],
}, async () => {
  const compose = COMPOSE.replace('localhost 6379', 'localhost 6379 --tls-key-file-pass not-to-be-seen');
  const project = await repaired({ 'compose.yaml': compose });
  const { PATH } = process.env;
  const programs = await project.folder({});
  const repair = async () => {
    vi.stubEnv('PATH', programs);
    const result = await project.lab('repair', 'replica', '--write');
    vi.stubEnv('PATH', PATH);
    return result;
  };
  const strict = [
    '#!/bin/sh',
    'case "$*" in *topology-lab-patch-*) echo "bad value not-to-be-seen" >&2; exit 1;; esac',
    `PATH='${PATH}' exec ${(await composeCommand()).join(' ')} "$@"`,
  ];
  await writeFile(join(programs, 'docker-compose'), strict.join('\n'), { mode: 0o755 });
  const rejected = await repair();
  expect([rejected.code, await project.read('compose.yaml')]).toEqual([1, compose]);
  expect(rejected.stdout).toMatch(
    /to “--replicaof master 6379”.*Compose would reject the patched project \(bad value •••\)/s,
  );

  await rm(join(programs, 'docker-compose'));
  expect((await repair()).stdout).toMatch(
    /^✔ Changed compose.yaml\..*Compose is not installed here, so it has not checked/s,
  );
});

test('a file that is saved while Compose reads it is read again', {
  tags: ['posix', 'release'],
}, async () => {
  const project = await repaired({ 'compose.yaml': COMPOSE });
  const { PATH } = process.env;
  const programs = await project.folder({
    'saved.yaml': COMPOSE.replace('localhost 6379', '127.0.0.1 6379'),
  });
  const saving = [
    '#!/bin/sh',
    `export PATH='${PATH}'`,
    `case "$*" in *config*) cp '${programs}/saved.yaml' '${join(project.root, 'compose.yaml')}';; esac`,
    `exec ${(await composeCommand()).join(' ')} "$@"`,
  ];
  await writeFile(join(programs, 'docker-compose'), saving.join('\n'), { mode: 0o755 });
  vi.stubEnv('PATH', programs);
  const { stdout } = await project.lab('repair', 'replica');
  vi.stubEnv('PATH', PATH);
  expect(stdout).toMatch(/in compose\.yaml:\d+, change “--replicaof 127\.0\.0\.1 6379”/);
});

test('the port of a server that a stranger has demoted can be closed after its repair', {
  tags: ['release'],
}, async () => {
  const project = await ComposeProject.start({
    'compose.yaml': 'services:\n  cache:\n    image: redis:8.8\n    ports: ["6379"]\n',
  });
  await project.says('cache', 'PING', /PONG/);
  await project.cli('cache', 'SET', 'mine', '1');
  await project.cli('cache', 'REPLICAOF', '127.0.0.1', '1');
  expect((await project.lab('repair', 'cache', '--yes')).stdout).toMatch(
    /^▲ Repaired.*To apply it: .* --write\n$/s,
  );
  expect((await project.lab('repair', 'cache', '--write')).code).toBe(0);
  await project.downAndUp();
  expect(await project.compose('port', 'cache', '6379')).toMatch(/^127\.0\.0\.1:/);
});

test('--write waits for the repair of a fault, but not for that of mere advice', {
  tags: ['release'],
}, async () => {
  const compose = COMPOSE.replace('delay 0', 'delay 0 --requirepass pw').replace(
    'localhost 6379',
    'localhost 6379 --requirepass pw --masterauth pw',
  );
  const project = await ComposeProject.start({ 'compose.yaml': compose });
  await project.says('replica', '-a pw ROLE', /slave/);
  expect((await project.lab('repair', 'replica', '--write')).code).toBe(1);
  expect(await project.read('compose.yaml')).toBe(compose);

  await project.cli('replica', '-a', 'pw', 'REPLICAOF', 'master', '6379');
  await project.says('replica', '-a pw INFO replication', /link_status:up/);
  const { code, stdout } = await project.lab('repair', 'replica', '--write');
  expect([code, stdout]).toEqual([0, expect.stringContaining('The running servers have not been changed')]);
  expect(await project.read('compose.yaml')).toContain('--replicaof master 6379');
});

test('a mounted file keeps its encoding and its line ends', { tags: ['release'] }, async () => {
  const gbk = (host: string) =>
    Buffer.concat([
      Buffer.from([0x23, 0xd6, 0xf7, 0xb4, 0xd3]),
      Buffer.from(`\r\nreplicaof ${host} 6379\r\n`),
    ]);
  const project = await ComposeProject.start({
    'compose.yaml': COMPOSE.replace(/--replicaof.*/, '/r.conf\n    volumes: [./r.conf:/r.conf]'),
    'r.conf': '',
  });
  await project.write('r.conf', gbk('localhost'));
  await project.compose('restart', 'replica');
  await project.says('replica', 'ROLE', /slave/);
  expect((await project.lab('repair', 'replica', '--yes', '--write')).code).toBe(0);
  expect(await readFile(join(project.root, 'r.conf'))).toEqual(gbk('master'));
});

test('the files are patched although the repair of a server fails', { tags: ['release'] }, async () => {
  const project = await ComposeProject.start({
    'compose.yaml': COMPOSE.replace(
      'localhost 6379',
      'localhost 6379 --rename-command REPLICAOF "" --rename-command SLAVEOF ""',
    ),
  });
  await project.says('replica', 'ROLE', /slave/);
  const { code, stdout } = await project.lab('repair', 'replica', '--yes', '--write');
  expect([code, stdout]).toEqual([1, expect.stringContaining('Changed compose.yaml')]);
  await project.downAndUp();
  await project.says('replica', 'INFO replication', /link_status:up/);
});

test('a file that the image has generated is read, and overridden by an argument', {
  tags: ['release'],
}, async () => {
  const project = await ComposeProject.start({
    Dockerfile: 'FROM redis:8.8\nRUN echo "replicaof localhost 6379" > /etc/copy.conf\n',
    'compose.yaml': COMPOSE.replace(
      /image: redis:8.8\n.*localhost.*/,
      'build: .\n    command: redis-server /etc/copy.conf',
    ),
  });
  await project.says('replica', 'ROLE', /slave/);
  const { stdout } = await project.lab('status', 'replica');
  expect(stdout).toContain('replica would look for the master at localhost:6379');
  await project.lab('repair', 'replica', '--yes', '--write');
  await project.downAndUp();
  await project.says('replica', 'INFO replication', /link_status:up/);
});
