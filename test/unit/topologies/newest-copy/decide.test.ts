// What the model in every-state.test.ts leaves out: nodes that do not respond, open slots, files that a kill has cut short, and writable replicas.
import { expect, test } from 'vitest';
import { type DataCopy, UNKNOWN_DATA_COPY } from '../../../../src/core/model/copies/copy';
import { decideShardAction } from '../../../../src/topologies/newest-copy/decide';
import type { ShardAction } from '../../../../src/topologies/newest-copy/decision';
import {
  type DataComparisonResult,
  type ShardMember,
  shardFactRequestKey,
} from '../../../../src/topologies/newest-copy/shard';

const hints = {
  changedAt: undefined,
  isTimeOfWrite: false,
  lastMasterContactAt: undefined,
  isAppendOnly: false,
  hasReplicated: false,
};
const copy = (content: DataCopy['content'], kind: DataCopy['kind'] = 'whole'): DataCopy => ({
  ...UNKNOWN_DATA_COPY,
  kind,
  content,
  keyCount: content === 'data' || content === 'unknown' ? 10 : 0,
  recencyHints: hints,
});
const master = (more: Partial<ShardMember> = {}): ShardMember => ({
  id: 'm',
  state: 'running',
  dataCopy: copy('data'),
  masterId: undefined,
  afterStop: { keepsData: false, masterId: undefined },
  ...more,
});
const replica = (more: Partial<ShardMember> = {}) => master({ id: 'r', masterId: 'm', ...more });
const silent = { state: 'silent', dataCopy: UNKNOWN_DATA_COPY, masterId: undefined } as const;
const wiped = { state: 'stopped', dataCopy: copy('blank', 'stale') } as const;
const saves = { afterStop: { keepsData: true, masterId: undefined } };

/** No comparison finds anything in common. */
const outcome = (kind: ShardAction['kind'], node: string, ...members: ShardMember[]): string[] =>
  outcomeIf([], kind, node, ...members);

/** @param found the comparisons that succeed */
function outcomeIf(
  found: string[],
  kind: ShardAction['kind'],
  node: string,
  ...members: ShardMember[]
): string[] {
  const answers = new Map<string, DataComparisonResult>();
  const shard = {
    shape: 'sentinel',
    members,
    reportedMasterId: 'm',
    hasRunningVoters: true,
    savesRoles: true,
    comparisonResults: answers,
  } as const;
  for (;;) {
    const decision = decideShardAction(shard, {
      kind,
      node,
      nodes: [node],
      acceptsLoss: false,
    } as ShardAction);
    if (!('factRequest' in decision))
      return [...decision.losses, ...decision.steps].map((one) => `${one.kind} ${one.node}`);
    const key = shardFactRequestKey(decision.factRequest);
    answers.set(
      key,
      found.includes(`${key}: equalAsFarAsComparable`) ? 'equalAsFarAsComparable' : found.includes(key),
    );
  }
}

test('a node that runs but does not respond may have the only copy of the data', () => {
  expect(outcome('restart', 'm', master(silent), replica(wiped))).toEqual(['dropped m']);
  expect(outcome('restart', 'm', master(silent), replica({ dataCopy: copy('blank') }))).toEqual([
    'dropped m',
  ]);
  expect(outcome('restart', 'm', master(silent), replica())).toEqual(['dropped m']);
  expect(outcome('restart', 'r', master(), replica(silent))).toEqual([]);
});

test('a node without keys has nothing to lose', () => {
  expect(outcome('restart', 'm', master({ dataCopy: copy('empty') }), replica(wiped))).toEqual([]);
  expect(outcome('restart', 'm', master(), replica(wiped))).toEqual(['dropped m']);
});

test('a replica that does not respond is not counted on, and not overwritten', () => {
  expect(outcome('stop', 'm', master(), replica(silent))).toEqual(['dropped m']);
  expect(outcome('start', 'm', master(wiped), replica(silent))).toEqual(['unasked r']);
});

test('a replica with all keys is held back if it does not know of open slots', () => {
  const blank = { dataCopy: copy('blank') };
  expect(outcome('stop', 'm', master({ ...saves, ...blank }), replica(blank))).toEqual(['trust r']);
  expect(
    outcome('stop', 'm', master({ ...saves, ...blank }), replica({ ...blank, cannotReplaceMaster: true })),
  ).toContain('hold r');
});

test('without logs, a replica that differs is held back at a stop, and backed up at its start', () => {
  expect(outcome('stop', 'm', master(saves), replica())).toEqual(['hold r']);
  expect(outcome('start', 'r', master(), replica({ state: 'stopped', dataCopy: copy('unknown') }))).toEqual([
    'backUp r',
  ]);
});

const stopped = (more: Partial<DataCopy> = {}): Partial<ShardMember> => ({
  state: 'stopped',
  dataCopy: { ...copy('unknown'), ...more },
});

test('a hint lets no copy go without a backup, but equal contents do', () => {
  const hinted = ['containsAllKeys m r', 'containsAofTail m r', 'containsAofTail r m'];
  expect(outcomeIf(hinted, 'start', 'r', master(), replica(stopped()))).toEqual(['backUp r']);
  expect(outcomeIf(['equal m r'], 'start', 'r', master(), replica(stopped()))).toEqual([]);
});

