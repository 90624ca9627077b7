/** Makes and removes a partition, and leaves all else to the servers. The caller holds the topology's lock. */

import { type Engine, isBuiltInEngine } from '../../core/docker/engine';
import { PARTITION_LOOPBACK_IP } from '../../core/docker/networks/partition-rules';
import {
  findStillWritePausedNodes,
  hasPartitionBindInConfig,
  isSameContainerRun,
  markPartitionComplete,
  markPartitionUnfinished,
  type PartitionRecord,
  readCurrentContainerRun,
  readPartitionRecord,
  removePartitionRecord,
  writePartitionRecord,
} from '../../core/docker/records/partition-records';
import { editContainerFile } from '../../core/docker/servers/start-server';
import { withConfigSetting } from '../../core/model/config/edit';
import { DATA_CONF_PATH } from '../../core/model/config/node-paths';
import { Failure, requireTopologyExists, throwIfCancelled, warnOnError } from '../../core/model/failure';
import { joinNames } from '../../core/model/node-names';
import { isRunningOrPaused } from '../../core/model/node-presence';
import { areSeparatedByPartition } from '../../core/model/observed/partition';
import { LockLostFailure, type OperationContext } from '../../core/model/operation-context';
import { clientAddressOf, parseClientList } from '../../core/model/parse/client-list';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { hostOf, masterOf, observedRole, replicationOf, requireContainer } from '../../core/model/topology';
import type { EngineAccess, ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { openDedicatedConnection } from '../nodes/node-handle';
import type { OperationScope } from '../nodes/operation-scope';
import { isServerRequestError, rethrowAsFailure, wrapServerError } from '../nodes/server-errors';
import { awaitAllThenThrow } from '../nodes/wait';
import { mastersReplaceableInPartition, type PartitionPlan } from './plan-partition';
import { assertCanSetRoutes, removeRouteHelpers, setUnreachableRoutes } from './routes';

/** Checks the conditions that a plan cannot know. Changes nothing. @throws Failure, Cancelled */
export async function assertPartitionPossible(
  { monitor, operation: { signal } }: OperationScope<EngineAccess>,
  { nodesToCutOff: nodes, clientBindAddress }: PartitionPlan,
): Promise<void> {
  const engine = await monitor.connect();
  if (await isBuiltInEngine(engine))
    throw new Failure(
      text('The built-in engine cannot partition nodes, because they all use the network of this machine'),
      {
        next: text('Create the topology on a single Docker engine.'),
      },
    );
  if (clientBindAddress === undefined)
    await awaitAllThenThrow(nodes.map((node) => assertCanSetRoutes(engine, node, signal)));
}

/** Cuts nodes off from the others. @throws Failure, Cancelled; the nodes are then connected, or the record remains */
export async function cutOffNodes(scope: OperationScope, plan: PartitionPlan): Promise<void> {
  const { monitor, operation } = scope;
  const { topology, nodesToCutOff: nodes, otherNodes, clientBindAddress } = plan;
  const engine = await monitor.connect();
  const what = text('{0} could not be cut off', joinNames(nodes));
  await assertPartitionPossible(scope, plan);
  const originalBind =
    clientBindAddress === undefined
      ? undefined
      : await readBindSetting(monitor, requireTopologyExists(nodes[0])).catch(rethrowAsFailure(what));
  const blockedHosts =
    clientBindAddress === undefined ? otherNodes.map((node) => requireTopologyExists(hostOf(node))) : [];
  const cutOffContainerRuns = await awaitAllThenThrow(
    nodes.map((node) => readCurrentContainerRun(engine, node)),
  );
  const masters = await awaitAllThenThrow(
    mastersReplaceableInPartition(plan).map(async (node) => ({
      ...(await readCurrentContainerRun(engine, node)),
      stream: requireTopologyExists(replicationOf(node)).replicationId,
    })),
  );
  throwIfCancelled(operation.signal);
  await operation.assertLockHeld?.();
  try {
    await writePartitionRecord(engine, topology, {
      since: monitor.now(),
      nodes: cutOffContainerRuns,
      blocked: blockedHosts,
      bind: originalBind,
      masters,
      paused: [],
    });
    operation.reportStep(text('Cutting off {0}', joinNames(nodes)));
    await awaitAllThenThrow(
      nodes.map(async (node) => {
        if (clientBindAddress !== undefined) return unbindFromLoopback(monitor, node, clientBindAddress);
        await setUnreachableRoutes(engine, topology, requireContainer(node).id, 'add', blockedHosts);
        // Otherwise, the replica would call its link up until `repl-timeout`.
        if (otherNodes.some((other) => other === masterOf(node, topology)))
          await (await monitor.connectionTo(node.id)).run(['CLIENT', 'KILL', 'TYPE', 'master']);
      }),
    );
    operation.reportStep(text('Recording the partition'));
    throwIfCancelled(operation.signal);
    await markPartitionComplete(engine, topology);
  } catch (error) {
    if (!(error instanceof LockLostFailure))
      await removePartition(monitor, topology.id, operation).catch(
        warnOnError(monitor.log, `undoing the partition of ${topology.name}`),
      );
    throw wrapServerError(what, error);
  } finally {
    await monitor.relistAfterOperation();
  }
}

async function readBindSetting(monitor: ServerAndContainerAccess, { id }: NodeSnapshot): Promise<string> {
  const reply = await (await monitor.connectionTo(id)).run(['CONFIG', 'GET', 'bind']);
  return String(Array.isArray(reply) ? reply[1] : reply);
}

/**
 * The shared connection would not do: it is replaced whenever a listing notices a move to or from `PARTITION_LOOPBACK_IP`.
 */
async function unbindFromLoopback(
  monitor: ServerAndContainerAccess,
  node: NodeSnapshot,
  ip: string,
): Promise<void> {
  using connection = openDedicatedConnection(monitor, node);
  // With the dash, a server that has saved this setting also starts if the address has changed since.
  await connection.run(['CONFIG', 'SET', 'bind', `-${ip} ${PARTITION_LOOPBACK_IP}`]);
  await connection.run(['CLIENT', 'KILL', 'LADDR', `127.0.0.1:${node.port}`]);
  const replicas = await connection.run(['CLIENT', 'LIST', 'TYPE', 'replica']);
  if (String(replicas).trim() !== '')
    throw new Failure(text('{0} could not be cut off', node.name), { why: 'a replica is still connected' });
}

/**
 * Removes a topology's partition, also an unfinished one. A master that was replaced then discards its writes.
 * @throws Failure; the record then remains, and running it again continues
 */
export async function removePartition(
  monitor: ServerAndContainerAccess,
  topologyId: string,
  operation: StepContext,
): Promise<void> {
  const engine = await monitor.connect();
  const topology = monitor.store.get(topologyId);
  const record = topology && (await readPartitionRecord(engine, topology));
  if (!record) return;
  try {
    await reconnectCutOffNodes(monitor, topologyId, record, operation);
    // Only a heal ends the pause that an interrupted heal has left, so the record must remain until then.
    if ((await findStillWritePausedNodes(engine, record)).length === 0)
      await clearPartitionRecord(monitor, topologyId, operation);
  } finally {
    await monitor.relistAfterOperation();
  }
}

type StepContext = Pick<OperationContext, 'reportStep' | 'assertLockHeld'>;

/** Lets the nodes reach each other. The partition stays recorded, as unfinished. @throws Failure */
export async function reconnectCutOffNodes(
  monitor: ServerAndContainerAccess,
  topologyId: string,
  { nodes, bind, blocked }: PartitionRecord,
  { reportStep: step, assertLockHeld }: StepContext,
): Promise<void> {
  const engine = await monitor.connect();
  const topology = await monitor.queryNodesOrThrow(topologyId, { relist: true });
  const closeFunctions = bind === undefined ? await prepareClosingDeadConnections(monitor, topology) : [];
  await assertLockHeld?.();
  await awaitAllThenThrow([
    markPartitionUnfinished(engine, topologyId),
    removeRouteHelpers(engine, topologyId),
  ]);
  step(text('Reconnecting the nodes'));
  await awaitAllThenThrow(
    nodes.map(async (containerRun) => {
      const node = topology.nodes.find(({ id }) => id === containerRun.id);
      if (bind !== undefined) return node && restoreBind(monitor, engine, node, bind);
      if (await isSameContainerRun(engine, containerRun))
        await setUnreachableRoutes(engine, topology, containerRun.container, 'del', blocked);
    }),
  );
  await awaitAllThenThrow(closeFunctions.map((close) => close()));
}

/** @throws Failure */
export async function clearPartitionRecord(
  monitor: ServerAndContainerAccess,
  topologyId: string,
  { reportStep: step, assertLockHeld }: StepContext,
): Promise<void> {
  step(text('Removing the record of the partition'));
  await assertLockHeld?.();
  await removePartitionRecord(await monitor.connect(), requireTopologyExists(monitor.store.get(topologyId)));
}

/** The server comes first, so that no CONFIG REWRITE can put the setting back into the file. */
async function restoreBind(
  monitor: ServerAndContainerAccess,
  engine: Engine,
  node: NodeSnapshot,
  bind: string,
): Promise<void> {
  const { id } = requireContainer(node);
  if (isRunningOrPaused(node)) {
    // The shared connection is not used, for the same reason as in `unbindFromLoopback`.
    using connection = openDedicatedConnection(monitor, node);
    const what = text('{0} could not be reconnected', node.name);
    await connection.run(['CONFIG', 'SET', 'bind', bind]).catch(rethrowAsFailure(what));
  }
  const withOriginalBind = (conf: string): string =>
    hasPartitionBindInConfig(conf) ? withConfigSetting(conf, { name: 'bind', value: bind }) : conf;
  await editContainerFile(engine, id, DATA_CONF_PATH, withOriginalBind, undefined);
}

/**
 * TCP retries ever more rarely, so a connection across the partition could stay silent for as long again as the
 * partition has lasted.
 * @returns for each node a function that closes its present connections across the partition, which makes the servers
 * connect anew
 */
function prepareClosingDeadConnections(
  monitor: ServerAndContainerAccess,
  topology: TopologySnapshot,
): Promise<(() => Promise<unknown>)[]> {
  return awaitAllThenThrow(
    topology.nodes.filter(observedRole).map(async (node) => {
      // Such connections also end by themselves, so a node that stops responding is no reason to keep the partition.
      const subject = `${node.name}: closing connections across the partition`;
      const warnAndSkip = warnOnError(monitor.log, subject, isServerRequestError);
      const separatedHosts = topology.nodes
        .filter((other) => areSeparatedByPartition(topology, node, other))
        .map(hostOf);
      const connection = await monitor.connectionTo(node.id);
      const killCommands = parseClientList(
        String((await connection.run(['CLIENT', 'LIST']).catch(warnAndSkip)) ?? ''),
      )
        .map(clientAddressOf)
        .filter((address) => separatedHosts.some((ip) => address.startsWith(`${ip}:`)))
        .map((address) => ['CLIENT', 'KILL', 'ADDR', address]);
      return async () => killCommands.length > 0 && connection.runAllSettled(killCommands).catch(warnAndSkip);
    }),
  );
}
