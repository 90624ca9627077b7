import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { requireTopologyExists } from '../../../../src/core/model/failure';
import { render } from '../../../../src/core/model/text';
import { splitCommandLine } from '../../../../src/learn/console/command-line';
import { decodeUtf8 } from '../../../../src/learn/console/typed-command';
import {
  ALLOWED_READ_COMMANDS,
  ALLOWED_WRITE_COMMANDS,
  whyCommandNotAllowed,
  whySettingNotAllowed,
} from '../../../../src/learn/exercises/runner/allowed-commands';

/** These lines are only judged, never sent. */
function refusalOf(line: string, isCheck = false): string | undefined {
  const why = whyCommandNotAllowed(requireTopologyExists(splitCommandLine(line)).map(decodeUtf8), isCheck);
  return why && render(why);
}

const OWN = '<replica1.host> <replica1.port>';
const OTHER = '192.0.2.1 6379';

test.each([
  'sEt a "two words\\n"',
  'SET EVAL MODULE',
  'config set MaxMemory 1mb maxmemory-policy allkeys-lru',
  'CONFIG SET masterauth dir',
  'replicaof no one',
  `SLAVEOF ${OWN}`,
  'REPLICAOF <current-master.host> <current-master.port>',
  'FAILOVER',
  'FAILOVER ABORT',
  `FAILOVER TIMEOUT 500 to ${OWN} FORCE`,
  `MIGRATE ${OWN} "" 0 1000 AUTH <password> KEYS a b`,
  `CLUSTER MEET ${OWN}`,
  `SENTINEL MONITOR mymaster ${OWN} 2`,
  'SENTINEL SET mymaster quorum 2 auth-pass <password>',
  'SENTINEL SET mymaster auth-pass ""',
  'ACL LOG RESET',
])('%s may be an action, but not a check', (line) => {
  expect(refusalOf(line)).toBeUndefined();
  expect(refusalOf(line, true)).toMatch(/^A check may only read/);
});

test.each(['get a', 'INFO replication', 'CONFIG GET dir', 'ACL LOG 1', 'cluster info', 'SENTINEL MASTER m'])(
  '%s may be a check',
  (line) => expect(refusalOf(line, true)).toBeUndefined(),
);

test.each([
  '',
  'EVAL "return 1" 0',
  'eVaL "return 1" 0',
  '"\\x45VAL" "return 1" 0',
  '\\x45VAL "return 1" 0',
  'E"VAL" "return 1" 0',
  'EVAL_RO x 0',
  'EVALSHA x 0',
  'FCALL f 0',
  'FUNCTION LOAD x',
  'SCRIPT LOAD x',
  'MODULE LOAD x.so',
  'DEBUG SLEEP 1',
  'SHUTDOWN',
  'RESTORE a 0 x',
  'PUBLISH __sentinel__:hello x',
  'ACL SETUSER x on',
  'AUTH x',
  'SYNC',
  'REPLCONF ip-address x',
  'MONITOR',
  'SENTINEL CONFIG SET announce-ip x',
  'CONFIG',
  '"CONFIG SET" maxmemory 1',
  '"GET\\x00" a',
  '<password> a',
])('“%s” is never sent', (line) => {
  for (const isCheck of [false, true]) expect(refusalOf(line, isCheck)).toMatch(/^An exercise may not send/);
});

test.each([
  'CONFIG SET dir x',
  'config set DIR x',
  'CONFIG SET "\\x64ir" x',
  'CONFIG SET maxmemory 1mb dbfilename x',
  'CONFIG SET requirepass x',
  'CONFIG SET replica-announce-ip x',
  'CONFIG SET <master> x',
  'SENTINEL SET mymaster notification-script x',
  'SENTINEL SET mymaster quorum 2 client-reconfig-script x',
  'SENTINEL SET quorum rename-command CONFIG x',
])('%s has a setting that is refused', (line) => expect(refusalOf(line)).toMatch(/^An exercise may not set/));

test('a mistyped setting gets a suggestion', () => {
  expect(refusalOf('CONFIG SET replica-priorty 0')).toMatch(/ Did you mean “replica-priority”\?$/);
});

test.each([
  `REPLICAOF ${OTHER}`,
  `slaveof ${OTHER}`,
  'REPLICAOF <master.host> 6379',
  'REPLICAOF 192.0.2.1 <master.port>',
  'REPLICAOF <master.host>.example <master.port>',
  'REPLICAOF <master> <master.port>',
  'REPLICAOF <elsewhere.host> <master.port>',
  'REPLICAOF <password.host> <master.port>',
  `REPLICAOF "${OWN}"`,
  `FAILOVER TO ${OTHER}`,
  `FAILOVER TIMEOUT 500 TO ${OTHER}`,
  `FAILOVER FORCE TIMEOUT 500 to ${OTHER}`,
  `FAILOVER TO ${OWN} TO ${OTHER}`,
  `MIGRATE ${OTHER} a 0 1000`,
  'MIGRATE NO ONE a 0 1000',
  `CLUSTER MEET ${OTHER}`,
  `CLUSTER MEET ${OWN} 22`,
  `SENTINEL MONITOR mymaster ${OTHER} 2`,
])('%s has an address that is refused', (line) => expect(refusalOf(line)).toMatch(/must be that of a node/));

test.each([
  'SENTINEL SET mymaster auth-pass "a\\nport 1"',
  'SENTINEL SET mymaster auth-user "a\\x0db"',
  `SENTINEL MONITOR "a\\nb" ${OWN} 2`,
  `SENTINEL MONITOR "a b" ${OWN} 2`,
])('%s could add to the file of a sentinel', (line) =>
  expect(refusalOf(line)).toMatch(/may not contain spaces/),
);

test('no setting that names a file, a program or an address is allowed', () => {
  const refused =
    'dir dbfilename appendfilename logfile include loadmodule bind replicaof enable-debug-command';
  expect(refused.split(' ').filter((name) => !whySettingNotAllowed(name))).toEqual([]);
  expect(whySettingNotAllowed('Repl-Backlog-Size')).toBeUndefined();
});

test('a mistyped command gets a suggestion', () =>
  expect(refusalOf('SETT a 1')).toContain('Did you mean “SET”?'));

test('the manual lists exactly the commands that are allowed', () => {
  const manual = readFileSync('docs/exercises.md', 'utf8');
  const listed = (heading: string) =>
    [...(manual.split(heading)[1]?.split('\n')[0] ?? '').matchAll(/`(.*?)`/g)].flatMap(([, list = '']) => {
      const [name, subcommands = '', more] = list.split(' ');
      return more ? list.split(' ') : subcommands.split('|').map((one) => `${name} ${one}`);
    });
  expect(listed('Commands that read')).toEqual(ALLOWED_READ_COMMANDS);
  expect(listed('Other commands')).toEqual(ALLOWED_WRITE_COMMANDS);
});