test('without a proof, a replica waits for the last master, unless their contents are equal', () => {
  const members = [master({ ...stopped(), exitedAsMasterAt: 1 }), replica(stopped())];
  expect(outcomeIf(['containsAllKeys r m', 'containsAofTail r m'], 'start', 'r', ...members)).toEqual([
    'hold r',
  ]);
  expect(outcomeIf(['equal m r'], 'start', 'r', ...members)).toEqual([]);
});

test('a replica that wakes up with unknown data waits for a master that was killed', () => {
  const killed = master({ ...stopped({ kind: 'cutShort' }), exitedAsMasterAt: 1, exitKind: 'crash' });
  expect(outcome('start', 'r', killed, replica(silent))).toEqual(['hold r']);
});

test.each([
  ['until the kill goes on, and the file is backed up', 9000, ['backUp m', 'promote r', 'follow m']],
  ['only earlier does not go on', 1000, ['backUp r']],
])('a replica with more commands than a killed master’s file that was linked %s', (_, linkedUntil, steps) => {
  const file = { ...hints, isAppendOnly: true };
  const killed = master({
    ...stopped({ kind: 'cutShort', recencyHints: file }),
    exitedAsMasterAt: 10_000,
    exitKind: 'crash',
  });
  const running = replica({
    dataCopy: { ...copy('data'), recencyHints: { ...file, lastMasterContactAt: linkedUntil } },
  });
  expect(outcomeIf(['containsAofTail r m'], 'start', 'm', killed, running)).toEqual(steps);
});

test('a killed master’s file with a later time goes on, unless a replica has more of its commands', () => {
  const file = { ...hints, isAppendOnly: true, isTimeOfWrite: true };
  const killed = master({
    ...stopped({ kind: 'cutShort', recencyHints: { ...file, changedAt: 20_000 } }),
    exitedAsMasterAt: 10_000,
    exitKind: 'crash',
  });
  const running = replica({
    dataCopy: { ...copy('data'), recencyHints: { ...file, changedAt: 9000, lastMasterContactAt: 9000 } },
  });
  const start = (...found: string[]) => outcomeIf(found, 'start', 'm', killed, running);
  expect(start('containsAofTail r m')).toEqual(['backUp m', 'promote r', 'follow m']);
  expect(start('containsAofTail m r')).toEqual(['backUp r']);
  expect(start('containsAofTail m r', 'containsAofTail r m')).toEqual(['backUp r']);
  expect(start()).toEqual(['backUp r']);
});

test('the offset of a writable replica does not prove that it has no writes of its own', () => {
  const position = [{ replicationId: 'x', offset: 7 }];
  const ahead = master({ dataCopy: { ...copy('data'), reaches: position } });
  const start = (isWritableReplica: boolean) =>
    outcome('start', 'r', ahead, replica(stopped({ endsAt: position, isWritableReplica })));
  expect([start(false), start(true)]).toEqual([[], ['backUp r']]);
});

test('a restart backs up a replica that differs before the stop, unless it is copying its master already', () => {
  expect(outcome('restart', 'm', master(saves), replica())).toEqual(['backUp r']);
  expect(outcome('restart', 'm', master(saves), replica({ isCatchingUp: true }))).toEqual([]);
});

test('an emptied replica is backed up before one with keys may be elected, although their master has no keys either', () => {
  const emptied = replica({ id: 'e', dataCopy: copy('empty') });
  expect(outcome('start', 'r', master(wiped), emptied, replica(stopped()))).toContain('backUp e');
});

test('contents that cannot be compared completely prove nothing, and refuse no start', () => {
  const position = (offset: number) => [{ replicationId: 'x', offset }];
  const behind = master({ dataCopy: { ...copy('data'), reaches: position(7), endsAt: position(7) } });
  const ahead = replica(stopped({ reaches: position(21), endsAt: position(21) }));
  expect(outcome('start', 'r', behind, ahead)).toEqual(['overwritten r']);
  expect(outcomeIf(['equal m r: equalAsFarAsComparable'], 'start', 'r', behind, ahead)).toEqual(['backUp r']);
});

test('a node with only an unknown module is backed up before its memory goes', () => {
  expect(outcome('stop', 'm', master({ dataCopy: copy('unknown') }))).toEqual(['backUp m']);
});

test.each([
  [4, ['backUp r']],
  [5, []],
])(
  'an outdated former master with ten keys is backed up only if its successor has under half (it has %i)',
  (keys, steps) => {
    const position = [{ replicationId: 'x', offset: 7 }];
    const successor = { ...copy('data'), keyCount: keys, reaches: position };
    const former = replica({ ...stopped({ endsAt: position }), exitedAsMasterAt: 1 });
    expect(outcome('start', 'r', master({ dataCopy: successor }), former)).toEqual(steps);
    const killed = replica({ ...stopped(), exitedAsMasterAt: 1, positionAtKill: position[0] });
    expect(outcome('start', 'r', master({ dataCopy: successor }), killed)).toEqual(steps);
    const inMemory = master({ dataCopy: { ...copy('data'), endsAt: position } });
    expect(outcome('stop', 'm', inMemory, replica({ dataCopy: successor })).includes('backUp m')).toBe(
      keys < 5,
    );
  },
);
