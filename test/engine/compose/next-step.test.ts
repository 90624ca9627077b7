// @module-tag docker
// @module-tag posix
// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are Compose's variables
// Each test runs the commands that `repair --write` prints, and counts the keys.
import { randomInt } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ComposeProject } from '../../fixtures/compose-project';
import { forRelease, testRows } from '../../fixtures/variants';
import { run } from '../../lab/run';

const service = (name: string, ...lines: string[]): string =>
  [`  ${name}:`, 'image: redis:8.0', 'stop_grace_period: 3s', ...lines].join('\n    ');

const yaml = (...parts: string[]): string => `services:\n${parts.join('\n')}\n`;

const sentinel = (...lines: string[]): string =>
  `command: sh -c 'printf "%s\\n" ${lines.map((line) => `"${line}"`).join(' ')} >/tmp/s.conf && exec redis-sentinel /tmp/s.conf'`;

const MASTER = 'command: redis-server --repl-diskless-sync-delay 0';
const LOST_REPLICA = 'command: redis-server --replicaof localhost 6379';

async function fill(project: ComposeProject, name = 'master'): Promise<void> {
  await project.says(name, 'MSET a 1 b 2 c 3', /OK/);
}

/** Repairs the servers and the files, and runs the printed commands in a shell. */
async function repairAndFollow(project: ComposeProject, name = 'master') {
  const { stdout } = await project.lab('repair', name, '--yes', '--write', '--stop-servers');
  // Commands that could delete data stay inside their warning. The others end the result.
  const inline = /It takes effect with (?<listed>.*), run in (?<folder>.*?)\.(?: .*)?$/m.exec(stdout);
  const below =
    /It takes effect when you run the following in (?<folder>.*?)\.(?: .*)?(?=\n(?<listed>(?: {2}.*\n)+)$)/.exec(
      stdout,
    );
  const { 0: advice, groups: { listed = '', folder } = {} } = inline ?? below ?? expect.unreachable(stdout);
  const commands = [...listed.matchAll(inline ? /“(.*?)”/g : /^ {2}(.*)/gm)].map(
    ([, command = '']) => command,
  );
  for (const command of commands)
    await run('sh', ['-c', command], { cwd: folder as string, timeoutMs: 120_000 });
  return { advice, commands: commands.map((one) => one.replace(/^docker.compose -p \S+ /, '')) };
}

const idOf = (project: ComposeProject, name: string): Promise<string> =>
  run('docker', ['inspect', '--format', '{{.Id}}', project.name(name)], { timeoutMs: 30_000 });

test('a plain up replaces a broken sentinel, and a master that saves nothing keeps its keys', async () => {
  const project = await ComposeProject.start({
    'compose.yaml': yaml(
      service('master', 'command: redis-server --save ""'),
      service('watch', 'depends_on: [master]', sentinel('sentinel monitor shop master 6379 1')),
    ),
  });
  await fill(project);
  await project.until('the sentinel exits', async () =>
    (await project.compose('ps', '--status', 'exited')).includes('watch'),
  );
  const { advice, commands } = await repairAndFollow(project);
  expect([commands, advice]).toEqual([['up -d'], expect.stringMatching(/That keeps the keys\.$/)]);
  await project.says('watch', '-p 26379 INFO sentinel', /status=ok/);
  await project.says('master', 'DBSIZE', /^3/);
});

test('the command selects the project as it was started, and spares a service that the user has edited', {
  tags: ['release'],
}, async () => {
  const files = (hz: number) =>
    yaml(
      service(
        'master',
        `${MASTER} --save "" --hz ${hz}`,
        'profiles: [cache]',
        'volumes: ["${PWD}/note:/note"]',
      ),
      service('replica', `${LOST_REPLICA} --hz \${HZ:?}`, 'profiles: [cache]', 'depends_on: [master]'),
      service('unused', 'profiles: [tools]', 'env_file: missing.env'),
    );
  const options = ['-f', 'my files/stack.yaml', '--env-file', 'prod.env', '--profile', 'cache'];
  const project = await ComposeProject.start(
    { 'my files/stack.yaml': files(11), 'prod.env': 'HZ=12\n', note: '' },
    undefined,
    [...options, 'up', '--detach', '--scale', 'replica=2'],
  );
  await fill(project);
  await project.write('my files/stack.yaml', files(13));
  const { stdout } = await project.lab('status', 'master');
  expect(stdout).toContain('master, replica would start only with “--profile cache”.');
  expect(stdout).toContain('only 1 of the 2 containers of replica. Add “--scale replica=2”.');

  const { commands } = await repairAndFollow(project);
  expect(commands).toEqual([
    "-f 'my files/stack.yaml' --env-file prod.env --profile cache up -d --no-deps --scale replica=2 replica",
  ]);
  await project.says('master', 'INFO replication', /connected_slaves:2/);
  await project.says('replica', 'DBSIZE', /^3/);
  await project.says('master', 'DBSIZE', /^3/);
});

