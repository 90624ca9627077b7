import { expect, test } from 'vitest';
import { parseServerAuthRules } from '../../../../../src/core/model/config/acl';
import {
  describeAuthRules,
  findLoginProblem,
  type LoginProblem,
  type ServerAuthRules,
} from '../../../../../src/core/model/observed/evidence/auth-rules';

const HASH = `#${'5e88489'.padEnd(64, '0')}`;

test.each<[string, readonly string[], ServerAuthRules]>([
  [
    'as installed',
    ['user default on nopass sanitize-payload ~* &* +@all'],
    { defaultUserAccess: 'open', users: ['default'] },
  ],
  [
    'requirepass',
    [`user default on ${HASH} ~* &* +@all`],
    { defaultUserAccess: 'password', users: ['default'] },
  ],
  [
    'users: who is off, or has no password, cannot log in',
    [
      'user default off resetchannels -@all',
      `user app on ${HASH} ~* +@read`,
      `user former off ${HASH} ~* +@all`,
      'user empty on ~* -@all',
      'user guest on nopass -@all +ping',
    ],
    { defaultUserAccess: 'closed', users: ['app', 'guest'] },
  ],
  [
    'a default user without a password',
    ['user default on ~* +@all'],
    { defaultUserAccess: 'closed', users: [] },
  ],
])('ACL LIST shows who can log in, with and without a user name: %s', (_, lines, access) => {
  expect(parseServerAuthRules(lines)).toEqual(access);
  expect(describeAuthRules(parseServerAuthRules(lines))).not.toContain('5e88489');
});

const open: ServerAuthRules = { defaultUserAccess: 'open', users: ['default'] };
const guarded: ServerAuthRules = { defaultUserAccess: 'password', users: undefined };
const byName: ServerAuthRules = { defaultUserAccess: 'closed', users: ['app'] };
const [nobody, nameless, app, other] = [undefined, { user: undefined }, { user: 'app' }, { user: 'other' }];

test.each<[ServerAuthRules, { user: string | undefined } | undefined, LoginProblem | undefined]>([
  [open, nobody, undefined],
  [guarded, nobody, 'noPassword'],
  [guarded, nameless, undefined],
  // A server that does not tell its users may have this one.
  [guarded, app, undefined],
  [byName, nobody, 'noPassword'],
  [byName, nameless, 'noName'],
  [byName, app, undefined],
  [byName, other, 'unknownName'],
])('a server with the rules %j and the login %j gives the problem %s', (access, login, fault) => {
  expect(findLoginProblem(access, login)).toBe(fault);
});
