import { setTimeout as sleep } from 'node:timers/promises';
import type { Application } from '../../src/core/application';
import { listBackups } from '../../src/core/docker/volumes/volumes';
import { Failure } from '../../src/core/model/failure';
import type { OperationContext } from '../../src/core/model/operation-context';
import { majorityOf } from '../../src/core/model/sizes';
import type { NodeSnapshot, TopologySnapshot } from '../../src/core/model/snapshot';
import { render, text } from '../../src/core/model/text';
import { observedRole, topologyStructure } from '../../src/core/model/topology';
import { runDrill } from '../../src/drills/drill/drill';
import { possibleFaults } from '../../src/drills/drill/plan-drill';
import { planDrillOrThrow } from '../../src/drills/drill/prepare-drill';
import { backUpTopology, restoreTopology } from '../../src/topologies/backup/backup';
import { describeFailoverOutcome, failOver, promoteReplica } from '../../src/topologies/failover/failover';
import { planPromotions } from '../../src/topologies/failover/plan-failover';
import { type NodeActionName, runNodeAction } from '../../src/topologies/node-actions/node-actions';
import { prepareNodeAddition } from '../../src/topologies/scaling/add-nodes';
import type { NodeAdditionRequest } from '../../src/topologies/scaling/plan-addition';
import { planNodeRemoval } from '../../src/topologies/scaling/plan-removal';
import { growTopology, shrinkTopology } from '../../src/topologies/scaling/scaling';
import { migrateSlots } from '../../src/topologies/slots/migration';
import { type MigrationRequest, planSlotMoves } from '../../src/topologies/slots/plans/plan-migration';
import { findLossesOfRestart, findLossesOfStop } from '../../src/topologies/start-stop/before-stop';
import { pickOne } from '../lab/random';
import type { OperationKind } from './plan-round';

/** What an operation is carried out with. */
export interface Window {
  readonly app: Application;
  readonly operation: OperationContext;
  /** For choices among what there is now, a number from 0 to 1. */
  readonly random: () => number;
  /** Says what was chosen. */
  readonly chose: (what: string) => void;
  /** Says beforehand whose data goes: nobody may kill the others meanwhile and blame the operation. */
  readonly takes: (nodes: readonly NodeSnapshot[]) => void;
}

/** The largest that a topology becomes, data nodes. */
const LARGEST = 9;

/** How long a master is waited for to be missed. ms */
const MISSED_MS = 4000;

/**
 * What a user may do, with the choices made at random among what there is.
 * @returns what there is to say of the result
 * @throws Failure when it is refused, which is as good an end as any; Cancelled
 */
export const OPERATIONS: Readonly<
  Record<OperationKind, (window: Window, topology: TopologySnapshot) => Promise<string | undefined>>
