// @module-tag release
// @module-tag docker
// The table of images against the scripts of the real images, which run without a network and start a stand-in for the
// server. LAB_IMAGE_PREFIX names a mirror, or a prefix under which the engine has them already.
import { chmod } from 'node:fs/promises';
import { posix } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { canonicalDirectiveName, parseDirectives } from '../../../../src/core/model/config/directives';
import { analyzeContainerStart } from '../../../../src/core/startup/analyze-container-start';
import { parseEnvAssignment } from '../../../../src/core/startup/container';
import { cachedFileContent } from '../../../../src/core/startup/content';
import {
  findKnownImage,
  findKnownImageByName,
  stockImageEntryKind,
} from '../../../../src/core/startup/images';
import { optionsToConfigLines } from '../../../../src/core/startup/server-command';
import { toUntracedWord } from '../../../../src/core/startup/traced';
import { isFullyKnownWord } from '../../../../src/core/startup/unknown-text';
import { ByHand } from '../../../fixtures/by-hand';
import { Unavailable } from '../../../lab/unavailable';

interface Row {
  readonly env?: Readonly<Record<string, string>>;
  readonly command?: readonly string[];
  /** By their paths in the container. */
  readonly files?: Readonly<Record<string, string>>;
}

const official = (product: string): Row[] => [
  {},
  { command: ['--port', '7000', '--replicaof', 'm', '6379'] },
  { command: ['/r.conf', '--appendonly', 'yes'], files: { '/r.conf': 'port 7001\nappendonly no\n' } },
  {
    command: [`${product}-sentinel`, '/s.conf'],
    files: { '/s.conf': 'sentinel monitor mymaster m 6379 2\n' },
  },
  {
    command: ['--port', '1'],
    env: { VALKEY_EXTRA_FLAGS: '--port 2  --requirepass "x"', REDIS_ARGS: '--port 3' },
  },
  { command: ['sh', '-c', `exec ${product}-server --port 1`], env: { VALKEY_EXTRA_FLAGS: '--port 2' } },
  { command: ['sh', '-c', `${product}-server; true`] },
];

const STACK: Row[] = [
  {},
  { env: { REDIS_ARGS: '--requirepass x --save 60 1', REDIS_DATA_DIR: '/tmp' } },
  { env: { REDIS_ARGS: '--port 2' }, files: { '/redis-stack.conf': 'port 1\ndir /own\nappendonly yes\n' } },
];

/** Variables of Bitnami's images, which are given here without their prefix. */
function bitnami(product: string, rows: readonly Row[]): Row[] {
  const named = (name: string) =>
    product === 'redis' ? `REDIS_${name}` : `VALKEY_${name.replace('MASTER', 'PRIMARY')}`;
  return rows.map(({ env = {}, ...row }) => {
    const own = Object.entries(env).map(([name, value]) => [named(name), value]);
    const hasPassword = Object.keys(env).some((name) => /^(SENTINEL_)?PASSWORD/.test(name));
    return {
      ...row,
      env: Object.fromEntries([...own, ['ALLOW_EMPTY_PASSWORD', hasPassword ? 'no' : 'yes']]),
    };
  });
}

const CERTIFICATE = { '/tls.pem': 'none' };

const tls = (prefix: string) =>
  Object.fromEntries([
    [`${prefix}TLS_ENABLED`, 'yes'],
    ...['CERT', 'KEY', 'CA'].map((name) => [`${prefix}TLS_${name}_FILE`, '/tls.pem']),
  ]);

function dataNode(product: string): Row[] {
  const mounted = `/opt/bitnami/${product}/mounted-etc`;
  const master = product === 'redis' ? 'master' : 'primary';
  const replica = { REPLICATION_MODE: 'replica', MASTER_HOST: 'localhost' };
  const overrides = { [`${mounted}/overrides.conf`]: 'appendonly no\nport 9\n' };
  return bitnami(product, [
    {},
    { env: { PASSWORD: 'x', REPLICATION_MODE: master, PORT_NUMBER: '7000' } },
    { env: { ...replica, PASSWORD: 'a&b', MASTER_PASSWORD: 'y', MASTER_PORT_NUMBER: '7000' } },
    { env: { ...replica, REPLICA_IP: 'me', REPLICA_PORT: '1', ALLOW_REMOTE_CONNECTIONS: 'no' } },
    { env: { MASTER_HOST: 'ignored', MASTER_PASSWORD: 'ignored', DATA_DIR: '/tmp/ignored' } },
    { env: { AOF_ENABLED: 'no', RDB_POLICY: '900#1 60#5', DISABLE_COMMANDS: 'FLUSHDB,KEYS' } },
    { env: { RDB_POLICY_DISABLED: 'yes', EXTRA_FLAGS: '--port 2 --maxmemory 1mb', ACLFILE: '/users.acl' } },
    { env: { PASSWORD: 'x', PASSWORD_FILE: '/secret' }, files: { '/secret': 'filed\n' } },
    { env: { EXTRA_FLAGS: '--port 2' }, command: [`/opt/bitnami/scripts/${product}/run.sh`, '--port', '3'] },
    { env: replica, files: overrides },
    {
      env: { ...replica, PASSWORD: 'x', MASTER_PASSWORD: 'y' },
      files: { ...overrides, [`${mounted}/${product}.conf`]: 'port 1\n' },
    },
    { env: { ...tls(''), REPLICATION_MODE: master }, files: CERTIFICATE },
    { env: { PASSWORD: 'ignored' }, command: [`${product}-server`, '--port', '4'] },
    { command: ['bash', '-c', 'sleep 0 && exec /run.sh --port 5'] },
  ]);
}

