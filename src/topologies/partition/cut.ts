/** Makes and removes a partition, and leaves all else to the servers. The caller holds the topology's lock. */

import { editFile } from '../../core/docker/containers/start-server';
import { type Engine, isBuiltIn } from '../../core/docker/engine';
import { SIDE_DOOR } from '../../core/docker/networks/observed-cut';
import {
  hasSavedCut,
  isSameRun,
  markPartitionComplete,
  markPartitionUnfinished,
  type PartitionRecord,
  presentRun,
  readPartitionRecord,
  removePartitionRecord,
  stillPaused,
  writePartitionRecord,
} from '../../core/docker/records/partition-records';
import { withSetting } from '../../core/model/config/edit';
import { DATA_CONF } from '../../core/model/config/node-paths';
import { existing, Failure, throwIfCancelled, warnOf } from '../../core/model/failure';
import { namesOf } from '../../core/model/node-names';
import { isUp } from '../../core/model/node-presence';
import { areSeparated } from '../../core/model/observed/partition';
import { LockLost, type OperationContext } from '../../core/model/operation-context';
import { addressOf, parseClientList } from '../../core/model/parse/client-list';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { containerOf, hostOf, masterOf, observedRole, replicationOf } from '../../core/model/topology';
import type { NodeControl } from '../../core/monitor/roles';
import { explained, failWith, isServerTrouble, ownConnection, type Work } from '../nodes/node-handle';
import { settleAll } from '../nodes/wait';
import { type PartitionPlan, replaceableMasters } from './plan-partition';
import { assertRoutable, removeRouteSetters, setRoutes } from './routes';

/** What a plan cannot know. It changes nothing. @throws Failure, Cancelled */
export async function checkPartition(
  monitor: NodeControl,
  { nodes, bindTo }: PartitionPlan,
  { signal }: OperationContext,
): Promise<void> {
  const engine = await monitor.connect();
  if (await isBuiltIn(engine))
    throw new Failure(
      text('The built-in engine cannot partition nodes, because they all use the network of this machine'),
      {
        next: text('Create the topology on a single Docker engine.'),
      },
    );
  if (bindTo === undefined) await settleAll(nodes.map((node) => assertRoutable(engine, node, signal)));
}

/** Cuts nodes off from the others. @throws Failure, Cancelled; the nodes are then connected, or the record remains */
export async function cutOff({ monitor, operation }: Work, plan: PartitionPlan): Promise<void> {
  const { topology, nodes, others, bindTo } = plan;
  const engine = await monitor.connect();
  const what = text('{0} could not be cut off', namesOf(nodes));
  await checkPartition(monitor, plan, operation);
  const bind =
    bindTo === undefined ? undefined : await bindOf(monitor, existing(nodes[0])).catch(failWith(what));
  const blocked = bindTo === undefined ? others.map((node) => existing(hostOf(node))) : [];
  const cut = await settleAll(nodes.map((node) => presentRun(engine, node)));
  const masters = await settleAll(
    replaceableMasters(plan).map(async (node) => ({
      ...(await presentRun(engine, node)),
      stream: existing(replicationOf(node)).replicationId,
    })),
  );
  throwIfCancelled(operation.signal);
  await operation.proveLock?.();
  try {
    await writePartitionRecord(engine, topology, {
      since: monitor.now(),
      nodes: cut,
      blocked,
      bind,
      masters,
      paused: [],
    });
    operation.step(text('Cutting off {0}', namesOf(nodes)));
    await settleAll(
      nodes.map(async (node) => {
        if (bindTo !== undefined) return leaveLoopback(monitor, node, bindTo);
        await setRoutes(engine, topology, containerOf(node).id, 'add', blocked);
        // Otherwise, the replica would call its link up until `repl-timeout`.
        if (others.some((other) => other === masterOf(node, topology)))
          await (await monitor.connectionTo(node.id)).run(['CLIENT', 'KILL', 'TYPE', 'master']);
      }),
    );
    operation.step(text('Recording the partition'));
    throwIfCancelled(operation.signal);
    await markPartitionComplete(engine, topology);
  } catch (error) {
    if (!(error instanceof LockLost))
      await reconnect(monitor, topology.id, operation).catch(
        warnOf(monitor.log, `undoing the partition of ${topology.name}`),
      );
    throw explained(what, error);
  } finally {
    await monitor.relistAfterwards();
  }
}

async function bindOf(monitor: NodeControl, { id }: NodeSnapshot): Promise<string> {
  const reply = await (await monitor.connectionTo(id)).run(['CONFIG', 'GET', 'bind']);
  return String(Array.isArray(reply) ? reply[1] : reply);
}

