import type { Application } from '../../../../src/core/application';
import { listBackups } from '../../../../src/core/docker/volumes/volumes';
import { Cancelled } from '../../../../src/core/model/failure';
import type { OperationContext } from '../../../../src/core/model/operation-context';
import type { Repair } from '../../../../src/core/model/rules/remedy';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import type { Text } from '../../../../src/core/model/text';
import { prepareRepair } from '../../../../src/diagnosis/repair/prepare-repair';
import { executeRepairPlan } from '../../../../src/diagnosis/repair/run-repair';
import { runDrill } from '../../../../src/drills/drill/drill';
import { planDrillOrThrow } from '../../../../src/drills/drill/prepare-drill';
import { backUpTopology, restoreTopology } from '../../../../src/topologies/backup/backup';
import { failOver, promoteReplica } from '../../../../src/topologies/failover/failover';
import { planPromotions } from '../../../../src/topologies/failover/plan-failover';
import { runNodeAction } from '../../../../src/topologies/node-actions/node-actions';
import { shardOfNode } from '../../../../src/topologies/nodes/shard-roles';
import { prepareNodeAddition } from '../../../../src/topologies/scaling/add-nodes';
import { planNodeRemoval } from '../../../../src/topologies/scaling/plan-removal';
import { growTopology, shrinkTopology } from '../../../../src/topologies/scaling/scaling';
import { migrateSlots, undoOpenMigration } from '../../../../src/topologies/slots/migration';
import { killNodes } from '../../../../src/topologies/start-stop/lifecycle';
import { node, work } from '../../../fixtures/fixture';
import { agreed } from '../../../fixtures/repairer';
import { headOf, replicasOf } from '../../../fixtures/shards';
import { firstSlots, leave, master, moveOf } from '../../../fixtures/slot-moves';

type Act = (app: Application, t: TopologySnapshot, operation: OperationContext) => Promise<unknown>;

// The fault comes at the 20th MIGRATE (moments.ts). Acts need enough slots to go on after it; more only take minutes.
const move =
  (method: 'keyByKey' | 'atomic', slots: number): Act =>
  (app, t, operation) => {
    const [from, to] = [master(t, 0), master(t, 1)];
    return migrateSlots(app, t, [moveOf(from, to, firstSlots(from, slots))], method, operation);
  };

async function killHead(app: Application, t: TopologySnapshot): Promise<TopologySnapshot> {
  await killNodes({ monitor: app.monitor, operation: work() }, [headOf(t).id]);
  await app.monitor.relistTopologies();
  return (await app.monitor.queryNodes(t.id)) ?? t;
}

async function repair(app: Application, t: TopologySnapshot, what: Repair, operation: OperationContext) {
  const plan = agreed(await prepareRepair(app, t.id, what));
  return executeRepairPlan({ ...app, resolveConflict: async () => 'leave' }, t.id, plan, operation);
}

const send = async ({ monitor }: Application, { id }: NodeSnapshot, ...command: string[]) =>
  (await monitor.connectionTo(id)).run(command);

/** What is done to the first master of a topology, or with it. */
export const ACTS = {
  'is restarted': (app, t, operation) =>
    runNodeAction(app, 'restart', [{ node: headOf(t), topology: t }], operation),
  'has died and is started': async (app, t, operation) => {
    const { id } = headOf(t);
    const topology = await killHead(app, t);
    return runNodeAction(app, 'start', [{ node: node(topology, (n) => n.id === id), topology }], operation);
  },
  'has died and is replaced': async (app, t, operation) => {
    const [replica] = replicasOf(t);
    const now = await killHead(app, t);
    const shard = shardOfNode(now, replica?.id);
    const [best] = shard ? planPromotions(now, shard, undefined) : [];
    if (!best) throw new Error('nobody can be promoted');
    return promoteReplica(app, now, best, operation);
  },
  'fails over': (app, t, operation) => failOver(app, t, headOf(t).id, operation),
  'sends keys': move('keyByKey', 400),
  'sends whole slots': move('atomic', 4000),
  'is removed': (app, t, operation) => {
    const removal = planNodeRemoval(t, headOf(t).id);
    const plan = removal.kind === 'cannot' ? undefined : removal.plans.at(-1);
    if (!plan) throw new Error('it cannot be removed');
    return shrinkTopology(app, t, plan, operation);
  },
  'takes slots back': async (app, t, operation) => {
    const [from, to] = [master(t, 0), master(t, 1)];
    const slots = firstSlots(from, 150);
    for (let i = 0; i < slots.length; i += 5) await leave(app.monitor, t.id, slots.slice(i, i + 5), from, to);
    return undoOpenMigration(app, (await app.monitor.queryNodes(t.id)) ?? t, operation);
  },
  'is recreated': (app, t, operation) =>
    repair(app, t, { kind: 'recreateWithVolume', nodes: [headOf(t).id] }, operation),
  'gets stray keys back': async (app, t, operation) => {
    const [owner, other] = [master(t, 0), master(t, 1)];
    const slots = firstSlots(owner, 60);
    const id = String(await send(app, owner, 'CLUSTER', 'MYID'));
    const way = [other.container?.ip ?? '', String(other.port), '', '0', '5000'];
    for (const slot of slots.map(String)) {
      await send(app, other, 'CLUSTER', 'SETSLOT', slot, 'IMPORTING', id);
      const keys = (await send(app, owner, 'CLUSTER', 'GETKEYSINSLOT', slot, '2')) as string[];
      await send(app, owner, 'MIGRATE', ...way, 'KEYS', ...keys);
    }
    return repair(app, t, { kind: 'closeSlots', slots }, operation);
  },
  'gets unassigned slots back': async (app, t, operation) => {
    await send(app, master(t, 0), 'CLUSTER', 'DELSLOTSRANGE', '0', '99');
    return repair(app, t, { kind: 'coverSlots', slots: [[0, 99]] }, operation);
  },
  'gets a second master as its replica': async (app, t, operation) => {
    const second = node(t, (n) => replicasOf(t).includes(n));
    await send(app, second, 'REPLICAOF', 'NO', 'ONE');
    await send(app, second, 'FLUSHALL');
    return repair(app, t, { kind: 'repoint', replicas: [second.id], master: headOf(t).id }, operation);
  },
  'loses a replica that was half added': async (app, t, operation) => {
    const plan = await prepareNodeAddition(app.monitor, t.id, { kind: 'replica', masterId: headOf(t).id });
    const { signal, reportStep: step } = work((told, cancel) => / synchronizes with /.test(told) && cancel());
    const both = (what: Text) => {
      step(what);
      operation.reportStep(what);
    };
    await growTopology(app, t, plan, { signal, reportStep: both }).catch((error: unknown) => {
      if (!(error instanceof Cancelled)) throw error;
    });
  },
  'is killed in a drill': async (app, t, operation) => {
    const plan = await planDrillOrThrow(app.monitor, t, headOf(t), 'kill');
    return runDrill(app, t, plan, { ...operation, report() {} });
  },
  'is restored from a backup': async (app, t, operation) => {
    await backUpTopology(app, t, t.name, work());
    const { completed: saved } = await listBackups(await app.monitor.connect());
    const backup = saved.find(({ name }) => name === t.name);
    if (!backup) throw new Error('no backup');
    return restoreTopology(app, backup, t, operation);
  },
} satisfies Record<string, Act>;
