// @module-tag docker
// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are variables of Compose
// A repair is followed to its end: the patch is written, the project is started anew, and redis-cli has the last word.
import { expect, test } from 'vitest';
import { ComposeProject } from '../../fixtures/compose-project';

const SERVER = 'redis-server --repl-diskless-sync-delay 0';

const node = (name: string, command: string, ...lines: string[]) =>
  [
    `  ${name}:`,
    '    image: redis:8.0',
    `    command: ${command}`,
    ...lines.map((line) => `    ${line}`),
    '',
  ].join('\n');

test('after a failover, the old master does not empty the new one', async () => {
  const files = {
    'compose.yaml': `services:\n${node('master', SERVER, 'volumes: [data-a:/data]')}${node('replica', `${SERVER} --replicaof master 6379`, 'volumes: [data-b:/data]')}volumes: {data-a: {}, data-b: {}}\n`,
  };
  const project = await ComposeProject.start(files);
  await project.says('replica', 'INFO replication', /link_status:up/);
  await project.cli('master', 'SET', 'old', '1');
  await project.says('replica', 'GET old', /1/);
  await project.compose('stop', 'master');
  const failover = await project.lab('failover', 'replica', '--yes');
  expect(failover.stdout).toContain('master would start as master without the latest data');
  await project.cli('replica', 'SET', 'new', '1');

  await project.lab('repair', 'replica', '--yes');
  expect(await project.read('compose.yaml')).toBe(files['compose.yaml']);
  await project.compose('stop', 'master');
  const repair = await project.lab('repair', 'replica', '--yes', '--write');
  expect(repair.stdout).toContain('Changed compose.yaml');
  await project.downAndUp();
  await project.says('master', 'INFO replication', /link_status:up/);
  expect(await project.cli('replica', 'MGET', 'old', 'new')).toBe('1\n1');
  expect(await project.cli('master', 'MGET', 'old', 'new')).toBe('1\n1');
});

test('sentinels get their password by its variable, and fail over after the next start', {
  tags: ['release'],
}, async () => {
  const password = 'not-to-be-seen';
  const sentinel = (name: string) =>
    node(name, 'redis-sentinel /conf/sentinel.conf', 'volumes: [./sentinel.conf:/conf/sentinel.conf]');
  const project = await ComposeProject.start({
    '.env': `PW=${password}\n`,
    'sentinel.conf':
      'sentinel monitor main 127.0.0.1 6379 2\nsentinel down-after-milliseconds main 3000\nsentinel failover-timeout main 10000\n',
    'compose.yaml': `services:\n${node('master', `${SERVER} --requirepass \${PW}`)}${node('replica', `${SERVER} --requirepass \${PW} --replicaof master 6379`)}${['s1', 's2', 's3'].map(sentinel).join('')}`,
  });
  const login = ['--no-auth-warning', '-a', password];
  await project.says('s3', '-p 26379 INFO sentinel', /sdown/);
  const { stdout, stderr } = await project.lab('repair', 's1', '--yes', '--write');
  expect(stdout).toContain('--masterauth ${PW}');
  expect(
    [stdout, stderr, await project.read('compose.yaml'), await project.read('sentinel.conf')].join(),
  ).not.toContain(password);

  await project.downAndUp();
  for (const name of ['s1', 's2', 's3'])
    await project.says(name, '-p 26379 INFO sentinel', /status=ok.*slaves=1,sentinels=3/);
  await project.cli('master', ...login, 'SET', 'key', 'value');
  await project.says('replica', `${login.join(' ')} GET key`, /value/);
  await project.compose('kill', 'master');
  await project.says('replica', `${login.join(' ')} ROLE`, /^master/);
  await project.compose('restart', 's1');
  await project.says('s1', '-p 26379 INFO sentinel', new RegExp(`address=${await project.ip('replica')}:`));
});

const CLUSTER = ['a', 'b', 'c'];