test('a changed file takes a restart of the one service that reads it, also in a UTF-16 project', {
  tags: ['release'],
}, async () => {
  const compose = yaml(
    service('master', `${MASTER} --save ""`, 'volumes: [./conf:/conf:ro]'),
    service('replica', 'command: redis-server /conf/r.conf', 'volumes: [./conf:/conf:ro]'),
  );
  const project = await ComposeProject.start({
    'compose.yaml': Buffer.from(`\uFEFF${compose}`, 'utf16le').swap16(),
    'conf/r.conf': 'replicaof localhost 6379\n',
  });
  await fill(project);
  expect((await repairAndFollow(project)).commands).toEqual(['restart replica']);
  await project.says('replica', 'INFO replication', /link_status:up/);
  await project.says('replica', 'DBSIZE', /^3/);
});

test('a config in a UTF-16 Compose file takes a new container, and the file keeps its encoding', {
  tags: ['release'],
}, async () => {
  const compose = (host: string) =>
    Buffer.from(
      `\uFEFF${yaml(service('master', MASTER), service('replica', 'command: redis-server /r', 'configs: [r]'))}configs:\n  r:\n    content: replicaof ${host} 6379\n`,
      'utf16le',
    ).swap16();
  const project = await ComposeProject.start({ 'compose.yaml': compose('localhost') });
  await fill(project);
  expect((await repairAndFollow(project)).commands).toEqual(['up -d --force-recreate replica']);
  expect(await readFile(join(project.root, 'compose.yaml'))).toEqual(compose('master'));
  await project.says('replica', 'INFO replication', /link_status:up/);
  await project.says('replica', 'DBSIZE', /^3/);
});

test('a sentinel’s file that its image puts into a volume takes a new volume', {
  tags: ['release'],
}, async () => {
  const project = await ComposeProject.start({
    'compose.yaml': yaml(
      service('master', MASTER),
      '  watch: {build: ., command: redis-sentinel /conf/s.conf}',
    ),
    Dockerfile: 'FROM redis:8.0\nRUN mkdir -m 777 /conf\nCOPY --chown=999 s.conf /conf/\nVOLUME /conf\n',
    's.conf': 'sentinel monitor shop 127.0.0.1 6379 1\n',
  });
  await fill(project);
  await project.says('watch', '-p 26379 PING', /PONG/);
  // A sentinel keeps its id in its file.
  const ownId = () => project.cli('watch', '-p', '26379', 'SENTINEL', 'MYID');
  const before = await ownId();
  await repairAndFollow(project);
  await project.says('watch', '-p 26379 PING', /PONG/);
  expect(await ownId()).not.toBe(before);
  const master = await project.ip('master');
  await project.says('watch', '-p 26379 INFO sentinel', new RegExp(`status=ok,address=${master}:`));
  await project.says('master', 'DBSIZE', /^3/);
});

test('a file in an image takes a build of that service alone', { tags: ['release'] }, async () => {
  const project = await ComposeProject.start({
    'compose.yaml': yaml(
      service('master', `${MASTER} --save ""`),
      '  replica: {build: ., command: redis-server /r.conf}',
    ),
    Dockerfile: 'FROM redis:8.0\nCOPY r.conf /r.conf\n',
    'r.conf': 'replicaof localhost 6379\n',
  });
  await fill(project);
  const before = await idOf(project, 'replica');
  expect((await repairAndFollow(project)).commands).toEqual(['up -d --build replica']);
  expect(await idOf(project, 'replica')).not.toBe(before);
  await project.says('replica', 'INFO replication', /link_status:up/);
  await project.says('replica', 'DBSIZE', /^3/);
});

