import { expect, test } from 'vitest';
import { idleMarkersIn } from '../../../../src/core/docker/records/idle-markers';
import { errorMessage } from '../../../../src/core/model/failure';
import { NEVER_ABORTED } from '../../../../src/core/model/operation-context';
import { LABEL } from '../../../../src/core/stored/labels';
import type { NodeHandle } from '../../../../src/topologies/nodes/node-handle';
import { isDueForRemoval } from '../../../../src/topologies/runs/run-cleanup';
import {
  assertAllNodesRunning,
  assertNodeUnused,
  configStateWithoutSecrets,
} from '../../../../src/topologies/temporary/reset-topology';
import { changed, replication, stopped } from '../../../fixtures/offline/broken';

const offerVolume = (name: string, label: string) => ({
  name,
  labels: { [LABEL.topology]: `id-${name}`, [LABEL.name]: name, [LABEL.reusable]: label },
});

test('offers are read as version 1.3 wrote them, the newest first, without incomplete ones', () => {
  const volumes = [
    offerVolume('old', '100 sha256:1 r s'),
    offerVolume('cut', '300 sha256:1'),
    offerVolume('new', '200 sha256:1 r s'),
  ];
  expect(idleMarkersIn(volumes).map(({ topology, expiresAt: until }) => [topology, until])).toEqual([
    ['id-new', 200],
    ['id-old', 100],
  ]);
});

test('a run removes what is abandoned or has waited too long, and nothing that is in use', () => {
  const [offer] = idleMarkersIn([offerVolume('a', '100 image request setup')]);
  if (!offer) throw new Error('no offer');
  expect(isDueForRemoval({ state: 'reusable', idleMarker: offer }, 99)).toBe(false);
  expect(isDueForRemoval({ state: 'reusable', idleMarker: offer }, 100)).toBe(true);
  expect(isDueForRemoval({ state: 'abandoned' }, 0)).toBe(true);
  expect(isDueForRemoval({ state: 'inUse' }, Number.MAX_SAFE_INTEGER)).toBe(false);
});

/** First key and ACL categories, as in the reply to COMMAND INFO. */
const COMMANDS: Readonly<Record<string, readonly [number, string[]]>> = {
  incr: [1, ['@write', '@string', '@fast']],
  get: [1, ['@read', '@string', '@fast']],
  flushall: [0, ['@keyspace', '@write', '@slow', '@dangerous']],
  xread: [0, ['@read', '@stream', '@slow', '@blocking']],
  'script|load': [0, ['@slow', '@scripting']],
  pfcount: [1, ['@read', '@hyperloglog', '@slow']],
  'memory|usage': [2, ['@read', '@slow']],
  dbsize: [0, ['@keyspace', '@read', '@fast']],
};

/** Why a server that has counted these commands is not reused; undefined if it is. */
function refusal(role: 'master' | 'replica', ...commands: string[]): Promise<string | undefined> {
  const stats = commands
    .map((name) => `cmdstat_${name}:calls=1,rejected_calls=0,failed_calls=0`)
    .join('\r\n');
  const entry = (name: string) => {
    const [firstKey, categories] = COMMANDS[name] ?? [0, ['@slow']];
    return [name, -1, [], firstKey, firstKey, 1, categories];
  };
  const connection = {
    run: async ([command]: string[]) => (command === 'INFO' ? stats : ''),
    runAllOrThrow: async (batch: string[][]) => batch.map((words) => words.slice(2).map(entry)),
  };
  return assertNodeUnused({ name: 'n', role, connection } as unknown as NodeHandle, NEVER_ABORTED).then(
    () => undefined,
    errorMessage,
  );
}

test('a server that was only watched is reused', async () => {
  expect(
    await refusal(
      'master',
      'latency|reset',
      'info',
      'ping',
      'config|get',
      'dbsize',
      'publish',
      'pfcount',
      'memory|usage',
    ),
  ).toBeUndefined();
});

test.for([
  ['incr', 'a program has sent INCR'],
  ['get', 'a program has sent GET'],
  ['flushall', 'a program has sent FLUSHALL'],
  ['xread', 'a program has sent XREAD'],
  ['script|load', 'a program has sent SCRIPT LOAD'],
  ['config|set', 'CONFIG SET was used'],
  ['debug', 'DEBUG was used'],
] as const)('a master that has counted %s since the last run is not reused', async ([command, why]) => {
  expect(await refusal('master', 'latency|reset', command)).toContain(why);
});

test('a replica may count the flush that it got from its master', async () => {
  expect(await refusal('replica', 'latency|reset', 'flushall')).toBeUndefined();
});

test('a server whose statistics were reset is not reused, since they no longer tell what happened', async () => {
  expect(await refusal('master', 'info')).toContain('its statistics were reset');
});

test('the reason for a stopped node names only that node', () => {
  const topology = changed(replication(), { n1: stopped });
  const names = topology.nodes.map(({ container }) => container?.name);
  expect(() => assertAllNodesRunning(replication())).not.toThrow();
  expect(() => assertAllNodesRunning(topology)).toThrow(
    expect.objectContaining({
      message: expect.stringContaining('Not all of its nodes are running'),
      why: expect.stringMatching(new RegExp(`^${names[1]}: [^;]*$`)),
    }),
  );
});

test('the setup whose digest is in a label does not depend on passwords', () => {
  const setup = (password: string, digit: string) =>
    configStateWithoutSecrets({
      settings: new Map([['requirepass', password]]),
      users: [`user app on #${digit.repeat(64)} ~*`],
      identity: [],
    });
  expect(setup('first', 'a')).toEqual(setup('second', 'b'));
});
