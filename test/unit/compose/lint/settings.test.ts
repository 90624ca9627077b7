// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are variables of a shell
import { describe, expect, test } from 'vitest';
import { render } from '../../../../src/core/model/text';
import { Folder } from './folder';
import { compose, found, gaps, linterOf, MASTER_AT, SENTINEL, SUBNET, server } from './project';

const withLine = (line: string, image = 'redis:7.4') => ({
  'compose.yaml': compose({
    master: '',
    copy: [`image: ${image}`, 'volumes: [./c.conf:/c.conf:ro]', server('/c.conf')],
  }),
  'c.conf': `replicaof master 6379\n${line}\n`,
});

const withStatement = (line: string) => ({
  'compose.yaml': compose({ master: MASTER_AT, s: SENTINEL }, SUBNET),
  's.conf': `sentinel monitor main 10.5.0.10 6379 1\n${line}\n`,
});

test.each([
  ['apendonly yes', /warning: .*“apendonly”.*Did you mean “appendonly”/s],
  ['appendonly true', /error: .*Use one of these: no, yes/s],
  ['maxmemory-policy lru', /error: .*allkeys-lru/s],
  ['maxmemory 1 gb', /error: .*too many values/],
  ['maxclients many', /error: .*whole number/s],
  ['port 70000', /error: .*from 0 to 65535/s],
  ['save 900', /error: .*pairs/s],
  ['dbfilename /data/dump.rdb', /error: .*only the name/s],
  ['appendonly=yes', /error: .*equals sign/],
  ['extended-redis-compatibility yes', /warning: .*redis:7.4 does not have/],
  ['requirepass', /error: .*too few values/],
])('%s is reported', async (line, said) => {
  expect((await new Folder(withLine(line)).lint()).stdout).toMatch(said);
});

test.each([
  'APPENDONLY YES',
  'maxmemory 1GB',
  'maxmemory-clients 10%',
  'save ""',
  'slave-read-only yes',
  'client-output-buffer-limit "normal 0 0 0"',
  'search-workers 4',
  'mine.level 3',
  'loadmodule /mine.so\nfavorite-color blue',
])('%s is left alone', (line) => {
  expect(found(withLine(line))).toEqual([]);
});

test.each([
  withLine('requirepas tulip4711'),
  withLine('requirepasstulip4711 x'),
  withLine('tulip4711'),
  withLine('requirepass=tulip4711'),
  withLine('masterauth tulip4711 more'),
  withLine('appendonly tulip4711'),
  withStatement('sentinel auth-pass tulip4711'),
  withStatement('sentinel auth-pass tulip4711 main'),
  withStatement('sentinel auth_pass main tulip4711'),
  withStatement('sentinel tulip4711'),
  { 'compose.yaml': compose({ master: '', b: server('--replicaof master 6379 --masterauthtulip4711') }) },
  {
    'compose.yaml': compose({
      master: server('--requirepass=tulip4711'),
      b: server('--replicaof master 6379'),
    }),
  },
])('a mistyped password is reported, and never printed: %#', async (files) => {
  const folder = new Folder(files);
  expect((await folder.lint()).stdout).toMatch(/error: |warning: |Not checked/);
  for (const flag of ['--verbose', '--json', '--diff'])
    expect((await folder.lint(flag)).output).not.toContain('tulip4711');
});

test.each(['sentinel monitor main 10.5.0.10 6379 1', 'sentinel down-after-milliseconds main 0'])(
  '%s is an error',
  (line) => {
    expect(found(withStatement(line))).toContain('error invalid-setting s');
  },
);

test('a master that may be in another project on an external network is not checked', () => {
  const project = compose(
    { copy: server('--replicaof shop-main 6379') },
    'networks: {default: {name: shop, external: true}}',
  );
  expect([found(project), gaps(project)]).toEqual([[], [expect.stringContaining('another project')]]);
});

test('a result without errors says that Compose checks the rest', async () => {
  expect((await new Folder(withLine('')).lint()).stdout).toContain('“docker compose config” checks the rest');
});

