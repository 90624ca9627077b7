import { describe, expect, test } from 'vitest';
import {
  formatUsersFile,
  parseUsersFile,
  sentinelPasswordLines,
} from '../../../../../src/core/model/config/acl';
import type { ServerVersion } from '../../../../../src/core/model/images/server-version';
import { adminLogin, loginForUser, randomPassword } from '../../../../../src/core/model/secrets';
import { defaultSpec, nodeCount, type Spec, type TopologyShape } from '../../../../../src/core/model/spec';
import { specProblems } from '../../../../../src/core/model/validate-spec';
import { fillInLogin } from '../../../../../src/diagnosis/repair/send-commands';
import { PASSWORD_PLACEHOLDER } from '../../../../../src/diagnosis/repair-plans/repair-step';
import { generateUserPasswords } from '../../../../../src/topologies/create/new-secrets';
import { planTopology } from '../../../../../src/topologies/create/plan-topology';
import { networkExposureWarnings } from '../../../../../src/topologies/create/spec-summary';
import {
  dataNodeAuthLines,
  sentinelAuthLines,
} from '../../../../../src/topologies/server-config/server-config';
import { migrateAuthArgs } from '../../../../../src/topologies/slots/migrate-keys';

const users = { admin: 'AdminWord', app: 'AppWord', replication: 'ReplWord', sentinel: 'SentWord' };
const version = (product: ServerVersion['product'], major: number, minor: number): ServerVersion => ({
  product,
  major,
  minor,
  full: `${major}.${minor}.0`,
});
const redis8 = version('redis', 8, 0);
const spec = (shape: TopologyShape, changes: Partial<Spec> = {}) =>
  ({ ...defaultSpec(shape, 'orders', 'redis:8.0'), auth: 'users', ...changes }) as Spec;
const lineOf = (lines: readonly string[], user: string) =>
  lines.find((line) => line.startsWith(`user ${user} `)) ?? '';

