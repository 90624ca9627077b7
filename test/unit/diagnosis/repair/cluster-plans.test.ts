import { describe, expect, it } from 'vitest';
import type { SlotRange } from '../../../../src/core/model/slot-ranges';
import type { ClusterPeer, NodeSnapshot, OpenSlot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { planRepair } from '../../../../src/diagnosis/repair-plans/plan-repair';
import type { RepairPlanResult } from '../../../../src/diagnosis/repair-plans/repair-plan';
import { formatStepCommands } from '../../../../src/diagnosis/repair-plans/repair-step';
import type { SlotKeyCountsByNode } from '../../../../src/diagnosis/repair-plans/slot-ownership-steps';
import { master, observed, replica, topology, view } from '../../../fixtures/offline/observed';

type Owners = Record<string, SlotRange[]>;
const NONE: SlotKeyCountsByNode = new Map();
/** Cluster ids of the nodes by number. */
const ID = ['A', 'B', 'C'] as const;
const WHOLE: Owners = { A: [[0, 5460]], B: [[5461, 10922]], C: [[10923, 16383]] };

interface Says {
  readonly owners?: Owners;
  readonly open?: readonly OpenSlot[];
  readonly peers?: (p: ClusterPeer) => ClusterPeer;
}

/** A master with that number, and what it says. */
function says(number: 0 | 1 | 2, { owners = WHOLE, open = [], peers = (p) => p }: Says = {}): NodeSnapshot {
  const own = view(ID[number], owners);
  if (!own) throw new Error('a view');
  return observed(number, master(100, [], { ...own, open, peers: own.peers.map(peers) }), {
    intendedRole: 'master',
    shard: number,
  });
}

const cluster = (...nodes: NodeSnapshot[]) => topology('cluster', nodes);
const keys = (held: Record<string, Record<number, number>>): SlotKeyCountsByNode =>
  new Map(
    Object.entries(held).map(([n, slots]) => [
      `t/${n}`,
      new Map(Object.entries(slots).map(([s, count]) => [Number(s), count])),
    ]),
  );
const lines = (planned: RepairPlanResult): string[] =>
  planned.kind === 'repair'
    ? planned.steps.map((s) => `${s.node.name}: ${formatStepCommands(s).join('; ')}`)
    : [planned.kind === 'cannot' ? `cannot: ${render(planned.why)}` : 'choose'];

describe('covering slots', () => {
  const without7 = {
    A: [
      [0, 6],
      [8, 5460],
    ] as SlotRange[],
    B: WHOLE.B ?? [],
    C: WHOLE.C ?? [],
  };
  const all = [0, 1, 2].map((n) => says(n as 0 | 1 | 2, { owners: without7 }));
  const cover = (nodes: NodeSnapshot[], counts = NONE) =>
    lines(planRepair({ kind: 'coverSlots', slots: [[7, 7]] }, cluster(...nodes), counts));

  it('gives an empty slot to the master with the fewest slots', () => {
    expect(cover(all)).toEqual(['n0: MULTI; CLUSTER ADDSLOTSRANGE 7 7; CLUSTER BUMPEPOCH; EXEC']);
  });

  it('gives a slot to the master that holds its keys', () => {
    expect(cover(all, keys({ n2: { 7: 1 } }))).toEqual([
      'n2: MULTI; CLUSTER ADDSLOTSRANGE 7 7; CLUSTER BUMPEPOCH; EXEC',
    ]);
  });

  it('gives a slot with keys on several masters to the one with most, and migrates the other keys there', () => {
    expect(cover(all, keys({ n1: { 7: 1 }, n2: { 7: 3 } }))).toEqual([
      'n2: MULTI; CLUSTER ADDSLOTSRANGE 7 7; CLUSTER BUMPEPOCH; EXEC',
      'n1: CLUSTER SETSLOT 7 IMPORTING n2; MIGRATE 10.0.0.4 6381 "" 0 … KEYS …; CLUSTER SETSLOT 7 STABLE',
    ]);
  });

  it('never gives away what a silent node may own', () => {
    const nodes = [says(0), says(1), observed(2, { kind: 'notRunning', since: 1 })];
    expect(
      lines(planRepair({ kind: 'coverSlots', slots: [[10923, 16383]] }, cluster(...nodes), NONE)),
    ).toEqual([
      'cannot: n0 reports that some of these slots belong to 10.0.0.2:1, which is not responding and may hold their keys',
    ]);
  });

  it('does nothing among masters that do not know each other', () => {
    const stranger = says(1, { owners: { B: [[5461, 10922]] } });
    expect(cover([says(0, { owners: without7 }), stranger])).toEqual([
      'cannot: n1 does not know node n0: connect them with CLUSTER MEET first',
    ]);
  });

  it('does nothing where all are served', () => {
    expect(cover([says(0), says(1), says(2)])).toEqual(['cannot: All slots are served.']);
  });
});

describe('two owners', () => {
  it('the owner with fewer keys gives the slot up before the other claims it, so that its keys are not deleted', () => {
    const nodes = [
      says(0),
      says(1, {
        owners: {
          ...WHOLE,
          A: [[0, 99]],
          B: [
            [100, 100],
            [5461, 10922],
          ],
        },
      }),
      says(2),
    ];
    const planned = planRepair(
      { kind: 'agreeOnSlots', slots: [[100, 100]] },
      cluster(...nodes),
      keys({ n0: { 100: 2 }, n1: { 100: 1 } }),
    );
    expect(lines(planned)).toEqual([
      'n1: CLUSTER DELSLOTSRANGE 100 100',
      'n0: CLUSTER BUMPEPOCH',
      'n1: CLUSTER SETSLOT 100 IMPORTING n0; MIGRATE 10.0.0.2 6379 "" 0 … KEYS …; CLUSTER SETSLOT 100 STABLE',
    ]);
  });
});

describe('open slots', () => {
  const open = (kind: OpenSlot['kind'], peerId: string): OpenSlot[] => [{ slot: 5, kind, peerId }];
  const close = (nodes: NodeSnapshot[], counts = NONE) =>
    lines(planRepair({ kind: 'closeSlots', slots: [5] }, cluster(...nodes), counts));

  it('leave the choice to the user if the migration is plainly half-way', () => {
    const nodes = [
      says(0, { open: open('migrating', 'B') }),
      says(1, { open: open('importing', 'A') }),
      says(2),
    ];
    expect(close(nodes)).toEqual(['choose']);
  });

  it('leave the choice where the target has keys but is not importing, as after an interrupted undo', () => {
    const nodes = [says(0, { open: open('migrating', 'B') }), says(1), says(2)];
    expect(close(nodes, keys({ n1: { 5: 1 } }))).toEqual(['choose']);
  });

  it('are closed on a node that imports them before its source gives them up', () => {
    const owners: Owners = { ...WHOLE, A: [[6, 5460]], C: [[5, 5], ...(WHOLE.C ?? [])] };
    const nodes = [says(0), says(1, { open: open('importing', 'A') }), says(2, { owners })];
    expect(close(nodes, keys({ n2: { 5: 9 } })).slice(0, 2)).toEqual([
      'n1: CLUSTER SETSLOT 5 STABLE',
      'n0: CLUSTER DELSLOTSRANGE 5 5',
    ]);
  });

  it.each([
    ['a third holds keys', [open('migrating', 'B'), open('importing', 'A'), []], { n2: { 5: 1 } }],
    [
      'two import',
      [open('migrating', 'B'), open('importing', 'A'), open('importing', 'A')],
      { n1: { 5: 1 } },
    ],
    ['only one imports', [[], open('importing', 'A'), []], {}],
    ['only the owner migrates', [open('migrating', 'B'), [], []], {}],
    ['one migrates what it does not own', [[], open('migrating', 'C'), []], { n1: { 5: 1 } }],
  ] as const)(
    'are otherwise closed everywhere, and their keys go back to the owner: %s',
    (_, opened, held) => {
      const said = close(
        opened.map((o, n) => says(n as 0 | 1 | 2, { open: o })),
        keys(held),
      );
      // Clients may still create keys on a node that is importing.
      const holders = ['n1', 'n2'].filter(
        (name, i) => name in held || opened[i + 1]?.[0]?.kind === 'importing',
      );
      expect(said.filter((l) => l.includes('MIGRATE')).map((l) => l.slice(0, 2))).toEqual(holders);
      for (const [n, o] of opened.entries())
        if (o.length > 0) expect(said).toContain(`n${n}: CLUSTER SETSLOT 5 STABLE`);
      expect(said.join()).not.toContain('SLOTSRANGE');
    },
  );
});

describe('the rest', () => {
  it('forgets only nodes that do not respond', () => {
    const two = cluster(says(0), says(1));
    const forget = (id: string) => lines(planRepair({ kind: 'forgetNodes', clusterIds: [id] }, two, NONE));
    expect(forget('C')).toEqual(['n0: CLUSTER FORGET C', 'n1: CLUSTER FORGET C']);
    expect(forget('B')).toEqual(['cannot: n1 is responding, so it is not gone']);
    expect(forget('Z')).toEqual(['cannot: The cluster has already forgotten these nodes.']);
  });

  it('does not forget a master that somebody still follows', () => {
    const own = view('R', WHOLE, { R: 'C' });
    const snapshot = cluster(says(0), says(1), observed(3, replica(2, 'down', own)));
    expect(lines(planRepair({ kind: 'forgetNodes', clusterIds: ['C'] }, snapshot, NONE))).toEqual([
      'cannot: n3 is still a replica of a missing node',
    ]);
  });

  it('bumps all but one of equal epochs; if they are the highest, another master is bumped first', () => {
    const epoch = (a: number, b: number, c: number) => (p: ClusterPeer) => ({
      ...p,
      configEpoch: { A: a, B: b, C: c }[p.id] ?? 0,
    });
    const bumped = (peers: (p: ClusterPeer) => ClusterPeer) =>
      lines(
        planRepair(
          { kind: 'separateEpochs', nodes: [] },
          cluster(says(0, { peers }), says(1, { peers }), says(2, { peers })),
          NONE,
        ),
      );
    expect(bumped(epoch(1, 1, 9))).toEqual(['n1: CLUSTER BUMPEPOCH']);
    expect(bumped(epoch(9, 9, 1))).toEqual(['n2: CLUSTER BUMPEPOCH', 'n1: CLUSTER BUMPEPOCH']);
    expect(bumped(epoch(1, 2, 3))).toEqual(['cannot: Every master already has a unique epoch.']);
  });

  it('introduces a node at its present address', () => {
    const at = (ips: Record<string, string>) => (p: ClusterPeer) => ({ ...p, ip: ips[p.id] ?? p.ip });
    const right = { A: '10.0.0.2', B: '10.0.0.3', C: '10.0.0.4' };
    const old = { ...right, C: '10.0.0.9' };
    const nodes = [says(0, { peers: at(old) }), says(1, { peers: at(old) }), says(2, { peers: at(right) })];
    expect(lines(planRepair({ kind: 'reintroduceNodes', nodes: ['t/n2'] }, cluster(...nodes), NONE))).toEqual(
      ['n0: CLUSTER MEET 10.0.0.4 6381 2'],
    );
  });
});
