import { afterChanges, Failure } from '../../../core/model/failure';
import { LockLost, NEVER } from '../../../core/model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { nameList, type Text, text } from '../../../core/model/text';
import { masterOf, membersOf, topologyStructure } from '../../../core/model/topology';
import type { Provisioner } from '../../../core/monitor/roles';
import { removeUnkeptSnapshots } from '../../backup/snapshots/data-files';
import { nodeHandles } from '../../nodes/node-handle';
import { releaseAfterFailure, releaseHolds } from '../../start-stop/release-holds';
import { handOver, type Rollout, settledTopology } from './hand-over';
import { CopyChecks, countRejected, lastRejected, ReplicaDiffers, ReplicaRejects } from './proven-copy';
import { predecessorOf, restartNode } from './restart-node';
import { nextStep } from './restart-plan';

export interface Restarted {
  /** Names of the nodes, in order. */
  readonly restarted: readonly string[];
  readonly failovers: number;
  readonly notes: readonly Text[];
}

/** A change was given up before any master had it, and the replicas are as they were. */
export class BackedOut extends Failure {}

/** Its topology is the one before the first restart. */
interface Run extends Rollout<Provisioner> {
  /** Ids of the nodes that lack the change. */
  readonly pending: Set<string>;
  /** Ids of the replicas whose data is yet to be compared with their master's. */
  readonly uncompared: Set<string>;
  /** Ids of the replicas that differed, and have copied their master anew. */
  readonly recopied: Set<string>;
  readonly copies: CopyChecks;
  readonly notes: Text[];
}

/**
 * Restarts nodes one at a time. No step follows until each restarted replica has proven to have its master's data.
 * @param nodeIds the nodes that lack the change
 * @throws BackedOut, Failure, Cancelled, and connection errors
 */
export async function restartAll(
  rollout: Rollout<Provisioner>,
  nodeIds: ReadonlySet<string>,
): Promise<Restarted> {
  const { monitor, topology: initial, operation } = rollout;
  const pending = new Set(nodeIds);
  // An interrupted run may have restarted any of the others.
  const uncompared = new Set(initial.nodes.map(({ id }) => id));
  const copies = new CopyChecks(monitor, operation);
  const run: Run = { ...rollout, pending, uncompared, recopied: new Set(), copies, notes: [] };
  const demoted = new Set<string>();
  const restarted: string[] = [];
  try {
    for (;;) {
      if (!(await vetReplicas(run, await settledTopology(monitor, initial, pending, operation.signal))))
        continue;
      // They were held back since their restart.
      for (const { what } of await releaseHolds(rollout, initial.id)) run.notes.push(what);
      const topology = await settledTopology(monitor, initial, pending, operation.signal);
      const step = nextStep(topology, pending);
      if (!step) return { restarted, failovers: demoted.size, notes: run.notes };
      const { id, name } = step.node;
      if (step.kind === 'failover') {
        if (demoted.has(id))
          throw new Failure(text('{0} became master again before it could restart', name), {
            remedies: ['retry', 'openDashboard'],
          });
        const vet = async (): Promise<void> => {
          if ((await countRejected(monitor, step.to)) > 0)
            throw new ReplicaRejects(rejecting(step.to, step.node));
        };
        run.notes.push(...(await handOver({ ...rollout, topology }, step, vet)));
        demoted.add(id);
      } else {
        operation.step(text('Restarting {0} ({1} of {2})', name, restarted.length + 1, nodeIds.size));
        const master = masterOf(step.node, topology);
        if (master) await copies.beforeRestart(master, step.node);
        run.notes.push(...(await restartNode(step.node, { ...run, topology })));
        pending.delete(id);
        restarted.push(name);
        operation.step(text('Waiting for {0} to rejoin', name));
      }
    }
  } catch (error) {
    if (error instanceof LockLost) throw error;
    try {
      throw error instanceof ReplicaDiffers
        ? await backOut(run, error)
        : afterChanges(
            error,
            restarted.length > 0 ? [text('Already restarted: {0}.', nameList(restarted))] : [],
          );
    } finally {
      await releaseAfterFailure(rollout, initial.id);
    }
  }
}

