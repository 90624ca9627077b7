import { expect, test } from 'vitest';
import type { NodeEvidence } from '../../../src/core/model/observed/evidence/node-evidence';
import { config } from '../../fixtures/offline/broken';
import { fixed } from './lint/project';
import { compose, nextStart, patched, problemsOf, service } from './project';

const FOLLOWS = 'command: redis-server --replicaof master 6379 --requirepass adminpw1';

const REPL = 'user repl on >replpw22 +psync +replconf +ping';

const project = (login: string, users = REPL) => ({
  'compose.yaml': compose(
    '    command: redis-server /m.conf',
    '    volumes: [./m.conf:/m.conf:ro]',
    service('r1', `${FOLLOWS} ${login}`),
  ),
  'm.conf': `requirepass adminpw1\n${users}\n`,
});

test.each([
  [REPL, '--masterauth replpw22 --masteruser repl'],
  [`user default off\n${REPL}`, '--masterauth replpw22 --masteruser repl'],
  ['user repl on >replpw22 allcommands', '--masterauth replpw22 --masteruser repl'],
  ['user repl on >replpw22 +@all -@dangerous', '--masterauth adminpw1'],
  ['user repl off >replpw22 +@all', '--masterauth adminpw1'],
  ['user repl on >another +@all', '--masterauth adminpw1'],
])('with %j, lint writes %s', (users, login) => {
  expect(fixed(project('--masterauth replpw22', users))).toEqual(project(login, users));
});

const master: Partial<NodeEvidence> = {
  authRules: {
    defaultUserAccess: 'password',
    users: ['default', 'repl'],
    passwordFingerprints: [
      { user: 'default', fingerprint: 'print of adminpw1' },
      { user: 'repl', fingerprint: 'print of replpw22' },
    ],
  },
  deniedCommands: [{ user: 'repl', commands: ['set', 'hset', 'lpush', 'xadd'] }],
};

const sending = (user: string | undefined, password: string) => ({
  config: { ...config, masterLogin: { user, passwordFingerprint: `print of ${password}` } },
});

test.each([
  ['has only the password', REPL, undefined],
  [
    'has the password of a user that is defined by its hash',
    'user repl on #0a1b +psync +replconf',
    undefined,
  ],
  ['names a user that does not exist', REPL, 'rep'],
])('the patch is the same before and after the repair of a replica that %s', (_, users, user) => {
  const files = project(`--masterauth replpw22${user ? ` --masteruser ${user}` : ''}`, users);
  const before = nextStart(
    files,
    {
      master: { role: 'master', evidence: master },
      r1: { role: 'unlinked', keys: 0, evidence: sending(user, 'replpw22') },
    },
    { findings: [{ rule: 'link-wrong-password', nodes: ['t/r1'] }] },
  );
  const after = nextStart(files, {
    master: { role: 'master', evidence: master },
    r1: { role: 'replica', evidence: sending('repl', 'replpw22'), repaired: ['masteruser'] },
  });
  expect(patched(before)['compose.yaml']).toContain('--masterauth replpw22 --masteruser repl\n');
  expect(patched(before)).toEqual(patched(after));
  expect(problemsOf(before)).toEqual([
    'r1 would be unable to log in to master, without the right “masteruser”',
  ]);
});

test.each([
  ['--requirepass right --masterauth wrong', '--requirepass ••• --masterauth •••(changed)'],
  ['--masterauth wrong --requirepass right', '--masterauth •••(changed) --requirepass •••'],
])('in “%s”, only the password that changes is marked', (options, shown) => {
  const files = {
    'compose.yaml': compose(
      '    command: --requirepass right',
      service('r1', `command: --replicaof master 6379 ${options}`),
    ),
  };
  expect(nextStart(files, { master: 'master', r1: 'replica' }).patch?.diff).toContain(shown);
});
