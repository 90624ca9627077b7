// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are variables of a shell
import { describe, expect, test } from 'vitest';
import { render } from '../../../../src/core/model/text';
import { Folder } from './folder';
import { compose, type Files, fixed, found, linterOf, MASTER_AT, SENTINEL, SUBNET, server } from './project';

const REPLICA = server('--replicaof master 6379');

const pair = (copy: string | string[], others: Files = {}): Files => ({
  'compose.yaml': compose({ master: '', copy }),
  ...others,
});

const withConf = (conf: string): Files =>
  pair(['volumes: [./c.conf:/c.conf:ro]', server('/c.conf')], { 'c.conf': conf });

const withScript = (script: string): Files =>
  pair(['volumes: [./run.sh:/run.sh:ro]', 'command: sh /run.sh'], { 'run.sh': script });

const withEnv = (env: string): Files => pair(server('--replicaof ${HOST} 6379'), { '.env': env });

const replaced = (files: Files, marks: Record<string, string>): Files =>
  Object.fromEntries(
    Object.entries(files).map(([name, content]) => [
      name,
      content.replace(/[·¦]/g, (mark) => marks[mark] ?? ''),
    ]),
  );

/** `·` stands where a space is meant, and `¦` where nothing is. */
const SPACED: Files[] = [
  pair('command: redis-server·--replicaof master·6379'),
  pair('command:·redis-server --replicaof master 6379'),
  pair(`${REPLICA}¦`),
  pair(`${REPLICA}·# a copy`),
  pair('command: "redis-server --replicaof master 6379"¦'),
  pair('command: sh -c "exec redis-server --replicaof master 6379 --requirepass tulip4711"¦'),
  pair(['command: >', '  sh·-c·"exec·redis-server', '  --replicaof·master·6379"']),
  pair([
    REPLICA,
    'depends_on: [master,·master]',
    'healthcheck:',
    '  test: ["CMD",¦"true"]',
    '  interval: 5s¦',
  ]),
  withConf('replicaof master 6379\nrequirepass "tulip4711"¦\n'),
  pair('command: [redis-server,¦--replicaof, master, "6379"]'),
  pair(['command:', '  -·redis-server', '  - --replicaof', '  - master¦', '  - "6379"']),
  pair('command: sh·-c "exec redis-server·--replicaof master 6379"'),
  pair(server('--requirepass·tulip4711·--replicaof master 6379')),
  pair(['image: redis:7.4¦', REPLICA]),
  pair([REPLICA, 'networks: {default:·{}}']),
  {
    'compose.yaml': compose({
      master: '',
      copy: ['command: >', '  redis-server', '  --replicaof master 6379'],
    }).replaceAll('  ', '· '),
  },
  { 'compose.yaml': compose({ master: '', copy: REPLICA }).replaceAll(' ', '·') },
  withConf('replicaof·master 6379\n¦\n¦# why\nappendonly yes¦\nrequirepass·tulip4711\n'),
  withScript('set·-e\nexec redis-server --replicaof·master 6379\n'),
  withScript('echo "replicaof·master 6379" >/tmp/c.conf\nexec redis-server /tmp/c.conf\n'),
  {
    'compose.yaml': compose({ master: MASTER_AT, s: SENTINEL }, SUBNET),
    's.conf': 'sentinel monitor main·10.5.0.10 6379 1\n',
  },
];

const JOINED: Files[] = [
  pair('¦com¦mand¦: redis-server --replicaof master 6379'),
  { 'compose.yaml': compose({ master: '', copy: REPLICA }).replace('  copy', '¦  copy') },
  pair(server('--repli¦caof master¦ 6379')),
  withConf('port 6379\n¦replicaof master 6379\n'),
  withEnv('A=1\n¦HO¦ST=master\n'),
  withEnv('HOST=master¦\n'),
  pair([
    'image: bitnami/redis:latest',
    'environment:',
    '  ALLOW_EMPTY_PASSWORD¦: "yes"',
    '  REDIS_REPLICATION_MODE: slave¦',
    '  REDIS_MASTER_HOST: master',
  ]),
];

