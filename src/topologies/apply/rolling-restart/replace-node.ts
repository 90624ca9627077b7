import { inspectContainer } from '../../../core/docker/containers/containers';
import { readExitReport } from '../../../core/docker/containers/logs';
import type { Engine } from '../../../core/docker/engine';
import {
  type ContainerChanges,
  type ContainerReplacement,
  replaceContainer,
} from '../../../core/docker/servers/replace-container';
import {
  causeOptionsOf,
  errorMessage,
  Failure,
  requireDefined,
  warnOnError,
} from '../../../core/model/failure';
import { LockLostFailure, NEVER_ABORTED } from '../../../core/model/operation-context';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { mastersOf, requireContainer } from '../../../core/model/topology';
import type { NodeProvisioner } from '../../../core/monitor/monitor-interfaces';
import type { NodeConnection } from '../../../core/redis/connection';
import { replicaOfCommand, toNodeRef } from '../../failover/failover-plan';
import type { NodeInTopology } from '../../nodes/node-handle';
import type { TopologyOperationScope } from '../../nodes/operation-scope';
import type { Remark } from '../../nodes/remark';
import { ConditionNotMet, waitUntil } from '../../nodes/wait';
import { shutDownServers } from '../../start-stop/shut-down';

/** A node that gets a new container, as it was before that. */
interface ReplacedNode extends NodeInTopology {
  readonly monitor: NodeProvisioner;
}

/**
 * Gives a node a new container. The old container is only removed once the data was found in the new one.
 * @returns the id of the new container
 * @throws DataNotLoadedFailure, Failure, Cancelled
 */
export async function replaceNodeContainer(
  scope: TopologyOperationScope<NodeProvisioner>,
  node: NodeSnapshot,
  options: NodeReplacementOptions,
  remarks: Text[],
): Promise<string> {
  const { monitor, topology, operation } = scope;
  const engine = await monitor.connect();
  const shutdownRemarks: Remark[] = [];
  let createdReplacement: ContainerReplacement | undefined;
  const requireReplacement = (): ContainerReplacement => requireDefined(createdReplacement);
  const replacedNode = { monitor, topology, node };
  const steps = {
    async stop(beforeStop: () => Promise<void>): Promise<void> {
      createdReplacement = await replaceAndWaitForServer(
        replacedNode,
        engine,
        options,
        beforeStop,
        operation.signal,
      );
    },
    start: async (): Promise<void> => options.afterCommit?.(requireReplacement().id),
  };
  try {
    const policy = { isPartOfRestart: true, savesBeforeStop: !options.skipsRdbSave };
    await shutDownServers(scope, [{ node, topology }], policy, steps, shutdownRemarks);
    await requireReplacement().commit();
    return requireReplacement().id;
  } finally {
    remarks.push(...shutdownRemarks.map(({ what }) => what));
    await monitor.relistAfterOperation();
  }
}

async function replaceAndWaitForServer(
  replacedNode: ReplacedNode,
  engine: Engine,
  {
    containerChanges,
    prepareNewContainer,
    beforeStop,
    undoPreparation,
    verifyNewServer: confirm,
  }: NodeReplacementOptions,
  assertDataSaved: () => Promise<void>,
  signal: AbortSignal,
): Promise<ContainerReplacement> {
  const { monitor, node } = replacedNode;
  // The login is copied before the new container starts: if that fails, no write is lost.
  const prepare = async (newId: string, fillSignal: AbortSignal) => {
    await monitor.discovery.copyLogin(node, newId);
    await prepareNewContainer(newId, fillSignal);
  };
  const waitForOldAndRethrow = async (error: unknown): Promise<never> => {
    if (!(error instanceof LockLostFailure)) await waitForRestoredContainer(replacedNode);
    throw error;
  };
  const assertMayStop = async (): Promise<void> => {
    await beforeStop?.();
    await assertDataSaved();
  };
  const oldId = requireContainer(node).id;
  const replacement = await replaceContainer(
    engine,
    oldId,
    containerChanges,
    assertMayStop,
    prepare,
    signal,
    undoPreparation,
  ).catch(waitForOldAndRethrow);
  try {
    // Not cancellable: once the new container runs, it may have accepted writes that the old one lacks.
    await waitForServer(replacedNode, replacement.id);
    await confirm?.(replacement.id);
    return replacement;
  } catch (error) {
    if (await mayHaveNewWrites(engine, node, replacement.id)) throw notRespondingFailure(node, error);
    await replacement.rollback(error);
    const what = text('The new container of {0} did not respond; the old one was restored', node.name);
    return waitForOldAndRethrow(
      new Failure(what, { why: errorMessage(error), remedies: ['showLog'], cause: error }),
    );
  }
}

/** Whether clients may have written to a node's new container, although we could not reach it. */
async function mayHaveNewWrites(
  engine: Engine,
  { pollResult }: NodeSnapshot,
  newId: string,
): Promise<boolean> {
  if (pollResult.kind !== 'data' || pollResult.replication.role !== 'master') return false;
  return inspectContainer(engine, newId).then(
    ({ State }) => State.Running,
    () => true,
  );
}

