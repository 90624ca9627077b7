// @module-tag docker
// A fix or patch that could cost a server its keys at the next `up` is written only after a backup.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { lintTool } from '../../../src/api/compose/lint-tool';
import { createApplication } from '../../../src/cli/core/application';
import { lintProjects } from '../../../src/compose/lint/lint-run';
import { projectEngineAccessOf, writeAfterBackups } from '../../../src/compose/projects/write-after-backups';
import { listBackups } from '../../../src/core/docker/volumes/volumes';
import type { Backup } from '../../../src/core/model/backup';
import { Cancelled } from '../../../src/core/model/failure';
import { silentLog } from '../../../src/core/model/log';
import type { ServerToBackUp } from '../../../src/core/model/observed/next-start';
import { totalBackupKeys } from '../../../src/topologies/backup/backup-layout';
import { cli, succeed } from '../../fixtures/command-line';
import { ComposeProject } from '../../fixtures/compose-project';
import { work } from '../../fixtures/fixture';
import { forRelease, testRows } from '../../fixtures/variants';

vi.setConfig({ testTimeout: 120_000 });

const app = createApplication({ discoversTopologies: true }, silentLog);
afterAll(() => app.close());

const WRONG_MASTER = '--replicaof localhost 6379';

const composeFile = (options: string, volume = ''): string => `services:
  old:
    image: redis:8.0
    command: redis-server ${options}
    volumes: [${volume}]
  new:
    image: redis:8.0
volumes: {kept: {}}
`;

async function backupsOf({ prefix }: ComposeProject): Promise<Backup[]> {
  return (await listBackups(await app.monitor.connect())).completed.filter(({ name }) =>
    name.startsWith(prefix),
  );
}

const keysInBackups = async (project: ComposeProject): Promise<number[]> =>
  (await backupsOf(project)).map(totalBackupKeys);

async function start(files: Record<string, string>, up?: string[]): Promise<ComposeProject> {
  const project = await ComposeProject.start(files, undefined, up);
  await project.write('.env', `COMPOSE_PROJECT_NAME=${project.prefix}\n`);
  return project;
}

/** The service `old` has two keys, and its file then names a wrong master, which the fix replaces by the empty `new`. */
async function withOwnKeys(options = '', volume = '', login: string[] = []): Promise<ComposeProject> {
  const project = await start({ 'compose.yaml': composeFile(options, volume), 'data/.keep': '' });
  await project.says('old', [...login, 'MSET a 1 b 2'].join(' '), /OK/);
  await project.write('compose.yaml', composeFile(`${options} ${WRONG_MASTER}`, volume));
  return project;
}

const fix = (project: ComposeProject, ...options: string[]) =>
  cli('lint', project.root, '--fix', '--stop-servers', ...options);

function atStakeIn({ root }: ComposeProject): ServerToBackUp[] {
  return lintProjects({ paths: [root], files: [], envFiles: [] }, { log: silentLog }).projects.flatMap(
    ({ lint }) => {
      const planned = lint.planFix('all').fix;
      return planned ? lint.serversToBackUpFor(planned) : [];
    },
  );
}

test('keys that are only in memory are backed up once, behind a password, and can be restored after “up”', async () => {
  const project = await withOwnKeys('--save "" --requirepass s3cret', '', ['--no-auth-warning -a s3cret']);
  await project.write('.env', '');
  const { stdout } = await fix(project);
  const [backup] = await backupsOf(project);
  expect(stdout).toContain(`is in the backup “${backup?.name}”: 2 keys.`);
  expect(stdout).not.toContain('s3cret');
  expect((await fix(project)).stdout).toContain('No file was changed.');
  expect(await keysInBackups(project)).toEqual([2]);

  await project.compose('up', '--detach');
  await project.says('old', '--no-auth-warning -a s3cret INFO replication', /master_link_status:up/);
  expect(await project.cli('new', 'DBSIZE')).toBe('0');
  expect((await project.lab('restore', 'new', backup?.id ?? '', '--yes')).code).toBe(0);
  expect(await project.cli('new', 'MGET', 'a', 'b')).toBe('1\n2');
});

test('a running server is not left to take writes after its backup: it is stopped, or the fix is withheld', async () => {
  const project = await withOwnKeys('--save ""');
  const broken = await project.read('compose.yaml');
  const withheld = await cli('lint', project.root, '--fix');
  expect([withheld.code, withheld.stdout]).toEqual([1, expect.stringContaining('add --stop-servers')]);
  expect([await project.read('compose.yaml'), await backupsOf(project)]).toEqual([broken, []]);

  const script = 'i=0; while [ "$(redis-cli SET k$i v)" = OK ]; do i=$((i + 1)); echo $i; done';
  const writer = spawn('docker', ['exec', project.name('old'), 'sh', '-c', script]);
  const printed = readText(writer.stdout);
  expect((await fix(project)).stdout).toContain(`Stopped ${project.name('old')}`);
  const acknowledged = Number((await printed).trim().split('\n').at(-1));
  expect(await keysInBackups(project)).toEqual([2 + acknowledged]);
  expect(await project.read('compose.yaml')).toContain('--replicaof new 6379');
});