const rejecting = (replica: NodeSnapshot, master: NodeSnapshot): Text =>
  text(
    'With the change, the replica {0} rejects writes that it receives from its master {1}, so it was not promoted',
    replica.name,
    master.name,
  );

/**
 * Checks the replicas that have the change. One that differs for another reason than the change gets one new copy.
 * @returns false if one was restarted for that
 * @throws ReplicaDiffers
 */
async function vetReplicas(run: Run, topology: TopologySnapshot): Promise<boolean> {
  const { monitor, operation, pending, recopied } = run;
  const engine = await monitor.connect();
  for (const { master, replicas } of topologyStructure(topology).shards)
    for (const replica of replicas) {
      if (!master || pending.has(replica.id)) continue;
      const flaw = await flawOf(run, topology, master, replica);
      if (!flaw) continue;
      const rejects = flaw instanceof ReplicaRejects;
      if (recopied.has(replica.id) || (rejects && (await predecessorOf(engine, topology, replica))))
        throw flaw;
      monitor.log.warn(flaw.message);
      operation.step(
        text('{0} differs from its master {1}, so it is copying all data again', replica.name, master.name),
      );
      await restartNode(replica, { ...run, topology, change: {}, startsEmpty: true });
      recopied.add(replica.id);
      run.uncompared.add(replica.id);
      return false;
    }
  return true;
}

async function flawOf(
  { monitor, copies, uncompared, notes }: Run,
  topology: TopologySnapshot,
  master: NodeSnapshot,
  replica: NodeSnapshot,
): Promise<ReplicaDiffers | undefined> {
  const isNew = uncompared.delete(replica.id);
  const comparison = isNew ? await copies.compare(master, replica) : undefined;
  const why =
    isNew || (await countRejected(monitor, replica)) > 0 ? await lastRejected(monitor, replica) : undefined;
  if (why !== undefined) return new ReplicaRejects(rejecting(replica, master), { why });
  if (comparison?.kind === 'different') {
    const what = text('After its restart, {0} does not have the same data as {1}', replica.name, master.name);
    return new ReplicaDiffers(what, { why: comparison.example });
  }
  if (comparison?.kind === 'unchecked') notes.push(comparison.note);
  if (isNew)
    await removeUnkeptSnapshots(
      monitor,
      await nodeHandles(monitor, { ...topology, nodes: [master, replica] }),
    );
  return undefined;
}

/**
 * Takes the change back from all replicas whose master lacks it. That cannot be canceled: sentinels or the cluster would
 * promote them if their master failed.
 * @returns the failure to report
 */
async function backOut(run: Run, flaw: ReplicaDiffers): Promise<Failure> {
  const { monitor, topology: initial, pending } = run;
  const operation = { ...run.operation, signal: NEVER };
  const { what, why } = flaw;
  const engine = await monitor.connect();
  for (const { id } of initial.nodes.filter((node) => !pending.has(node.id))) {
    const topology = await settledTopology(monitor, initial, pending, NEVER);
    const node = topology.nodes.find((one) => one.id === id);
    const predecessor = node && (await predecessorOf(engine, topology, node));
    if (!node || !predecessor) continue;
    operation.step(text('Rolling back the change on {0}', node.name));
    await restartNode(node, {
      ...run,
      topology,
      change: { image: predecessor.image },
      operation,
      predecessor,
    });
    pending.add(id);
  }
  const topology = await settledTopology(monitor, initial, new Set(), NEVER);
  const keeping = topologyStructure(topology)
    .shards.flatMap(membersOf)
    .filter(({ id }) => !pending.has(id))
    .map(({ name }) => name);
  const advice =
    flaw instanceof ReplicaRejects
      ? text('Stop the programs that send such writes, or choose another image or other settings.')
      : text('Choose another image or other settings.');
  if (keeping.length === 0) {
    const next = text('The change was rolled back, and no data was lost. {0}', advice);
    return new BackedOut(what, { why, next, remedies: ['showLog'] });
  }
  const next = text(
    'The masters still have all the data. The change was not rolled back on these nodes: {0}. {1}',
    keeping.join(', '),
    advice,
  );
  return new ReplicaDiffers(what, { why, next, remedies: ['showLog'] });
}