const sentinel = (product: string): Row[] =>
  bitnami(product, [
    {},
    {
      env: {
        MASTER_HOST: 'm',
        MASTER_SET: 'main',
        MASTER_PASSWORD: 'y',
        SENTINEL_PASSWORD: 'x',
        SENTINEL_QUORUM: '3',
      },
    },
    {
      env: {
        SENTINEL_PORT_NUMBER: '5000',
        SENTINEL_ANNOUNCE_IP: 'me',
        SENTINEL_RESOLVE_HOSTNAMES: 'no',
        EXTRA_FLAGS: '--port 2',
      },
    },
    {
      files: {
        [`/opt/bitnami/${product}-sentinel/mounted-etc/sentinel.conf`]: 'sentinel monitor mymaster a 1 1\n',
      },
    },
    {
      env: { MASTER_HOST: 'm' },
      files: { [`/bitnami/${product}-sentinel/conf/sentinel.conf`]: 'sentinel monitor mymaster a 1 1\n' },
    },
    { env: tls('SENTINEL_'), files: CERTIFICATE },
  ]);

function clusterNode(product: string): Row[] {
  const env = { NODES: '127.0.0.1' };
  const announced = { ...env, CLUSTER_ANNOUNCE_IP: '192.0.2.1', CLUSTER_ANNOUNCE_PORT: '1' };
  return bitnami(product, [
    { env },
    { env: { ...announced, PASSWORD: 'x', PORT_NUMBER: '7000' } },
    { env: { ...announced, CLUSTER_DYNAMIC_IPS: 'no', RDB_POLICY: '60#1' } },
    {
      env: { ...env, PASSWORD: 'x' },
      files: { [`/opt/bitnami/${product}/mounted-etc/overrides.conf`]: 'requirepass other\nhz 5\n' },
    },
  ]);
}

const IMAGES: Readonly<Record<string, Row[]>> = {
  'redis:7.4': official('redis'),
  'redis:8.2': official('redis'),
  'valkey/valkey:8.0': official('valkey'),
  'redis/redis-stack-server:latest': STACK,
  'bitnamilegacy/redis:7.4': dataNode('redis'),
  'bitnamilegacy/valkey:8.0': dataNode('valkey'),
  'bitnamilegacy/redis-sentinel:7.4': sentinel('redis'),
  'bitnamilegacy/valkey-sentinel:8.0': sentinel('valkey'),
  'bitnamilegacy/redis-cluster:7.4': clusterNode('redis'),
  'bitnamilegacy/valkey-cluster:8.0': clusterNode('valkey'),
};

/** The settings that are compared even if the reader has none, with what a server takes then. */
const DEFAULTS: Readonly<Record<string, RegExp>> = {
  port: /^2?6379$/,
  requirepass: /^$/,
  masterauth: /^$/,
  replicaof: /^$/,
  appendonly: /^no$/,
  save: /^never$/,
  aclfile: /^$/,
  'tls-port': /^$/,
  'cluster-enabled': /^no$/,
  'cluster-announce-ip': /^$/,
  'replica-announce-ip': /^$/,
  'replica-announce-port': /^6379$/,
  'sentinel monitor': /^$/,
  'sentinel auth-pass': /^$/,
};

/** Prints its arguments, and then the files that a server would read. Process 1 is the server, or an init. */
const STAND_IN = `#!/bin/sh
[ "$1" = --version ] && { echo 'v=7.4.0'; exit; }
echo "== $(cat /proc/$PPID/comm 2>/dev/null)"; printf '%s\\n' "$@"; echo ==
show() { while IFS= read -r line || [ -n "$line" ]; do
  case $line in 'include '*) show "\${line#include }" ;; *) printf '%s\\n' "$line" ;; esac
done < "$1"; }
[ -f "$1" ] && show "$1"
echo ==
while [ $# -gt 0 ]; do [ "$1" = --include ] && show "$2"; shift; done
echo ==`;

const hand = new ByHand();
afterAll(() => hand.dispose());