test('a running server that will load its keys again is backed up, and not stopped', async () => {
  const file = composeFile('--appendonly yes', 'kept:/data').replace(
    '  new:\n',
    '  new:\n    command: redis-server --replicaof old 6379\n',
  );
  const project = await start({ 'compose.yaml': file });
  await project.says('old', 'MSET a 1 b 2', /OK/);
  await project.write('compose.yaml', file.replace('--appendonly', '--daemonize yes --appendonly'));
  expect((await cli('lint', project.root, '--fix')).stdout).toMatch(/^Changed .*is in the backup/s);
  expect(await project.cli('old', 'SET', 'c', '3')).toBe('OK');
  await project.compose('up', '--detach', '--force-recreate');
  await project.says('old', 'DBSIZE', /3/);
});

testRows<[string, string, string, string]>([
  ['a stopped container', '', '', 'stop'],
  ['a named volume after “down”', '--appendonly yes --save ""', 'kept:/data', 'down'],
  forRelease(['a mounted folder after “down”', '--dbfilename other.rdb', './data:/data', 'down']),
])('the keys in %s are backed up', async (_, options, volume, command) => {
  const project = await withOwnKeys(options, volume);
  await project.compose(command);
  const containers = await project.docker('ps', '-aq', '--filter', `volume=${project.prefix}_kept`);
  expect((await fix(project)).stdout).toContain('is in the backup');
  expect(await keysInBackups(project)).toEqual([2]);
  expect(await project.read('compose.yaml')).toContain('--replicaof new 6379');
  expect(await project.docker('ps', '-aq', '--filter', `volume=${project.prefix}_kept`)).toBe(containers);
});

test('a project without keys gets its fix and no backup, before it has run, while it runs, and afterwards', async () => {
  const broken = composeFile(WRONG_MASTER, 'kept:/data');
  const project = await start({ 'compose.yaml': broken }, ['config']);
  for (const command of [['config'], ['up', '--detach'], ['down']]) {
    await project.write('compose.yaml', broken);
    await project.compose(...command);
    expect((await fix(project)).stdout).toMatch(/^Changed /);
  }
  expect(await backupsOf(project)).toEqual([]);
});

test('a fix is withheld while a server cannot be backed up, unless the user accepts that', async () => {
  const project = await withOwnKeys();
  const broken = await project.read('compose.yaml');
  await project.compose('pause', 'old');
  const paused = await fix(project);
  expect([paused.code, paused.stdout]).toEqual([1, expect.stringMatching(/is paused.*--accept-loss/)]);
  await project.compose('unpause', 'old');
  await project.cli('old', 'CONFIG', 'SET', 'requirepass', 'later');
  expect((await fix(project)).stdout).toContain('needs a password');
  expect(await project.read('compose.yaml')).toBe(broken);

  expect((await fix(project, '--accept-loss')).stdout).toMatch(/^Changed .*could not be backed up/s);
  expect(await backupsOf(project)).toEqual([]);
  await project.write('compose.yaml', broken);
  await project.write('password', 'later');
  await fix(project, '--password-file', join(project.root, 'password'));
  expect(await keysInBackups(project)).toEqual([2]);
});

test('a fix is withheld if the project has run on Docker while the built-in engine is chosen', async () => {
  const project = await withOwnKeys();
  const broken = await project.read('compose.yaml');
  const { code, stdout } = await fix(project, '--engine', 'built-in');
  expect([code, stdout]).toEqual([1, expect.stringContaining('which is not the chosen engine')]);
  expect(await project.read('compose.yaml')).toBe(broken);
});

test('a fix is withheld if the engine hangs', { tags: ['release', 'posix'] }, async () => {
  const broken = composeFile(WRONG_MASTER);
  const project = await start({ 'compose.yaml': broken }, ['config']);
  const socket = join(project.root, 'silent.sock');
  const connections: Socket[] = [];
  const silent = createServer((connection) => connections.push(connection)).listen(socket);
  onTestFinished(() => {
    for (const connection of connections) connection.destroy();
    silent.close();
  });
  await once(silent, 'listening');
  const { code, stdout } = await fix(project, '--engine', `unix://${socket}`);
  expect([code, stdout]).toEqual([1, expect.stringContaining('may have data on the engine')]);
  const canceled = await fix(project, '--engine', `unix://${socket}`, '--timeout', '3s');
  expect(canceled.stderr).toContain('was canceled');
  expect(await project.read('compose.yaml')).toBe(broken);
});

