// ACL LIST as Valkey 9.2 gives it (tests/unit/acl-role.tcl). No package has that version yet.
import { expect, test } from 'vitest';
import { aclCommandsToMatch, parseAclList } from '../../../../src/core/model/config/server-settings';
import { render } from '../../../../src/core/model/text';
import {
  describeClientsLosingAccess,
  type FailoverNodeSettings,
} from '../../../../src/topologies/failover/readiness';

const DEFAULT = 'user default on nopass ~* &* +@all';
const READER = 'user reader on #ab role=reader -@all';

const server = (...lines: string[]): FailoverNodeSettings => ({
  name: 'b',
  config: undefined,
  users: parseAclList([DEFAULT, ...lines]),
  info: new Map([['valkey_version', '9.2.0']]),
  masterauthHash: undefined,
});

test('a role is created before its users and deleted after them, apart from a user of the same name', () => {
  const wanted = server(READER, 'role reader ~* -@all +@read');
  const present = server('role old ~* +@all', 'user former on role=old');
  expect(
    aclCommandsToMatch(wanted, present).map(([name, command]) => `${name}: ${command.join(' ')}`),
  ).toEqual([
    'role reader: ACL SETROLE reader clearselectors resetkeys resetchannels alldbs -@all ~* -@all +@read',
    'user reader: ACL SETUSER reader reset on #ab role=reader -@all',
    'user former: ACL DELUSER former',
    'role old: ACL DELROLE old',
  ]);
});

test.each([
  ['the same role', ['role reader ~* -@all +@read', READER], 0],
  ['a wider role', ['role reader ~* +@all', READER], 0],
  ['a narrower role', ['role reader ~a:* -@all +@read', READER], 1],
  ['the user without its role', ['role reader ~* -@all +@read', 'user reader on #ab -@all'], 1],
])(
  'a failover to a replica with %s warns of lost access only if the user has fewer rights there',
  (_, lines, count) => {
    const losses = describeClientsLosingAccess(
      server('role reader ~* -@all +@read', READER),
      server(...lines),
    );
    expect(losses.map((loss) => render(loss))).toEqual(
      Array(count).fill(
        'Clients that log in as reader may lose access, because that user has different permissions on b.',
      ),
    );
  },
);