/** The shared connection would not do: it is replaced whenever a listing notices a move to or from the side door. */
async function leaveLoopback(monitor: NodeControl, node: NodeSnapshot, ip: string): Promise<void> {
  using connection = ownConnection(monitor, node);
  // With the dash, a server that has saved this setting also starts if the address has changed since.
  await connection.run(['CONFIG', 'SET', 'bind', `-${ip} ${SIDE_DOOR}`]);
  await connection.run(['CLIENT', 'KILL', 'LADDR', `127.0.0.1:${node.port}`]);
  const replicas = await connection.run(['CLIENT', 'LIST', 'TYPE', 'replica']);
  if (String(replicas).trim() !== '')
    throw new Failure(text('{0} could not be cut off', node.name), { why: 'a replica is still connected' });
}

/**
 * Removes a topology's partition, also an unfinished one. A master that was replaced then discards its writes.
 * @throws Failure; the record then remains, and running it again continues
 */
export async function reconnect(monitor: NodeControl, topologyId: string, operation: Steps): Promise<void> {
  const engine = await monitor.connect();
  const topology = monitor.store.get(topologyId);
  const record = topology && (await readPartitionRecord(engine, topology));
  if (!record) return;
  try {
    await removeCut(monitor, topologyId, record, operation);
    // Only a heal ends the pause that an interrupted one has left, so there must remain something to heal.
    if ((await stillPaused(engine, record)).length === 0) await removeRecord(monitor, topologyId, operation);
  } finally {
    await monitor.relistAfterwards();
  }
}

type Steps = Pick<OperationContext, 'step' | 'proveLock'>;

/** Lets the nodes reach each other. The partition stays recorded, as unfinished. @throws Failure */
export async function removeCut(
  monitor: NodeControl,
  topologyId: string,
  { nodes, bind, blocked }: PartitionRecord,
  { step, proveLock }: Steps,
): Promise<void> {
  const engine = await monitor.connect();
  const topology = await monitor.query(topologyId, { relist: true });
  const dead = bind === undefined ? await deadConnections(monitor, topology) : [];
  await proveLock?.();
  await settleAll([markPartitionUnfinished(engine, topologyId), removeRouteSetters(engine, topologyId)]);
  step(text('Reconnecting the nodes'));
  await settleAll(
    nodes.map(async (cut) => {
      const node = topology.nodes.find(({ id }) => id === cut.id);
      if (bind !== undefined) return node && restoreBind(monitor, engine, node, bind);
      if (await isSameRun(engine, cut)) await setRoutes(engine, topology, cut.container, 'del', blocked);
    }),
  );
  await settleAll(dead.map((close) => close()));
}

/** @throws Failure */
export async function removeRecord(
  monitor: NodeControl,
  topologyId: string,
  { step, proveLock }: Steps,
): Promise<void> {
  step(text('Removing the record of the partition'));
  await proveLock?.();
  await removePartitionRecord(await monitor.connect(), existing(monitor.store.get(topologyId)));
}

/** The server comes first, so that no CONFIG REWRITE can put the setting back into the file. */
async function restoreBind(
  monitor: NodeControl,
  engine: Engine,
  node: NodeSnapshot,
  bind: string,
): Promise<void> {
  const { id } = containerOf(node);
  if (isUp(node)) {
    // Not the shared connection, as in `leaveLoopback`.
    using connection = ownConnection(monitor, node);
    const what = text('{0} could not be reconnected', node.name);
    await connection.run(['CONFIG', 'SET', 'bind', bind]).catch(failWith(what));
  }
  const withoutCut = (conf: string): string =>
    hasSavedCut(conf) ? withSetting(conf, { name: 'bind', value: bind }) : conf;
  await editFile(engine, id, DATA_CONF, withoutCut, undefined);
}

/**
 * TCP retries ever more rarely, so a connection across the partition could stay silent for as long again as that has lasted.
 * @returns for each node a function that closes those it has now, which makes the servers connect anew
 */
function deadConnections(
  monitor: NodeControl,
  topology: TopologySnapshot,
): Promise<(() => Promise<unknown>)[]> {
  return settleAll(
    topology.nodes.filter(observedRole).map(async (node) => {
      // They also end by themselves, so a node that stops responding is no reason to keep the partition.
      const subject = `${node.name}: closing connections across the partition`;
      const skip = warnOf(monitor.log, subject, isServerTrouble);
      const across = topology.nodes.filter((other) => areSeparated(topology, node, other)).map(hostOf);
      const connection = await monitor.connectionTo(node.id);
      const kills = parseClientList(String((await connection.run(['CLIENT', 'LIST']).catch(skip)) ?? ''))
        .map(addressOf)
        .filter((address) => across.some((ip) => address.startsWith(`${ip}:`)))
        .map((address) => ['CLIENT', 'KILL', 'ADDR', address]);
      return async () => kills.length > 0 && connection.batch(kills).catch(skip);
    }),
  );
}