describe.each([
  ['U+00A0 NO-BREAK SPACE', '\u00a0', SPACED],
  ['U+3000 IDEOGRAPHIC SPACE', '\u3000', [...SPACED, withEnv('HOST¦=master\n'), withEnv('HOST=¦master\n')]],
  ['U+200B ZERO WIDTH SPACE', '\u200b', JOINED],
  ['U+FEFF BYTE ORDER MARK', '\ufeff', JOINED],
])('%s', (name, char, projects) => {
  test.each(projects)('is named, and the fixes give what was meant: %#', (marked) => {
    const files = replaced(marked, { '·': char, '¦': char });
    const meant = replaced(marked, { '·': ' ' });
    const linter = linterOf(files);
    const [problem] = linter.result.problems.filter(({ rule }) => rule === 'invisible-character');
    if (!problem) throw new Error(`not reported, but: ${found(files)}`);
    const { file, line, column } = problem.position;
    expect([problem.severity, render(problem.message)]).toEqual(['error', expect.stringContaining(name)]);
    expect(files[file.slice('/p/'.length)]?.split('\n')[line - 1]?.[column - 1]).toBe(char);
    expect(linter.planFix(problem).fix?.fixedProblems).toContain(problem);
    expect(linter.planFix('safe').fix).toBeUndefined();
    expect(fixed(files)).toEqual(fixed(meant));
  });
});

test.each([
  pair([`${REPLICA} # 从·节点 a·b`, '# a·b']),
  pair(`${REPLICA} --requirepass a·b·`),
  pair(`${REPLICA} --proc-title-template "a·b"`),
  pair('command: [redis-server, --replicaof, master, "6379", --requirepass, "·a b·c"]'),
  pair([`${REPLICA} --requirepass \${P}`, 'environment: {REDIS_PASSWORD: a·b}'], {
    '.env': '# a·b\nP=a·b\nTITLE=a·b\n',
  }),
  pair([REPLICA, 'volumes: [./my·files:/files]']),
  withConf("# it's·a comment\nreplicaof master 6379\nrequirepass a·b\nuser u on >a·b\ndbfilename a·b.rdb\n"),
  withScript(
    '# a·b\necho starting·now\necho "a·b"\nP=a·b\nexec redis-server --replicaof master 6379 --requirepass "$P"\n',
  ),
  withEnv('·HOST=master·\n'),
  {
    'compose.yaml': compose({
      master: '',
      copy: REPLICA,
      app: [
        'image: node',
        'command:',
        '  - note:·a·b',
        '  - ·c',
        'environment:',
        '  A: a·b',
        '  BELOW:',
        '    ··你好',
        '  TEXT: |',
        '    ··key:·text',
        '    -·item',
      ],
    }),
  },
])('an invisible character that is harmless or intended is not reported: %#', (marked) => {
  for (const char of ['\u00a0', '\u3000']) {
    const files = replaced(marked, { '·': char });
    expect(found(files)).toEqual([]);
  }
});

test('a password beside such a character is never printed', async () => {
  for (const marked of [
    pair(server('--replicaof master 6379 --requirepass·tulip4711')),
    pair(server('--requirepass tulip4711·--replicaof master 6379')),
    pair(`${REPLICA} --requi\u200brepass tulip4711`),
    withConf('replicaof·master·6379\nrequirepass·tulip4711\n'),
    withConf('replicaof master 6379\nuser·u·on·>tulip4711\n'),
    pair([REPLICA, 'environment:', '  REDIS_PASSWORD\u200b:·tulip4711']),
    withEnv('HOST=master\nMAIL_KEY\u200b=tulip4711\n'),
    {
      'compose.yaml': compose({
        master: '',
        copy: REPLICA,
        app: ['image: node', 'command:·run·--password·tulip4711'],
      }),
    },
    withEnv('HOST=master\nAPP_PASSWORD\u200b=tulip4711\n'),
  ]) {
    const folder = new Folder(replaced(marked, { '·': '\u00a0' }));
    for (const flag of ['--verbose', '--json', '--diff']) {
      const { output } = await folder.lint(flag);
      expect(output).toMatch(/invisible|^\+/m);
      expect(output).not.toContain('tulip4711');
    }
  }
});

test('of the zero-width characters, only a byte order mark may begin an env file', () => {
  expect(found(withEnv('\ufeffHOST=master\n'))).toEqual([]);
  expect(found(withEnv('\u200bHOST=master\n'))).toEqual(['error invisible-character master']);
});

test('a file without a topology that Compose rejects is not passed', () => {
  expect(() => linterOf(compose({ cache: 'command:\u00a0redis-server' }))).toThrow('U+00A0');
});
