import { expect, test } from 'vitest';
import { withConfigSetting } from '../../../../src/core/model/config/edit';
import {
  chooseLinkLogin,
  chooseSentinelLogin,
  type LinkLoginCandidates,
} from '../../../../src/diagnosis/repair-plans/choose-login';

test.each([
  ['under its old name', 'SLAVEOF a 1\n# end\n', 'replicaof', 'b 2', 'replicaof b 2\n# end\n'],
  ['after a last line without a break', 'port 1', 'masteruser', 'u', 'port 1\nmasteruser u\n'],
  ['behind an include', 'masteruser x\ninclude more\n', 'masteruser', 'u', 'include more\nmasteruser u\n'],
  ['to nothing', '# masteruser x\nmasteruser x\n', 'masteruser', '', '# masteruser x\n'],
  ['to any characters', '', 'masterauth', 'é "\n', 'masterauth "\\xC3\\xA9 \\"\\x0a"\n'],
  [
    'for one class of clients',
    'client-output-buffer-limit pubsub 1 1 1\n',
    'client-output-buffer-limit',
    'replica 2 2 2',
    'client-output-buffer-limit pubsub 1 1 1\nclient-output-buffer-limit replica 2 2 2\n',
  ],
])('a setting is changed %s', (_how, before, name, value, after) => {
  expect(withConfigSetting(before, { name, value })).toBe(after);
  expect(withConfigSetting(after, { name, value })).toBe(after);
});

/** Each user's password is its name. Only `sync` cannot write. */
function choice(
  users: string[],
  known: string[],
  facts: Partial<LinkLoginCandidates> = {},
): string | undefined {
  const chosen = chooseLinkLogin({
    users: users.map((name) => ({ name, passwordHashes: [name], canWrite: name !== 'sync' })),
    passwords: known.map((password) => ({ password, hash: password, source: 'file' })),
    currentLogin: {},
    peerUsers: [],
    ...facts,
  });
  return chosen && `${chosen.user}${chosen.isPreferredLinkUser ? '' : ', unsaved'}`;
}

test('a link keeps its user, or else its password, or else does as its peers do', () => {
  const all = ['default', 'a', 'b', 'c', 'sync'];
  expect(choice(all, all, { currentLogin: { user: 'a', password: 'b' }, peerUsers: ['c'] })).toBe('a');
  expect(choice(all, all, { currentLogin: { user: 'gone', password: 'b' }, peerUsers: ['c'] })).toBe('b');
  expect(choice(all, all, { peerUsers: ['c'] })).toBe('c');
  expect(choice(all, all)).toBe('sync');
});

test('an administrator serves only if there is no other user, and is not saved', () => {
  expect(choice(['admin', 'sync'], ['admin'])).toBeUndefined();
  expect(choice(['admin'], ['admin'])).toBe('admin, unsaved');
});

test.each<[string, string[], string[], Partial<LinkLoginCandidates>, string | undefined]>([
  ['the only user', ['default'], [], {}, 'default'],
  ['an administrator, if no other password is known', ['default', 'app'], [], {}, 'default'],
  ['another user, whose password is in a file', ['default', 'app'], ['app'], {}, 'app'],
  ['the user of its peers in any case', ['default', 'app'], ['app'], { peerUsers: ['default'] }, 'default'],
  ['no administrator in place of a user that was made for links', ['default', 'sync'], [], {}, undefined],
])('if we were given the default user’s password, a sentinel gets %s', (_, users, inFiles, facts, wanted) => {
  const chosen = chooseSentinelLogin({
    users: users.map((name) => ({ name, passwordHashes: [name], canWrite: name !== 'sync' })),
    passwords: [
      { password: 'default', hash: 'default', source: 'other' },
      ...inFiles.map((password) => ({ password, hash: password, source: 'file' as const })),
    ],
    currentLogin: {},
    peerUsers: [],
    ...facts,
  });
  expect(chosen?.user).toBe(wanted);
});
