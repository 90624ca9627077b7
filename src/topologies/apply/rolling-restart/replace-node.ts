import { inspectContainer } from '../../../core/docker/containers/containers';
import { exitReport } from '../../../core/docker/containers/logs';
import {
  type ContainerDifference,
  type Replacement,
  replaceContainer,
} from '../../../core/docker/containers/replace-container';
import type { Engine } from '../../../core/docker/engine';
import { causedBy, errorMessage, existing, Failure, warnOf } from '../../../core/model/failure';
import { LockLost, NEVER } from '../../../core/model/operation-context';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { containerOf, mastersOf } from '../../../core/model/topology';
import type { Provisioner } from '../../../core/monitor/roles';
import type { NodeConnection } from '../../../core/redis/connection';
import { nodeRef, replicaOfCommand } from '../../failover/failover-plan';
import type { Remark, Server, Task } from '../../nodes/node-handle';
import { NotYet, waitUntil } from '../../nodes/wait';
import { takeDown } from '../../start-stop/take-down';

/** A node that gets a new container, as it was before that. */
interface Replacing extends Server {
  readonly monitor: Provisioner;
}

/**
 * Gives a node a new container. The old container is only removed once the data was found in the new one.
 * @returns the id of the new container
 * @throws DataNotLoaded, Failure, Cancelled
 */
export async function replaceNode(
  { monitor, topology, operation }: Task<Provisioner>,
  node: NodeSnapshot,
  changes: Changes,
  remarks: Text[],
): Promise<string> {
  const engine = await monitor.connect();
  const said: Remark[] = [];
  let made: Replacement | undefined;
  const replacement = (): Replacement => existing(made);
  const replacing = { monitor, topology, node };
  const steps = {
    async stop(beforeStop: () => Promise<void>): Promise<void> {
      made = await answeringReplacement(replacing, engine, changes, beforeStop, operation.signal);
    },
    start: async (): Promise<void> => changes.restore?.(replacement().id),
  };
  try {
    const policy = { comesBack: true, saves: !changes.needsNoSnapshot };
    await takeDown({ monitor, operation }, [{ node, topology }], policy, steps, said);
    await replacement().commit();
    return replacement().id;
  } finally {
    remarks.push(...said.map(({ what }) => what));
    await monitor.relistAfterwards();
  }
}

async function answeringReplacement(
  replacing: Replacing,
  engine: Engine,
  { difference, fill, beforeStop, undo, confirm }: Changes,
  proveSaved: () => Promise<void>,
  signal: AbortSignal,
): Promise<Replacement> {
  const { monitor, node } = replacing;
  // The login is copied before the new container starts: if that fails, no write is lost.
  const prepare = async (newId: string, filling: AbortSignal) => {
    await monitor.discovery.copyLogin(node, newId);
    await fill(newId, filling);
  };
  const oldIsBack = async (error: unknown): Promise<never> => {
    if (!(error instanceof LockLost)) await returned(replacing);
    throw error;
  };
  const mayStop = async (): Promise<void> => {
    await beforeStop?.();
    await proveSaved();
  };
  const oldId = containerOf(node).id;
  const replacement = await replaceContainer(engine, oldId, difference, mayStop, prepare, signal, undo).catch(
    oldIsBack,
  );
  try {
    // Not cancellable: once the new container runs, it may have accepted writes that the old one lacks.
    await awaitServer(replacing, replacement.id);
    await confirm?.(replacement.id);
    return replacement;
  } catch (error) {
    if (await mayHaveNewWrites(engine, node, replacement.id)) throw notReached(node, error);
    await replacement.rollback(error);
    const what = text('The new container of {0} did not respond; the old one was restored', node.name);
    return oldIsBack(new Failure(what, { why: errorMessage(error), remedies: ['showLog'], cause: error }));
  }
}

/** Whether clients may have written to a node's new container, although we could not reach it. */
async function mayHaveNewWrites(engine: Engine, { answer }: NodeSnapshot, newId: string): Promise<boolean> {
  if (answer.kind !== 'data' || answer.replication.role !== 'master') return false;
  return inspectContainer(engine, newId).then(
    ({ State }) => State.Running,
    () => true,
  );
}