async function configOf(image: string) {
  const inspect = () => hand.docker('image', 'inspect', '-f', '{{json .Config}}', image);
  const pulled = async () => {
    await hand.docker('pull', image).catch((error: unknown) => {
      throw new Unavailable(`the image ${image} (${String(error).trim().split('\n').at(-1)})`);
    });
    return inspect();
  };
  const { Entrypoint, Cmd, Env, WorkingDir } = JSON.parse(await inspect().catch(pulled));
  return {
    entrypoint: (Entrypoint ?? []) as string[],
    cmd: (Cmd ?? []) as string[],
    env: (Env ?? []) as string[],
    workingDir: (WorkingDir || '/') as string,
  };
}

/** The last values of each setting. */
function settingsOf(directives: readonly (readonly string[])[]): Map<string, string> {
  return new Map(
    directives.map(([name = '', ...values]) =>
      name.toLowerCase() === 'sentinel'
        ? [`sentinel ${values[0]}`, values.slice(1).join(' ')]
        : [canonicalDirectiveName(name), values.join(' ')],
    ),
  );
}

describe.each(Object.entries(IMAGES))('%s', (name, rows) => {
  const reference = (process.env.LAB_IMAGE_PREFIX ?? '') + name;

  test('is known by its name, and by its configuration alone', async () => {
    const config = await configOf(reference);
    const image = findKnownImageByName(name);
    expect(findKnownImage('', config)).toBe(image);
    expect([config.entrypoint.at(-1), config.cmd]).toEqual([
      image?.defaults.entrypoint[0],
      image?.defaults.cmd,
    ]);
  });

  test.each(rows)('starts its server as we read it with %j', async ({ env = {}, command, files = {} }) => {
    const config = await configOf(reference);
    const image = findKnownImage('', config);
    if (!image) throw new Error('the table does not know the image');
    const variables = Object.entries(env).map(([key, value]) => `${key}=${value}`);
    const read = analyzeContainerStart({
      command: [...config.entrypoint, ...(command ?? config.cmd)].map(toUntracedWord),
      environment: new Map([...config.env, ...variables].map(parseEnvAssignment)),
      workingDir: config.workingDir,
      image,
      hasRunBefore: false,
      fileStateAt: (path) => {
        const text = files[path];
        return text === undefined
          ? { kind: stockImageEntryKind(image, path) }
          : { kind: 'text', content: cachedFileContent(path, text) };
      },
      entryKindAt: (path) => (path in files ? 'text' : stockImageEntryKind(image, path)),
      mountAt: (path) => (path in files ? { target: path, isReadOnly: false } : undefined),
      isImageFileReplaced: (path) => path in files,
    });
    if (read.kind !== 'server') throw new Error(`not read: ${JSON.stringify(read)}`);

    const { product } = image;
    const programs =
      image.family === 'bitnami'
        ? [
            posix.join(
              image.configFile,
              `../../bin/${product}-${image.kind === 'sentinel' ? 'sentinel' : 'server'}`,
            ),
          ]
        : [
            image.family === 'stack'
              ? '/opt/redis-stack/bin/redis-server'
              : `/usr/local/bin/${product}-server`,
          ];
    const mounts = [
      ...Object.entries(files),
      ...programs.map((path) => [path, STAND_IN]),
      ['/opt/bitnami/common/bin/wait-for-port', '#!/bin/sh\necho waits'],
    ];
    const options = [
      '--rm',
      '--network',
      'none',
      '--hostname',
      'localhost',
      ...variables.flatMap((one) => ['-e', one]),
    ];
    for (const [path = '', content = ''] of mounts) {
      const file = await hand.file('mounted', content);
      await chmod(file, 0o777);
      options.push('-v', `${file}:${path}`);
    }
    const printed = await hand.docker('run', ...options, reference, ...(command ?? []));
    const [before = '', started = '', file = '', included = ''] = printed.split(/^==/m);
    const [parent = '', ...args] = started.split('\n').slice(0, -1);
    const lines = optionsToConfigLines(args.map(toUntracedWord)).replace(/^include .*$/m, () => included);
    const real = settingsOf(parseDirectives(`${file}\n${lines}`));
    const ours = settingsOf(
      read.directives.map(({ words }) => words.map((word) => (isFullyKnownWord(word) ? word.value : '?'))),
    );

    const expected = [...ours].filter(([, value]) => value !== '?');
    expect(expected.map(([setting]) => [setting, real.get(setting)])).toEqual(expected);
    const missed = [...real].filter(
      ([setting, value]) => !ours.has(setting) && DEFAULTS[setting]?.test(value) === false,
    );
    expect(missed).toEqual([]);
    expect(read.isBehindShell).toBe(/sh$|entrypoint/.test(parent));
    expect(read.waitsForMaster && ours.has('replicaof')).toBe(before.includes('waits'));
  });
});
