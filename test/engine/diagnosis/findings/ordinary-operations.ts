import { onTestFinished } from 'vitest';
import { claimedSlotsOf } from '../../../../src/core/model/cluster-facts';
import { requireTopologyExists } from '../../../../src/core/model/failure';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import { observedRole } from '../../../../src/core/model/topology';
import { proposeApply } from '../../../../src/topologies/apply/apply';
import { applyRequestForFields } from '../../../../src/topologies/apply/requested-changes';
import { backUpTopology, restoreTopology } from '../../../../src/topologies/backup/backup';
import { tryDeleteBackup } from '../../../../src/topologies/backup/create-backup';
import { failOver } from '../../../../src/topologies/failover/failover';
import { runNodeAction } from '../../../../src/topologies/node-actions/node-actions';
import {
  type NodeAdditionInput,
  proposeNodeAddition,
  proposeNodeRemovals,
} from '../../../../src/topologies/scaling/scaling';
import { proposeReshard } from '../../../../src/topologies/slots/migration';
import type { TopologyFields } from '../../../../src/topologies/topology-file/topology-fields';
import type { AppFixture } from '../../../fixtures/app-fixture';
import { succeed } from '../../../fixtures/command-line';
import { node, work } from '../../../fixtures/fixture';

/** What users do to a healthy topology. Nodes and backups are given by name. */
export interface Operator {
  add(wanted: NodeAdditionInput): Promise<unknown>;
  remove(node: string, way: 'leave' | 'together'): Promise<unknown>;
  failOver(replica: string): Promise<unknown>;
  act(action: 'stop' | 'start' | 'restart', nodes: readonly string[]): Promise<unknown>;
  move(slots: number, to: string): Promise<unknown>;
  rebalance(): Promise<unknown>;
  apply(fields: TopologyFields): Promise<unknown>;
  backUp(backup: string): Promise<unknown>;
  restore(backup: string): Promise<unknown>;
}

const backupOf = async ({ monitor }: AppFixture, name: string) => {
  await monitor.relistTopologies();
  return requireTopologyExists(monitor.store.backups.find((backup) => backup.name === name));
};

export function thisWindow(lab: AppFixture, id: string): Operator {
  const { app } = lab;
  const now = () => lab.monitor.queryNodesOrThrow(id);
  return {
    add: async (wanted) => (await proposeNodeAddition(app, await now(), wanted)).run(work()),
    remove: async (name, way) =>
      requireTopologyExists(proposeNodeRemovals(app, await now(), name, way)[0]).run(work()),
    failOver: async (name) => failOver(app, await now(), `${id}/${name}`, work()),
    async act(action, names) {
      const topology = await now();
      const chosen = names.map((name) => ({ node: node(topology, (one) => one.name === name), topology }));
      return runNodeAction(app, action, chosen, work());
    },
    move: async (slots, to) => proposeReshard(app, await now(), { how: 'move', slots, to }).run(work()),
    rebalance: async () => proposeReshard(app, await now(), { how: 'rebalance' }).run(work()),
    apply: async (fields) =>
      (await proposeApply(app, await now(), applyRequestForFields(fields), work())).run(work()),
    backUp: async (name) => backUpTopology(app, await now(), name, work()),
    restore: async (name) => restoreTopology(app, await backupOf(lab, name), await now(), work()),
  };
}

export const commandLine = (_: AppFixture, id: string): Operator => ({
  add: ({ kind, of }) => succeed('add', id, kind, ...(of ? ['--of', of] : [])),
  remove: (name, way) => succeed('remove-node', id, name, '--strategy', way, '--yes'),
  failOver: (name) => succeed('failover', id, name),
  act: (action, names) => succeed(action, id, ...names),
  move: (slots, to) => succeed('reshard', id, '--slots', String(slots), '--to', to),
  rebalance: () => succeed('rebalance', id),
  apply: (fields) =>
    succeed('apply', id, ...Object.entries(fields).flatMap(([key, value]) => ['--set', `${key}=${value}`])),
  backUp: (name) => succeed('backup', id, name),
  restore: (name) => succeed('restore', id, name, '--yes'),
});

/** How the views name an operation, and a run of it; `round` counts from 0. */
type Ordinary = readonly [doing: string, run: (round: number) => Promise<unknown>];

/** The operations for a topology's shape. Each can be run up to twice, if those before it were run as often. */
export function ordinaryOperations(lab: AppFixture, id: string, by: Operator): Ordinary[] {
  const { shape, name, nodes: original } = lab.get(id);
  const named = async (fits: (one: NodeSnapshot) => boolean): Promise<string> =>
    node(await lab.monitor.queryNodesOrThrow(id, { relist: true }), fits).name;
  const any = (role: string) => named((one) => observedRole(one) === role);
  const added = (role: string) =>
    named((one) => observedRole(one) === role && !original.some((old) => old.id === one.id));
  const all = original.map((one) => one.name);
  const ofSentinels: Ordinary[] = [
    ['Adding', () => by.add({ kind: 'sentinels' })],
    ['Removing', async () => by.remove(await added('sentinel'), 'leave')],
  ];
  const ofClusters: Ordinary[] = [
    ['Adding', () => by.add({ kind: 'shard' })],
    [
      'Moving',
      async () =>
        by.move(
          200,
          await named((one) => observedRole(one) === 'master' && claimedSlotsOf(one).length === 0),
        ),
    ],
    [
      'Moving',
      async (round) => {
        if (round > 0) await by.move(1000, await any('master'));
        await by.rebalance();
      },
    ],
    ['Removing', async () => by.remove(await added('master'), 'together')],
  ];
  const size = shape === 'cluster' ? 'masters' : 'replicas';
  const usual = shape === 'cluster' ? 3 : 2;
  return [
    ['Adding', async () => by.add({ kind: 'replica', of: await any('master') })],
    ['Removing', async () => by.remove(await added('replica'), 'leave')],
    ...(shape === 'sentinel' ? ofSentinels : shape === 'cluster' ? ofClusters : []),
    ['Failover', async () => by.failOver(await any('replica'))],
    ['Restarting', async () => by.act('restart', [await any('replica'), await any('master')])],
    [
      'Backing up',
      async (round) => {
        await by.backUp(`${name}-${round}`);
        const backup = await backupOf(lab, `${name}-${round}`);
        onTestFinished(async () => tryDeleteBackup(lab.monitor, await lab.engine(), backup));
      },
    ],
    ['Restoring', (round) => by.restore(`${name}-${round}`)],
    [
      'Starting',
      async () => {
        await by.act('stop', all);
        await by.act('start', all);
      },
    ],
    ['Changing', (round) => by.apply({ [size]: round === 0 ? usual + 1 : usual })],
  ];
}
