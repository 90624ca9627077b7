import { describe, expect, test, vi } from 'vitest';
import { GITHUB_LINT_FORMAT } from '../../../../src/cli/compose/lint-lines';
import { BROKEN, Folder, replicaOf, THE_REST, WORKING } from './folder';
import { compose, server } from './project';

const INVALID = 'services:\n  redis:\n\timage: redis\n';

test('a problem has its place, severity, rule and cure, and the summary has the next command', async () => {
  const { code, stdout } = await new Folder({ 'a b/compose.yaml': BROKEN }).lint('a b');
  expect(stdout.split('\n')).toEqual([
    expect.stringMatching(/^a b\/compose\.yaml:6:29: error: replica would .* \[master-address\]$/),
    expect.stringMatching(/^ {4}\S.*--replicaof master 6379/),
    expect.stringMatching(/^ {4}A server that begins to replicate loses/),
    '',
    "1 error found in 1 project. Review the fixes above, or with --diff. To fix the files: redis-topology-lab lint 'a b' --fix",
    '',
  ]);
  expect(code).toBe(1);
});

test('--json gives each problem’s position, severity, rule and cure, and the totals', async () => {
  const problem = { rule: 'master-address', severity: 'error', file: 'a/compose.yaml', line: 6, column: 29 };
  expect(await new Folder({ 'a/compose.yaml': BROKEN }).json()).toMatchObject({
    projects: [
      {
        folder: 'a',
        files: ['a/compose.yaml'],
        services: ['master', 'replica'],
        problems: [
          {
            ...problem,
            endColumn: 53,
            services: ['replica'],
            cure: [expect.any(String), expect.any(String)],
          },
        ],
        notChecked: [],
        ignored: 0,
      },
    ],
    errors: 1,
    warnings: 0,
  });
});

test.each([
  [WORKING, `No problems found in 1 project. ${THE_REST}\n`],
  [compose({ cache: '' }), 'No replication, Sentinel or Cluster found in 1 project.\n'],
  [compose({ web: 'image: nginx' }), 'No replication, Sentinel or Cluster found in 1 project.\n'],
])('without problems, one line says what was looked at (%#)', async (content, output) => {
  expect(await new Folder({ 'compose.yaml': content }).lint()).toMatchObject({ code: 0, output });
});

test('what a script decides is listed as not checked', async () => {
  const script = 'command: sh -c "redis-server --replicaof $$(find-master) 6379"';
  const { code, stdout } = await new Folder({
    'compose.yaml': `${WORKING}${compose({ other: script }).slice(10)}`,
  }).lint();
  expect(stdout).toMatch(/^Not checked: .*other/m);
  expect(code).toBe(0);
});

test('--env-file and --profile select as they do for Compose', async () => {
  const folder = new Folder({
    'compose.yaml': compose({ master: '', replica: [server('--replicaof $HOST 6379'), 'profiles: [ha]'] }),
    '.env': 'HOST=master\n',
    'ci.env': 'HOST=127.0.0.1\n',
  });
  expect((await folder.lint('--profile', 'ha')).code).toBe(0);
  expect((await folder.lint('--env-file', 'ci.env', '--profile', 'other')).code).toBe(0);
  expect((await folder.json('--env-file', 'ci.env', '--profile', 'ha')).errors).toBe(1);
});

test.each([['--ignore=bind,master-address'], ['--ignore=master-address', '--ignore=bind']])(
  '%s accepts a problem, and the summary counts it',
  async (...args) => {
    expect(await new Folder({ 'compose.yaml': BROKEN }).lint(...args)).toMatchObject({
      code: 0,
      output: `No problems found in 1 project (1 ignored). ${THE_REST}\n`,
    });
  },
);

describe('the exit code is 2', () => {
  test('for a file that cannot be read, which is named with its position, while the others are judged', async () => {
    const { code, stdout } = await new Folder({ 'a/compose.yaml': INVALID, 'b/compose.yaml': BROKEN }).lint();
    expect(stdout).toContain(
      'a/compose.yaml:3:1: error: a/compose.yaml is not valid YAML: tabs cannot indent\n',
    );
    expect(stdout).toContain('1 error found in 1 project. 1 file could not be read.');
    expect(code).toBe(2);
  });

  const IN_GBK = Buffer.from('# \xb4\xd3\xbf\xe2\n', 'latin1');

  test.each([
    ['compose.yaml', {}],
    ['part.yaml', { 'compose.yaml': 'include: [part.yaml]\n' }],
    [
      'base.yaml',
      { 'compose.yaml': 'services:\n  master:\n    extends: {file: base.yaml, service: master}\n' },
    ],
  ])('for %s with a comment in GBK, which Compose rejects', async (name, others) => {
    const content = Buffer.concat([Buffer.from('# 主库\n'), IN_GBK, Buffer.from(WORKING)]);
    const { code, stdout } = await new Folder({ ...others, [name]: content }).lint('compose.yaml');
    expect(stdout).toContain(`${name}:2:3: error: ${name} is not saved as UTF-8, so Compose rejects it`);
    expect(code).toBe(2);
  });

  test('but not for .env with a comment in GBK, which Compose accepts', async () => {
    expect((await new Folder({ 'compose.yaml': WORKING, '.env': IN_GBK }).lint()).code).toBe(0);
  });

  test('for one without Redis only if it was named', async () => {
    const folder = new Folder({
      'a/compose.yaml': INVALID.replaceAll('redis', 'web'),
      'compose.yaml': WORKING,
    });
    const { code, stdout } = await folder.lint();
    expect(stdout).toContain('Not checked: a/compose.yaml, which cannot be read');
    expect(code).toBe(0);
    expect((await folder.lint('a/compose.yaml')).code).toBe(2);
  });

  test.each([
    [[], 'No Compose project found.'],
    [['absent'], 'absent is missing or cannot be read'],
    [['--env-file', 'absent'], 'absent is missing or cannot be read'],
    [['pod.yaml'], 'pod.yaml is not a Compose file'],
    [['-f', 'pod.yaml'], 'pod.yaml is not a Compose file'],
  ])('for %j, where there is nothing to judge', async (args, message) => {
    expect(await new Folder({ 'pod.yaml': 'kind: Pod\n' }).lint(...args)).toMatchObject({
      code: 2,
      output: expect.stringContaining(message),
    });
  });
});