describe('the lines that make users', () => {
  test.each<TopologyShape>(['replication', 'sentinel', 'cluster'])(
    '%s: the default user is off and has no password',
    (shape) => {
      for (const lines of [
        dataNodeAuthLines(spec(shape), { userPasswords: users }, redis8),
        sentinelAuthLines(spec(shape), { userPasswords: users }, redis8),
      ])
        expect(lineOf(lines, 'default')).toMatch(/^user default off resetpass (?!.*(\bon\b|nopass|[>#]))/);
    },
  );

  test('each user has its own password, and replicas log in to their master as the user replication', () => {
    const lines = dataNodeAuthLines(spec('sentinel'), { userPasswords: users }, redis8);
    for (const [user, word] of Object.entries(users)) expect(lineOf(lines, user)).toContain(` on >${word} `);
    expect(lines).toEqual(expect.arrayContaining(['masteruser replication', 'masterauth ReplWord']));
    expect(lines.join(' ')).not.toContain('requirepass');
  });

  test('sentinels have no replication user, and log in to each other as the user sentinel', () => {
    const lines = sentinelAuthLines(spec('sentinel'), { userPasswords: users }, redis8);
    expect(lineOf(lines, 'replication')).toBe('');
    expect(lines).toEqual(
      expect.arrayContaining(['sentinel sentinel-user sentinel', 'sentinel sentinel-pass SentWord']),
    );
  });

  test('a cluster gets no sentinel user', () =>
    expect(lineOf(dataNodeAuthLines(spec('cluster'), { userPasswords: users }, redis8), 'sentinel')).toBe(
      '',
    ));

  test.each([
    [version('redis', 7, 0), false, false],
    [redis8, true, false],
    [version('redis', 8, 4), true, true],
    [version('valkey', 8, 1), true, false],
    [version('valkey', 9, 1), true, true],
  ])('%o: rules name only what the server knows', (server, setinfo, syncslots) => {
    const lines = dataNodeAuthLines(spec('cluster'), { userPasswords: users }, server);
    expect(lineOf(lines, 'app').includes('+client|setinfo')).toBe(setinfo);
    expect(lineOf(lines, 'replication').includes('+cluster|syncslots')).toBe(syncslots);
    expect(
      lineOf(dataNodeAuthLines(spec('replication'), { userPasswords: users }, server), 'replication'),
    ).not.toContain('@write');
  });

  test('the app user gets full, read-write or read-only rights, and read-write by default', () => {
    const app = (appRights?: Spec['appRights']) =>
      lineOf(
        dataNodeAuthLines(spec('replication', appRights && { appRights }), { userPasswords: users }, redis8),
        'app',
      );
    expect(app('full')).toBe('user app on >AppWord ~* &* +@all');
    expect(app('readOnly')).toContain(' %R~* &* -@all +@read ');
    expect(app()).toBe(app('readWrite'));
    expect(app()).toContain(' -@admin -@dangerous ');
  });
});

test('every node, sentinels too, gets the users file, and none does if there is only a password', () => {
  const plan = (secrets: object, changes: Partial<Spec>) =>
    planTopology({
      id: 'abcdef0123456789',
      spec: spec('sentinel', changes),
      secrets,
      serverVersion: redis8,
      addresses: Array.from({ length: nodeCount(spec('sentinel')) }, (_, i) => `10.0.0.${i + 2}`),
      randomId: () => '0'.repeat(40),
    }).nodes.map((n) => n.files.find((f) => f.name === '.topology-users')?.content);
  expect(new Set(plan({ userPasswords: users }, {}))).toEqual(new Set([formatUsersFile(users)]));
  expect(new Set(plan({ password: 'x' }, { auth: 'password' }))).toEqual(new Set([undefined]));
});

test('the users file is read back as written, and rejected if a user or password is missing', () => {
  expect(parseUsersFile(formatUsersFile(users))).toEqual(users);
  expect(parseUsersFile(formatUsersFile(users).replace(/^sentinel .*\n/m, ''))).toBeUndefined();
  expect(parseUsersFile(formatUsersFile(users).replace('AppWord', ''))).toBeUndefined();
});

test('the admin login and the AUTH arguments of MIGRATE depend on whether there are users or only a password', () => {
  expect(adminLogin({ userPasswords: users }, 'sentinel')).toEqual({ user: 'admin', password: 'AdminWord' });
  expect(adminLogin({ password: 'x' }, 'master')).toEqual({ password: 'x' });
  expect(adminLogin({ password: 'x' }, 'sentinel')).toEqual({
    user: 'admin',
    password: 'x',
    isOptional: true,
  });
  expect(loginForUser({}, 'app')).toBeUndefined();
  expect(migrateAuthArgs({ user: 'admin', password: 'x' })).toEqual(['AUTH2', 'admin', 'x']);
  expect(migrateAuthArgs({ password: 'x' })).toEqual(['AUTH', 'x']);
});

test('passwords of new users are long, and differ', () => {
  const made = Object.values(generateUserPasswords());
  expect(new Set(made).size).toBe(4);
  for (const word of made) expect(word).toMatch(/^[A-Za-z0-9]{32}$/);
  expect(randomPassword(() => 0)).toBe('A'.repeat(32));
});

describe('a repair puts in who logs in', () => {
  const logins = {
    replication: { user: 'replication', password: 'ReplWord' },
    sentinel: { password: 'plain' },
  };
  test('with the user before the password where there are users', () => {
    expect(fillInLogin(['CONFIG', 'SET', 'masterauth', PASSWORD_PLACEHOLDER], logins)).toEqual([
      'CONFIG',
      'SET',
      'masteruser',
      'replication',
      'masterauth',
      'ReplWord',
    ]);
    expect(fillInLogin(['SENTINEL', 'SET', 'orders', 'auth-pass', PASSWORD_PLACEHOLDER], logins)).toEqual([
      'SENTINEL',
      'SET',
      'orders',
      'auth-pass',
      'plain',
    ]);
  });
  test('and leaves other commands alone', () => {
    expect(fillInLogin(['PING'], logins)).toEqual(['PING']);
    const nobody = { replication: undefined, sentinel: undefined };
    expect(fillInLogin(['CONFIG', 'SET', 'masterauth', PASSWORD_PLACEHOLDER], nobody)).toBeUndefined();
  });
});

test('rights without users are refused', () => {
  const found = specProblems(spec('cluster', { auth: 'password', appRights: 'full' }), []);
  expect(found.map((p) => p.field)).toContain('appRights');
  expect(
    specProblems(spec('cluster', { appRights: 'full' }), []).filter((p) => p.severity === 'error'),
  ).toEqual([]);
});

test('sentinels that are too old for users get none, and a warning if they are published', () => {
  const on = (image: string): Spec => spec('sentinel', { auth: 'password', image });
  expect(sentinelPasswordLines('x', version('redis', 6, 0))).toEqual([]);
  expect(networkExposureWarnings(on('redis:6.0'), '0.0.0.0')).toHaveLength(1);
  expect(networkExposureWarnings(on('redis:6.2'), '0.0.0.0')).toEqual([]);
});