/**
 * Waits for the restored old container, which may have forgotten whose replica it was. Errors are only logged: the
 * original failure is more important.
 */
async function returned(replacing: Replacing): Promise<void> {
  const { name, container } = replacing.node;
  if (container?.state !== 'running') return;
  await awaitServer(replacing, container.id).catch(warnOf(replacing.monitor.log, `${name} after its return`));
}

const notReached = (node: NodeSnapshot, error: unknown): Failure =>
  new Failure(text('The new container of {0} has not responded yet', node.name), {
    ...causedBy(error),
    next: text(
      'The new container may have accepted writes, so it was kept. The old container is stopped, but still exists.',
    ),
    remedies: ['showLog'],
  });

export interface Changes {
  readonly difference: ContainerDifference;
  readonly fill: (newId: string, signal: AbortSignal) => Promise<void>;
  /** Only for a replica: its next server would not load one. */
  readonly needsNoSnapshot?: boolean;
  /** Runs once the data is saved. If it throws, the node keeps running. */
  readonly beforeStop?: () => Promise<void>;
  /** Reverts what `fill` did to the node's volume. */
  readonly undo?: () => Promise<void>;
  /** Runs once the new server responds. If it throws, that counts as no response. */
  readonly confirm?: (newId: string) => Promise<void>;
  /** Runs once the new container is there to stay, before its data is checked. */
  readonly restore?: (newId: string) => Promise<void>;
}

/** The server has to load its data, and a discovered container has to be discovered again. In ms. */
const UP_MS = 90_000;

/**
 * Waits for the server in a node's new container, and restores its role. Not cancellable: the node must not stay missing.
 * @throws Failure
 */
async function awaitServer(replacing: Replacing, containerId: string): Promise<void> {
  const { monitor, topology, node } = replacing;
  const outcome = await waitUntil(
    text('{0}: waiting for its server to respond', node.name),
    async () => {
      try {
        // Fails while the engine is away for a moment, which says nothing about the server.
        await monitor.relist();
        const now = monitor.store.get(topology.id)?.nodes.find((n) => n.container?.id === containerId);
        if (!now) return new NotYet(`${node.name}: its new container is not listed`);
        const exit = await exitReport(await monitor.connect(), containerId);
        if (exit !== undefined) return new Failure(text('{0}: its server exited', node.name), { why: exit });
        const connection = await monitor.connectionTo(now.id);
        const role = node.answer.kind === 'sentinel' ? [['SENTINEL', 'MYID']] : [['ROLE']];
        const [reply] = await connection.batch(role, 2000);
        if (reply instanceof Error) return new NotYet(`${node.name}: ${reply.message}`);
        await restoreRole(replacing, connection, reply);
        return true;
      } catch (error) {
        return new NotYet(`${node.name}: ${errorMessage(error)}`);
      }
    },
    { signal: NEVER, timeoutMs: UP_MS, everyMs: 100 },
  );
  if (outcome instanceof Failure) throw outcome;
}

/**
 * Gives a restarted server the role that it had. It starts with the role in its command or file, which may be from
 * before a failover.
 * @param role the server's reply to ROLE
 * @throws Failure, NoRoute, NoReply, ServerError
 */
async function restoreRole(replacing: Replacing, connection: NodeConnection, role: unknown): Promise<void> {
  const { node } = replacing;
  if (node.answer.kind !== 'data' || node.answer.cluster || !Array.isArray(role)) return;
  const was = node.answer.replication;
  const [is, host, port] = role;
  const wasFollowing =
    was.role === 'replica' &&
    replicaOfCommand({ ...nodeRef(node), ip: was.masterHost, port: was.masterPort });
  if (is === 'master') return wasFollowing ? void (await connection.run(wasFollowing)) : undefined;
  if (was.role === 'replica' && host === was.masterHost && Number(port) === was.masterPort) return;
  // After a failover, the sentinels decide whom it follows.
  if (await hasNewMaster(replacing)) return;
  await connection.run(wasFollowing || ['REPLICAOF', 'NO', 'ONE']);
}

async function hasNewMaster({ monitor, topology: before }: Replacing): Promise<boolean> {
  const known = mastersOf(before).map(({ name }) => name);
  return mastersOf(await monitor.query(before.id)).some(({ name }) => !known.includes(name));
}