test('canceling writes nothing and leaves no backup, and Restricted Mode mounts nothing', async () => {
  const project = await withOwnKeys('', 'kept:/data');
  const write = vi.fn(async () => {});
  const abort = new AbortController();
  const step = ({ key }: { key: string }): void => void (key === 'Reading back {0}' && abort.abort());
  await expect(
    writeAfterBackups(
      projectEngineAccessOf(app),
      atStakeIn(project),
      { signal: abort.signal, reportStep: step },
      write,
      {
        stopsServers: true,
      },
    ),
  ).rejects.toThrow(Cancelled);
  expect(await project.cli('old', 'SET', 'a', '1')).toBe('OK');

  await project.compose('down');
  const restricted = projectEngineAccessOf({ ...app, isWorkspaceTrusted: () => false });
  await expect(writeAfterBackups(restricted, atStakeIn(project), work(), write)).rejects.toThrow(
    'Restricted Mode',
  );
  expect(write).not.toHaveBeenCalled();
  expect(await backupsOf(project)).toEqual([]);
});

test('an assistant gets the command that backs up instead of the patch, as long as there are keys', async () => {
  const project = await withOwnKeys();
  const call = async () =>
    JSON.parse(
      await lintTool.invoke(
        app,
        { path: project.root },
        { operation: work(), resolveKeyConflict: async () => 'leave' },
      ),
    );
  const { note, projects } = await call();
  expect([note, projects[0].fix]).toEqual([expect.stringMatching(/ lint .* --fix$/), undefined]);
  expect(await backupsOf(project)).toEqual([]);
  await project.cli('old', 'FLUSHALL');
  expect((await call()).projects[0].fix.diff).toContain('--replicaof new 6379');
});

test('“repair --write” backs up a master that the patch would empty', async () => {
  const project = await start({
    'compose.yaml': `services:
  master:
    image: redis:8.0
    command: redis-server --save "" --bind 127.0.0.1 --requirepass s3cret
  replica:
    image: redis:8.0
    command: redis-server --replicaof master 6379 --masterauth s3cret --requirepass s3cret
`,
  });
  await project.says('master', '--no-auth-warning -a s3cret MSET a 1 b 2', /OK/);
  expect((await cli('repair', project.prefix, '--yes', '--write')).stdout).toContain('add --stop-servers');
  const { stdout } = await cli('repair', project.prefix, '--yes', '--write', '--stop-servers');
  expect(stdout).toMatch(/master would come back empty.*is in the backup/s);
  expect(await keysInBackups(project)).toEqual([2]);
});

test('the masters of a cluster go into one backup', { tags: ['release'] }, async () => {
  const names = ['a', 'b', 'c'];
  const node = (name: string): string =>
    `  ${name}:\n    image: redis:8.0\n    command: redis-server --cluster-enabled yes --save ""\n`;
  const project = await start({ 'compose.yaml': `services:\n${names.map(node).join('')}` });
  for (const name of names) await project.says(name, 'PING', /PONG/);
  await project.cli('a', '--cluster', 'create', ...names.map((name) => `${name}:6379`), '--cluster-yes');
  for (const key of names) await project.says('a', `-c SET ${key} 1`, /OK/);
  const broken = (await project.read('compose.yaml')).replace('--save', '--daemonize yes --save');
  await project.write('compose.yaml', broken);
  await fix(project);
  expect(await backupsOf(project)).toMatchObject([{ shards: [{ keys: 1 }, { keys: 1 }, { keys: 1 }] }]);
});

test('“repair” takes the name of a project that has fallen into two topologies, if its files join them', async () => {
  const project = await withOwnKeys();
  const { prefix } = project;
  await project.compose('up', '--detach');
  await project.says('old', 'DBSIZE', /2/);
  expect(await succeed('ls')).toContain(`${prefix} (old)`);
  const { stdout } = await cli('repair', prefix, '--write');
  expect(stdout).toContain('Changed compose.yaml');
  expect(stdout).not.toContain('keeps the keys');
  expect(await keysInBackups(project)).toEqual([2]);
  expect((await cli('status', prefix)).stdout).toContain(project.name('new'));
  expect(await succeed('pause', prefix, project.name('new'))).toContain(project.name('new'));
  await project.compose('unpause', 'new');
  expect(await project.cli('old', 'DBSIZE')).toBe('2');

  await project.write('compose.yaml', composeFile(''));
  expect((await cli('repair', prefix, '--write')).stderr).toContain(`"${prefix} (old)" with the id`);
});