describe.each(['maxmemory-policy new', 'port 70000', 'maxclients auto', 'appendonly yes now', 'brand-new 1'])(
  '%s',
  (line) => {
    const said = (image: string): string[] =>
      linterOf(withLine(line, image)).result.problems.map((one) => `${one.severity} ${render(one.message)}`);

    test.each([
      ['redis', 'Redis 8.8'],
      ['redis:8-alpine', 'Redis 8.8'],
      ['redis:8.10', 'Redis 8.8'],
      ['redis:bookworm', 'Redis 8.8'],
      ['redis@sha256:0123', 'Redis 8.8'],
      ['valkey/valkey:9', 'Valkey 9.1'],
    ])('is a warning on %s, which says that the table ends at %s', (image, end) => {
      expect(said(image)).toEqual([expect.stringMatching(`^warning .*known only up to ${end}`)]);
    });

    test.each(['redis:6', 'redis:7', 'redis:8.8', 'valkey/valkey:8', 'valkey/valkey:9.1'])(
      'is judged without that doubt on %s',
      (image) => {
        const verdict =
          line === 'brand-new 1' ? /^warning copy would probably exit/ : /^error copy would exit/;
        expect(said(image)).toEqual([expect.stringMatching(verdict)]);
      },
    );
  },
);

test.each([
  ['rdbcompression lz4', 'valkey/valkey:9', []],
  ['rdbcompression lz4', 'valkey/valkey:9.1', ['error invalid-setting copy']],
  ['rdbcompression lz4', 'redis:8.0', ['error invalid-setting copy']],
  ['hash-rdb-load-min-template-entries 4', 'redis:8.10', []],
  ['bitmap-default-roaring yes', 'redis:8', []],
  ['bitmap-default-roaring yes', 'redis:8.10', ['warning unknown-setting copy']],
  ['tls-groups X25519', 'redis:8.12', []],
  ['config-rewrite-source-aware yes', 'redis', []],
  ['requirepass', 'redis', ['error invalid-setting copy']],
  ['appendonly yes # keep', 'redis', ['error invalid-setting copy']],
])('%s on %s gives %j', (line, image, problems) => {
  expect(found(withLine(line, image))).toEqual(problems);
});

const QUORUM = 'sentinel monitor other 10.5.0.10 6379 ${QUORUM}';

test.each([
  withStatement(QUORUM),
  withStatement('sentinel monitor other $HOST 6379 1'),
  withStatement('sentinel parallel-syncs main $SYNCS'),
  withStatement('sentinel announce-ip ${HOST_IP}'),
  withLine('maxmemory ${MEMORY}mb', 'redis'),
  withLine('appendonly $AOF', 'redis'),
  withLine('bind $IP'),
  withLine('replica-announce-ip $(hostname)'),
])('a variable that nothing expands is an error: %#', async (files) => {
  expect((await new Folder(files).lint()).stdout).toMatch(/conf:2:1: error: .*nothing replaces the variable/);
});

test.each(['requirepass pa$word', 'requirepass ${PASSWORD}', 'dbfilename $a.rdb'])(
  'the dollar sign in %s is left alone',
  (line) => {
    expect(found(withLine(line))).toEqual([]);
  },
);

test.each([
  "sed 's/$${QUORUM}/1/' /s.conf >/tmp/s.conf",
  'envsubst </s.conf >/tmp/s.conf',
  'eval echo $$(cat /s.conf) >/tmp/s.conf',
  'render /s.conf /tmp/s.conf',
])('a variable is left alone after %s', (step) => {
  const command = `command: ${JSON.stringify(['sh', '-c', `${step} && exec redis-sentinel /tmp/s.conf`])}`;
  const s = ['volumes: [./s.conf:/s.conf:ro]', 'environment: {QUORUM: 1}', command];
  expect(
    found({ 'compose.yaml': compose({ master: MASTER_AT, s }, SUBNET), 's.conf': `${QUORUM}\n` }),
  ).toEqual([]);
});

test('a variable is left alone in a file that the script of another service can write', () => {
  const project = (mode: string) => ({
    'compose.yaml': compose({
      master: '',
      copy: ['volumes: [./conf:/conf:ro]', server('/conf/c.conf')],
      render: ['image: alpine', `volumes: [./conf:/conf:${mode}]`, 'command: render /conf'],
    }),
    'conf/c.conf': 'replicaof master 6379\nmaxmemory $MEMORY\n',
  });
  expect([found(project('rw')), found(project('ro'))]).toEqual([[], ['error invalid-setting copy']]);
});