test.each([
  ['on an anonymous volume', '', /That keeps the keys\./, 3],
  [
    'in its container',
    '--dir /tmp',
    /deletes the present keys: master would come back empty, and the replicas would copy that/,
    0,
  ],
])(
  'a master that saves %s is replaced, and the keys fare as the result says',
  async (_, flags, said, keys) => {
    const project = await ComposeProject.start({
      'compose.yaml': yaml(
        service('master', `${MASTER} --bind 127.0.0.1 ${flags}`),
        service('replica', 'command: redis-server --replicaof master 6379'),
      ),
    });
    await fill(project);
    const before = await idOf(project, 'master');
    const { advice } = await repairAndFollow(project);
    expect(advice).toMatch(said);
    expect(await idOf(project, 'master')).not.toBe(before);
    await project.says('master', 'INFO replication', /state=online/);
    for (const name of ['master', 'replica']) await project.says(name, 'DBSIZE', new RegExp(`^${keys}`));
  },
);

testRows<[maker: string, expected: unknown[]]>([
  ['this Compose', ['up -d --force-recreate']],
  forRelease([
    'an older Compose',
    ['stop', expect.stringMatching(/^docker network rm /), 'up -d --force-recreate'],
  ]),
])(
  'a changed network of %s takes new containers, which keep their anonymous volumes and their names',
  async (maker, expected) => {
    const subnet = `10.217.${randomInt(256)}.0/24`;
    const files = {
      'compose.yaml': yaml(
        service('master', MASTER),
        service('replica', 'command: redis-server --replicaof master 6379'),
        service(
          'watch',
          'command: redis-sentinel /conf/s.conf',
          'volumes: [./conf:/conf]',
          'depends_on: [master]',
        ),
        service('app', 'command: sleep 600', 'init: true', 'depends_on: [watch, replica]'),
        `networks: {default: {ipam: {config: [{subnet: ${subnet}}]}}}`,
      ),
      'conf/s.conf': 'sentinel resolve-hostnames yes\nsentinel monitor shop master 6379 1\n',
    };
    const project = await ComposeProject.start(files, undefined, ['config']);
    // Older versions give a network no hash, and never replace it.
    if (maker === 'an older Compose') {
      const labels = [`project=${project.prefix}`, 'network=default'].map(
        (label) => `--label=com.docker.compose.${label}`,
      );
      await run(
        'docker',
        ['network', 'create', `--subnet=${subnet}`, ...labels, `${project.prefix}_default`],
        { timeoutMs: 30_000 },
      );
    }
    await project.compose('up', '--detach');
    await fill(project);
    await project.says('watch', '-p 26379 INFO sentinel', /slaves=1/);
    const { advice, commands } = await repairAndFollow(project);
    // Debian's Compose is such an older one.
    expect(commands.slice(-expected.length)).toEqual(expected);
    expect(advice).toContain('That keeps the keys. master would be down for a moment');
    await project.says('replica', 'INFO replication', /link_status:up/);
    await project.says('app', '-h replica DBSIZE', /^3/);
    await project.says('watch', '-p 26379 INFO sentinel', /status=ok/);
  },
);

test('a master that is stopped would lose what it has saved in its container, and the result says so', async () => {
  const project = await ComposeProject.start({
    'compose.yaml': yaml(
      service('master', `${MASTER} --bind 127.0.0.1 --dir /tmp`),
      service('replica', 'command: redis-server --replicaof master 6379'),
    ),
  });
  await fill(project);
  await project.compose('stop', 'master');
  const { stdout } = await project.lab('repair', 'master', '--json');
  const [step] = [JSON.parse(stdout)].flat()[0].nextStart.patch.nextSteps;
  expect(step, stdout).toMatchObject({
    commands: [expect.stringMatching(/ up -d$/)],
    deletesKeysOf: ['master'],
  });
});

test('cluster nodes that would forget their cluster take down and up, which create it anew', {
  tags: ['release'],
}, async () => {
  const names = ['a', 'b', 'c'];
  const node = 'command: redis-server --cluster-enabled yes --dir /tmp --cluster-announce-ip 127.0.0.1';
  const project = await ComposeProject.start({
    'compose.yaml': yaml(...names.map((name) => service(name, node))),
  });
  await project.says('c', 'PING', /PONG/);
  const { commands } = await repairAndFollow(project, 'a');
  expect(commands).toEqual(['down', 'up -d']);
  for (const name of names) await project.says(name, 'CLUSTER INFO', /cluster_state:ok/);
});