async function clusterOnVolumes(top: string): Promise<ComposeProject> {
  const nodes = CLUSTER.map((name) =>
    node(name, `${SERVER} --cluster-enabled yes`, `volumes: [data-${name}:/data]`),
  ).join('');
  const project = await ComposeProject.start({
    'compose.yaml': `services:\n${nodes}${node('web', 'sleep 1000', 'init: true')}volumes: {data-a: {}, data-b: {}, data-c: {}}\n${top}`,
  });
  for (const name of CLUSTER) await project.says(name, 'PING', /PONG/);
  await project.cli('a', '--cluster', 'create', ...CLUSTER.map((name) => `${name}:6379`), '--cluster-yes');
  for (const name of CLUSTER) await project.says(name, 'CLUSTER INFO', /state:ok/);
  for (const key of CLUSTER) await project.cli('a', '-c', 'SET', key, key);
  return project;
}

test('a cluster on volumes keeps its addresses, although another service starts first', {
  tags: ['release'],
}, async () => {
  const project = await clusterOnVolumes(
    'networks: {default: {ipam: {config: [{subnet: 10.215.200.0/24}]}}}\n',
  );
  expect((await project.lab('repair', 'a', '--yes', '--write')).stdout).toContain('ipv4_address');

  await project.compose('down');
  await project.compose('up', '--detach', 'web');
  await project.compose('up', '--detach');
  for (const name of CLUSTER) await project.says(name, 'CLUSTER INFO', /state:ok/);
  for (const key of CLUSTER) await project.says('b', `-c GET ${key}`, new RegExp(`^${key}$`));
});

test('a cluster in a subnet that Docker chose is not patched, and the advice moves it with its keys', {
  tags: ['release'],
  timeout: 180_000,
}, async () => {
  const project = await clusterOnVolumes('');
  const before = await project.read('compose.yaml');
  const { stdout } = await project.lab('repair', 'a', '--yes', '--write');
  expect(await project.read('compose.yaml')).toBe(before);

  const network = /at the top level of compose.yaml, add “(.*)”/.exec(stdout)?.[1];
  const addresses = [...stdout.matchAll(/(\w): in .* add “(networks: .*)”/g)];
  const edited = addresses.reduce(
    (yaml, [, name, line]) => yaml.replace(`  ${name}:\n`, `$&    ${line}\n`),
    `${before}${network}\n`,
  );
  expect(addresses).toHaveLength(3);
  await project.compose('down');
  await project.write('compose.yaml', edited);
  await project.compose('up', '--detach');
  for (const name of CLUSTER) await project.says(name, 'PING', /PONG/);
  await project.lab('repair', 'a', '--yes');
  await project.downAndUp();
  for (const key of CLUSTER) await project.says('b', `-c GET ${key}`, new RegExp(`^${key}$`));
});

test.each([
  ['nothing creates', ''],
  [
    'a failed service was to create',
    node('init', 'redis-cli --cluster create a:6379 b:6379 c:7000', 'depends_on: [a, b, c]'),
  ],
])('a cluster that %s is there after the next start', { tags: ['release'] }, async (_, init) => {
  const nodes = CLUSTER.map((name) => node(name, `${SERVER} --cluster-enabled yes`)).join('');
  const project = await ComposeProject.start({ 'compose.yaml': `services:\n${nodes}${init}` });
  for (const name of CLUSTER) await project.says(name, 'PING', /PONG/);
  expect(
    (await project.lab('repair', 'a', '--yes', '--write', '--strategy', 'masters-only')).stdout,
  ).toContain('Repaired the running servers, and changed compose.yaml.');
  if (init === '') {
    await project.compose('up', '--detach');
    expect(await project.compose('run', '--rm', 'create-cluster')).not.toContain('ERR');
  }
  await project.downAndUp();
  for (const name of CLUSTER) await project.says(name, 'CLUSTER INFO', /state:ok/);
});