/**
 * Waits for the restored old container, which may have forgotten whose replica it was. Errors are only logged: the
 * original failure is more important.
 */
async function waitForRestoredContainer(replacedNode: ReplacedNode): Promise<void> {
  const { name, container } = replacedNode.node;
  if (container?.state !== 'running') return;
  await waitForServer(replacedNode, container.id).catch(
    warnOnError(replacedNode.monitor.log, `${name} after its return`),
  );
}

const notRespondingFailure = (node: NodeSnapshot, error: unknown): Failure =>
  new Failure(text('The new container of {0} has not responded yet', node.name), {
    ...causeOptionsOf(error),
    next: text(
      'The new container may have accepted writes, so it was kept. The old container is stopped, but still exists.',
    ),
    remedies: ['showLog'],
  });

export interface NodeReplacementOptions {
  readonly containerChanges: ContainerChanges;
  readonly prepareNewContainer: (newId: string, signal: AbortSignal) => Promise<void>;
  /** Only for a replica: its next server would not load a snapshot. */
  readonly skipsRdbSave?: boolean;
  /** Runs once the data is saved. If it throws, the node keeps running. */
  readonly beforeStop?: () => Promise<void>;
  /** Reverts what `prepareNewContainer` did to the node's volume. */
  readonly undoPreparation?: () => Promise<void>;
  /** Runs once the new server responds. If it throws, that counts as no response. */
  readonly verifyNewServer?: (newId: string) => Promise<void>;
  /** Runs once the new container is there to stay, before its data is checked. */
  readonly afterCommit?: (newId: string) => Promise<void>;
}

/** The server has to load its data, and a discovered container has to be discovered again. In ms. */
const SERVER_START_TIMEOUT_MS = 90_000;

/**
 * Waits for the server in a node's new container, and restores its role. Not cancellable: the node must not stay missing.
 * @throws Failure
 */
async function waitForServer(replacedNode: ReplacedNode, containerId: string): Promise<void> {
  const { monitor, topology, node } = replacedNode;
  const outcome = await waitUntil(
    text('{0}: waiting for its server to respond', node.name),
    async () => {
      try {
        // Fails while the engine is away for a moment, which says nothing about the server.
        await monitor.relistTopologies();
        const currentNode = monitor.store
          .get(topology.id)
          ?.nodes.find((n) => n.container?.id === containerId);
        if (!currentNode) return new ConditionNotMet(`${node.name}: its new container is not listed`);
        const exitReason = await readExitReport(await monitor.connect(), containerId);
        if (exitReason !== undefined)
          return new Failure(text('{0}: its server exited', node.name), { why: exitReason });
        const connection = await monitor.connectionTo(currentNode.id);
        const commands = node.pollResult.kind === 'sentinel' ? [['SENTINEL', 'MYID']] : [['ROLE']];
        const [reply] = await connection.runAllSettled(commands, 2000);
        if (reply instanceof Error) return new ConditionNotMet(`${node.name}: ${reply.message}`);
        await restoreRole(replacedNode, connection, reply);
        return true;
      } catch (error) {
        return new ConditionNotMet(`${node.name}: ${errorMessage(error)}`);
      }
    },
    { signal: NEVER_ABORTED, timeoutMs: SERVER_START_TIMEOUT_MS, pollIntervalMs: 100 },
  );
  if (outcome instanceof Failure) throw outcome;
}

/**
 * Gives a restarted server the role that it had. It starts with the role in its command or file, which may be from
 * before a failover.
 * @throws Failure, NoRouteError, NoReplyError, ServerError
 */
async function restoreRole(
  replacedNode: ReplacedNode,
  connection: NodeConnection,
  roleReply: unknown,
): Promise<void> {
  const { node } = replacedNode;
  if (node.pollResult.kind !== 'data' || node.pollResult.cluster || !Array.isArray(roleReply)) return;
  const previous = node.pollResult.replication;
  const [currentRole, host, port] = roleReply;
  const previousReplicaOf =
    previous.role === 'replica' &&
    replicaOfCommand({ ...toNodeRef(node), ip: previous.masterHost, port: previous.masterPort });
  if (currentRole === 'master')
    return previousReplicaOf ? void (await connection.run(previousReplicaOf)) : undefined;
  if (previous.role === 'replica' && host === previous.masterHost && Number(port) === previous.masterPort)
    return;
  // After a failover, the sentinels decide whom it follows.
  if (await hasNewMaster(replacedNode)) return;
  await connection.run(previousReplicaOf || ['REPLICAOF', 'NO', 'ONE']);
}

async function hasNewMaster({ monitor, topology: before }: ReplacedNode): Promise<boolean> {
  const formerMasters = mastersOf(before).map(({ name }) => name);
  return mastersOf(await monitor.queryNodesOrThrow(before.id)).some(
    ({ name }) => !formerMasters.includes(name),
  );
}
