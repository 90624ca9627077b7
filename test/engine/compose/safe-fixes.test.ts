// @module-tag docker
// @module-tag release
import { expect, test } from 'vitest';
import { LINT_RULE_INFO, LINT_RULES } from '../../../src/compose/rules';
import { cli } from '../../fixtures/command-line';
import { ComposeProject } from '../../fixtures/compose-project';
import { run } from '../../lab/run';

const NODES = ['a', 'b', 'c'];
const CREATE = 'redis-cli --cluster create a:6379 b:6379 c:6379';

const SAFE = {
  'cluster-create-prompt': { options: '', command: CREATE, login: [] },
  'cluster-create-login': {
    options: '--requirepass tulip4711 --masterauth tulip4711',
    command: `${CREATE} --cluster-yes`,
    login: ['--no-auth-warning', '-a', 'tulip4711'],
  },
};

test('every rule with a safe fix is tried here', () => {
  const safe = LINT_RULES.filter((rule) => {
    const { fix, safeFor } = LINT_RULE_INFO[rule];
    return fix !== 'none' && safeFor;
  });
  expect(safe).toEqual(Object.keys(SAFE));
});

test.each(Object.entries(SAFE))(
  'the safe fix of %s changes no key, no user and nobody’s access',
  { timeout: 180_000 },
  async (rule, { options, command, login }) => {
    const nodes = NODES.map(
      (name) => `  ${name}: {image: "redis:8.0", command: redis-server --cluster-enabled yes ${options}}\n`,
    );
    const init = `  init: {image: "redis:8.0", depends_on: [a, b, c], command: "${command}"}\n`;
    const project = await ComposeProject.start({ 'compose.yaml': `services:\n${nodes.join('')}${init}` });
    const ask = (node: string, ...words: string[]) => project.cli(node, ...login, ...words);
    const until = (words: string, reply: RegExp) => project.says('a', [...login, words].join(' '), reply);
    const docker = (...args: string[]) => run('docker', args, { timeoutMs: 30_000 });
    await until('PING', /PONG/);
    await ask('a', 'CLUSTER', 'ADDSLOTSRANGE', '0', '16383');
    await until('CLUSTER INFO', /state:ok/);
    await ask('a', 'MSET', '{k}1', 'one', '{k}2', 'two');
    await ask('a', 'SAVE');
    const facts = async () => ({
      keys: await ask('a', 'MGET', '{k}1', '{k}2'),
      nodes: await Promise.all(
        NODES.map(async (node) => [
          await docker('top', project.name(node), '-o', 'pid,uid'),
          await docker('port', project.name(node)),
          await project.cli('b', '-h', node, 'PING'),
          (await ask(node, 'ROLE')).split('\n')[0],
        ]),
      ),
      creator: await docker(
        'inspect',
        '-f',
        '{{.Config.User}} {{.Path}} {{index .Args 0}}',
        project.name('init'),
      ),
    });
    const before = await facts();
    expect(before.keys).toMatch(/one\s+two/);

    const { stdout } = await cli('lint', project.root, '--fix-safe', '--json');
    expect(JSON.parse(stdout).projects[0].fix).toMatchObject({ written: true, fixed: [{ rule }] });
    await project.compose('up', '--detach');
    await docker('wait', project.name('init'));
    expect(await facts()).toEqual(before);

    await project.downAndUp();
    await project.compose('up', '--detach');
    await until('CLUSTER INFO', /state:ok.*known_nodes:3/s);
  },
);