> = {
  async failover(window, topology) {
    const node = one(window, dataNodes(topology));
    return render(describeFailoverOutcome(await failOver(window.app, topology, node.id, window.operation)));
  },

  async promote(window, topology) {
    const end = Date.now() + MISSED_MS;
    for (let now = topology; Date.now() < end; await sleep(200)) {
      now = (await window.app.monitor.queryNodes(topology.id)) ?? now;
      const shard = topologyStructure(now).shards.find(({ master }) => !master);
      const [best] = shard ? planPromotions(now, shard, undefined) : [];
      if (!best) continue;
      window.chose(`${best.to.name}, by ${best.method}`);
      return render(describeFailoverOutcome(await promoteReplica(window.app, now, best, window.operation)));
    }
    return 'no master is missing';
  },

  reshard(window, topology) {
    const to = one(window, mastersOf(topology));
    const count = 1 + Math.floor(window.random() * 3000);
    return move(window, topology, { kind: 'reshard', from: [], to: to.id, slots: { count } });
  },

  rebalance: (window, topology) =>
    move(window, topology, { kind: 'rebalance', weights: {}, thresholdPercent: 2, includeEmpty: true }),

  drain: (window, topology) =>
    move(window, topology, {
      kind: 'drain',
      from: one(window, mastersOf(topology)).id,
      includeEmpty: window.random() < 0.5,
    }),

  async add(window, topology) {
    if (dataNodes(topology).length >= LARGEST) return 'it is large enough';
    const request = addition(window, topology);
    window.chose(request.kind);
    const plan = await prepareNodeAddition(window.app.monitor, topology.id, request);
    return render(await growTopology(window.app, topology, plan, window.operation));
  },

  async remove(window, topology) {
    const node = one(window, topology.nodes);
    const removal = planNodeRemoval(topology, node.id);
    if (removal.kind === 'cannot') throw new Failure(removal.why);
    const plan = one(window, removal.plans, ({ strategy: way }) => way);
    window.takes(topology.nodes.filter(({ id }) => plan.nodesToRemove.some((leaver) => leaver.id === id)));
    return render(await shrinkTopology(window.app, topology, plan, window.operation));
  },

  async restart(window, topology) {
    const nodes = someNodes(window, topology);
    // Users are asked before they lose the only copy of their data. Here the answer is no.
    const [loss] = (await findLossesOfRestart(window.app.monitor, nodes)).warnings;
    if (loss) throw new Failure(loss);
    window.takes(nodes);
    return act(window, 'restart', topology, nodes);
  },

  async stop(window, topology) {
    const nodes = someNodes(window, topology);
    // Users are asked before they stop the last copy of their data. Here the answer is no.
    const [loss] = (await findLossesOfStop(window.app.monitor, nodes)).warnings;
    if (loss) throw new Failure(loss);
    window.takes(nodes);
    await act(window, 'stop', topology, nodes);
    await sleep(window.random() * 6000);
    return act(window, 'start', topology, nodes);
  },

  async start(window, topology) {
    const stopped = topology.nodes.filter(({ container }) => container?.state === 'exited');
    if (stopped.length === 0) return 'all run';
    window.chose(namesOf(stopped));
    return act(window, 'start', topology, stopped);
  },

  async backup(window, topology) {
    const name = `${topology.name} ${Math.floor(window.random() * 1e9)}`;
    return render(await backUpTopology(window.app, topology, name, window.operation));
  },

  async restore(window, topology) {
    const { completed: saved } = await listBackups(await window.app.monitor.connect());
    const backup = saved.find((one) => one.topology.id === topology.id && !one.name.includes(' before '));
    if (!backup) return 'nothing was saved';
    return render((await restoreTopology(window.app, backup, topology, window.operation)).summary);
  },

  async drill(window, topology) {
    const node = one(window, topology.nodes);
    const fault = one(window, possibleFaults(node, topology), String);
    const { app, operation } = window;
    const plan = await planDrillOrThrow(app.monitor, topology, node, fault);
    const result = await runDrill(app, topology, plan, { ...operation, report() {} });
    const lost = result.felt.reduce((sum, felt) => sum + (felt.lost ?? 0), 0);
    return `${lost} writes of its own were lost`;
  },
};

const dataNodes = ({ nodes }: TopologySnapshot) => nodes.filter((node) => node.intendedRole !== 'sentinel');

const mastersOf = ({ nodes }: TopologySnapshot) => nodes.filter((node) => observedRole(node) === 'master');

async function act(
  { app, operation }: Window,
  name: NodeActionName,
  topology: TopologySnapshot,
  nodes: readonly NodeSnapshot[],
): Promise<string> {
  const chosen = nodes.map((node) => ({ node, topology }));
  const remarks = await runNodeAction(app, name, chosen, operation);
  return remarks.map(({ what }) => render(what)).join('. ');
}

const namesOf = (nodes: readonly NodeSnapshot[]) => nodes.map(({ name }) => name).join(', ');

/** @throws Failure when there is none */
function one<T>(
  { random, chose }: Window,
  among: readonly T[],
  tell: (it: T) => string = (it) => (it as NodeSnapshot).name,
): T {
  const found = pickOne(among, random());
  if (found === undefined) throw new Failure(text('There is nothing to choose from'));
  chose(tell(found));
  return found;
}

/**
 * One node, or now and then all, where they come back with what they had: nobody who stops everything expects what is
 * kept in memory alone to be there again.
 */
function someNodes(window: Window, topology: TopologySnapshot): readonly NodeSnapshot[] {
  const node = one(window, topology.nodes);
  if (window.random() > 0.25 || topology.spec?.persistence === 'none') return [node];
  window.chose('all');
  return topology.nodes;
}

function addition(window: Window, topology: TopologySnapshot): NodeAdditionRequest {
  const sentinels = topology.nodes.filter((node) => node.intendedRole === 'sentinel').length;
  const choice = window.random();
  if (topology.shape === 'cluster' && choice < 0.5) return { kind: 'shard', replicas: choice < 0.25 ? 0 : 1 };
  if (topology.shape !== 'cluster' && choice < 0.4) {
    const count = sentinels === 0 ? 3 : 1;
    return { kind: 'sentinels', count, quorum: majorityOf(sentinels + count) };
  }
  return { kind: 'replica', masterId: one(window, mastersOf(topology)).id };
}

async function move(window: Window, topology: TopologySnapshot, request: MigrationRequest) {
  const plan = planSlotMoves(topology, request);
  if (plan.kind !== 'move') throw new Failure(plan.why);
  const method = window.random() < 0.5 ? 'keyByKey' : undefined;
  const moved = await migrateSlots(window.app, topology, plan.moves, method, window.operation);
  return `${moved.slotsMoved} slots, ${moved.keysMoved} keys, ${moved.method}, ${moved.outcome}`;
}