test.each([
  ['lint --ignore masterauht', 'Did you mean masterauth?'],
  ['lint --ignore quorum', 'Did you mean sentinel-quorum?'],
  ['lint --ignore bind,xyz', 'The rules are: master-address, '],
  ['repair shop --ignore masterauht', 'Did you mean masterauth?'],
  ['lint -f a.yml b.yml', '-f cannot be used with other paths'],
  ['lint --fix --diff', 'cannot be used with'],
  ['lint --json --format github', 'cannot be used with'],
])('“%s” is refused', async (line, message) => {
  await expect(new Folder({}).run(...line.split(' '))).rejects.toThrow(message);
});

test('text from a file cannot command the terminal, or begin a line', async () => {
  const hostile = compose({
    master: '',
    replica: 'command: [redis-server, --replicaof, localhost, "6379", --maxmemory-policy, "\\e[2J\\nforged"]',
  }).replace('  replica:', '  "r\\e[2J\\nforged":');
  const { stdout } = await new Folder({ 'compose.yaml': hostile }).lint();
  expect(stdout).toContain('forged');
  expect(stdout).not.toContain('\x1b');
  expect(stdout).not.toMatch(/^forged/m);
});

describe('--format github', () => {
  test('prints an annotation for each problem and unreadable file, with paths from the repository', async () => {
    const folder = new Folder({ 'a,b/compose.yaml': BROKEN, 'c/compose.yaml': INVALID });
    vi.stubEnv('GITHUB_WORKSPACE', folder.at('..'));
    const { stdout } = await folder.lint('--format', 'github');
    expect(stdout.split('\n')).toEqual([
      expect.stringMatching(/^::error file=lint-\w+\/c\/compose\.yaml,line=3,col=1::c\/compose/),
      expect.stringMatching(
        /^::error file=lint-\w+\/a%2Cb\/compose\.yaml,line=6,col=29,endColumn=53,title=master-address::.*%0A.*master 6379/,
      ),
      '',
      expect.stringMatching(/redis-topology-lab lint --fix$/),
      '',
    ]);
  });

  test('escapes text that the runner would read as a workflow command', () => {
    expect(GITHUB_LINT_FORMAT.formatUnreadableFile({ file: '5%:x', message: '%0A, a: b' })).toMatch(
      /5%25%3Ax::5%25:x: error: %250A, a: b$/,
    );
    expect(GITHUB_LINT_FORMAT.formatPlainLine('a\n::error::b ##[error]c')).toBe('a ::error::b ## [error]c');
  });
});

test('--diff prints only the patch, without the password, and changes nothing', async () => {
  const content = replicaOf('127.0.0.1 6379 --masterauth s3cret-word').replace(
    '  replica:',
    `    ${server('--requirepass s3cret-word')}\n  replica:`,
  );
  const folder = new Folder({ 'a/compose.yaml': content });
  const { code, stdout, output } = await folder.lint('--diff');
  expect(stdout).toMatch(/^--- a\/a\/compose\.yaml\n\+\+\+ b\/a\/compose\.yaml\n(?:[-+ @].*\n)+$/);
  expect(stdout).toMatch(/^\+.*--replicaof master 6379/m);
  expect(output).toContain('The patch fixes 1 problem.');
  expect(output).not.toContain('s3cret');
  expect([code, folder.read('a/compose.yaml')]).toEqual([1, content]);
});

test('status of a Compose file points to lint', async () => {
  const folder = new Folder({ 'compose.yaml': BROKEN });
  const engine = `unix://${folder.at('no-engine.sock')}`;
  const { code, output } = await folder.run('status', folder.at('compose.yaml'), '--engine', engine);
  expect(output).toMatch(/is a file, not a topology.* redis-topology-lab lint \S+compose\.yaml/);
  expect(code).toBe(1);
});

test('an edit that several problems need is printed once', async () => {
  const node = ['image: redis:6.2', server('--cluster-enabled yes')];
  const init = [
    'image: redis:6.2',
    'depends_on: [a]',
    'command: redis-cli --cluster create a:6379 b:6379 c:6379 --cluster-yes',
  ];
  const { stdout } = await new Folder({
    'compose.yaml': compose({ a: node, b: node, c: node, init }),
  }).lint();
  expect(stdout.match(/\[cluster-create-nodes\]/g)).toHaveLength(3);
  expect(stdout.match(/ipam/g)).toHaveLength(1);
});
