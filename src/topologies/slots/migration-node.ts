import { setTimeout as sleep } from 'node:timers/promises';
import { claimedSlotsOf, myselfEntryOf } from '../../core/model/cluster-facts';
import { causeOptionsOf, Failure } from '../../core/model/failure';
import { serverSupports } from '../../core/model/images/server-capabilities';
import { parseClusterNodes } from '../../core/model/parse/cluster-nodes';
import { includesSlot } from '../../core/model/slot-ranges';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { hostOf, masterOf, observedRole } from '../../core/model/topology';
import type { RedisServerAccess } from '../../core/monitor/monitor-interfaces';
import { NodeConnection } from '../../core/redis/connection';
import type { ServerTarget } from '../../core/redis/dial';
import { commandPrefixOf, isReadOnlyCommand } from '../../core/redis/read-only-commands';
import {
  type BytesReply,
  ConnectionLostError,
  NoReplyError,
  type RedisCommand,
  type RedisReply,
  ServerError,
} from '../../core/redis/reply';
import { timeLimits } from '../../core/time-limits';
import type { ConnectedServer } from '../nodes/keyspace';
import { rethrowAsFailure } from '../nodes/server-errors';
import { awaitAllThenThrow } from '../nodes/wait';
import { FAST_MIGRATION_PACE } from './plans/migration-method';
import { rethrowWithUnresponsiveNode } from './unresponsive-node';

/**
 * Connections for calls that move keys: as many as the fastest pace uses, since the server executes them one at a time
 * anyway.
 */
const MIGRATE_CONNECTION_COUNT = FAST_MIGRATION_PACE.connectionCount;

/**
 * Valkey only answers SETSLOT once its replicas have it (measured: 2 ms each), but many connections can wait at once.
 */
const VALKEY_CONTROL_CONNECTION_COUNT = 24;

/** A master that sends or receives slots, with connections of its own, because moving keys blocks them. */
export interface MigrationNode {
  /** Snapshot id. */
  readonly id: string;
  readonly name: string;
  readonly clusterId: string;
  /** Where other cluster nodes reach it. */
  readonly address: string;
  readonly port: number;
  /** Whether it runs Valkey 8 or later; see {@link replicatesSetSlot}. */
  readonly replicatesSetSlot: boolean;
  /** Whether it owned slots when the migration began. */
  readonly hadSlots: boolean;
  /** The target for opening a further connection. */
  readonly connectionTarget: ServerTarget;
  /** For calls that move keys, one at a time per connection. */
  readonly migrateConnections: readonly NodeConnection[];
  /** The connections for all other commands. */
  readonly controlConnections: readonly NodeConnection[];
  readonly controlConnection: NodeConnection;
  /** Through the engine, so that the server sees a local client; undefined when that is not possible. */
  readonly localConnection: NodeConnection | undefined;
  /** Awaited before the state of a slot is changed on it. @throws LockLostFailure, Failure */
  readonly assertLockHeld: () => Promise<void>;
}

export const toConnectedServer = ({ name, controlConnection }: MigrationNode): ConnectedServer => ({
  name,
  connection: controlConnection,
});

/** Runs a check that changes nothing, on connections of its own. @throws Failure, Cancelled */
export async function checkWithMigrationNodes<T>(
  monitor: RedisServerAccess,
  topology: TopologySnapshot,
  check: (nodes: MigrationNodePool) => Promise<T>,
): Promise<T> {
  using nodes = new MigrationNodePool(monitor, topology);
  return await check(nodes)
    .catch(rethrowAsFailure(text('{0} could not be checked', topology.name)))
    .catch(rethrowWithUnresponsiveNode);
}

/** The masters taking part in a migration. Each is set up once, connects on first use, and all are closed at the end. */
export class MigrationNodePool {
  readonly #byId = new Map<string, MigrationNode>();

  constructor(
    private readonly monitor: RedisServerAccess,
    private topology: TopologySnapshot,
    private readonly assertLockHeld: () => Promise<void> = async () => {},
  ) {}

  /** Sets up further nodes from a newer snapshot, in which more of them may respond. */
  update(topology: TopologySnapshot): void {
    this.topology = topology;
  }

  /** @throws Failure when the node is gone or does not respond as a cluster node */
  nodeById(nodeId: string): MigrationNode {
    const cachedNode = this.#byId.get(nodeId);
    if (cachedNode) return cachedNode;
    const node = this.topology.nodes.find((n) => n.id === nodeId);
    const target = this.monitor.targetTo(nodeId);
    const myselfEntry = node && myselfEntryOf(node);
    if (!node || !target) throw new Failure(text('Node {0} no longer exists.', node?.name ?? nodeId));
    if (!myselfEntry) throw new Failure(text('{0} is not responding', node.name));
    const createControlConnection = () => new ControlConnection(target, this.assertLockHeld);
    const controlConnection = createControlConnection();
    const migrationNode: MigrationNode = {
      id: nodeId,
      name: node.name,
      clusterId: myselfEntry.id,
      address: hostOf(node) ?? myselfEntry.ip,
      port: node.port,
      hadSlots: claimedSlotsOf(node).length > 0,
      assertLockHeld: this.assertLockHeld,
      replicatesSetSlot: replicatesSetSlot(node),
      connectionTarget: target,
      migrateConnections: Array.from({ length: MIGRATE_CONNECTION_COUNT }, () => new NodeConnection(target)),
      controlConnection,
      controlConnections: replicatesSetSlot(node)
        ? Array.from({ length: VALKEY_CONTROL_CONNECTION_COUNT }, createControlConnection)
        : [controlConnection],
      localConnection:
        target.openTunnel &&
        new NodeConnection({ ...target, publishedAddress: undefined, containerAddress: undefined }),
    };
    this.#byId.set(nodeId, migrationNode);
    return migrationNode;
  }

  /** The replicas of a master that respond. */
  replicasOf(masterId: string): MigrationNode[] {
    const topology = this.topology;
    return topology.nodes
      .filter((node) => observedRole(node) === 'replica' && masterOf(node, topology)?.id === masterId)
      .map(({ id }) => this.nodeById(id));
  }

  /** Whether a node's process has ended, according to the engine. One that is silent may only be frozen or cut off. */
  isStopped(nodeId: string): boolean {
    const node = this.monitor.store.get(this.topology.id)?.nodes.find(({ id }) => id === nodeId);
    return !node || node.container?.state === 'exited' || node.container?.state === 'dead';
  }

  [Symbol.dispose](): void {
    this.close();
  }

  close(): void {
    for (const {
      migrateConnections,
      controlConnections,
      controlConnection,
      localConnection,
    } of this.#byId.values())
      for (const connection of [
        ...migrateConnections,
        ...controlConnections,
        controlConnection,
        localConnection,
      ])
        connection?.close();
  }
}

/** Since Valkey 8, SETSLOT is replicated before it is executed (valkey#445). */
export function replicatesSetSlot({ pollResult }: NodeSnapshot): boolean {
  return pollResult.kind === 'data' && serverSupports(pollResult.server, 'replicatedSetSlot');
}

/** How often to retry when a replica is slow or restarting. */
const MAX_SETSLOT_ATTEMPTS = 5;

const SETSLOT_RETRY_DELAY_MS = 300;

/** The state to set for a slot; `peerId` is a cluster node id. */
export type SlotState =
  | { readonly state: 'importing' | 'migrating' | 'node'; readonly peerId: string }
  | { readonly state: 'stable' };

/**
 * Sets the state of slots on a node. Where that waits for replicas, several connections do it in parallel.
 * @param onWait called when replicas do not follow in time and it is tried again
 * @throws Failure with the node and the slot it rejected; LockLostFailure
 */
export async function setSlotStates(
  node: MigrationNode,
  slots: readonly number[],
  state: SlotState,
  onWait: (node: MigrationNode) => void = () => {},
): Promise<void> {
  const { controlConnections } = node;
  await awaitAllThenThrow(
    controlConnections.map(async (connection, i) => {
      const connectionSlots = slots.filter((_, n) => n % controlConnections.length === i);
      if (connectionSlots.length > 0) await sendSetSlots(node, connection, connectionSlots, state, onWait);
    }),
  );
}

async function sendSetSlots(
  node: MigrationNode,
  connection: MigrationNode['controlConnection'],
  slots: readonly number[],
  state: SlotState,
  onWait: (node: MigrationNode) => void,
): Promise<void> {
  const throwNoReply = (error: unknown): never => {
    throw new Failure(text('The owner of slots {1} could not be set on {0}', node.name, slots.join(', ')), {
      ...causeOptionsOf(error),
      remedies: ['showLog'],
    });
  };
  let remainingSlots = slots;
  for (let attempt = 1; ; attempt++) {
    // While this process stood still, another may have closed these slots. Connect first, so that nothing is waited for
    // between the proof and the commands.
    await connection.connect(timeLimits.stalledReply).catch(throwNoReply);
    await node.assertLockHeld();
    const commands = remainingSlots.map((slot) => setSlotCommand(slot, state));
    const replies = await connection.runAllSettled(commands, timeLimits.stalledReply).catch(throwNoReply);
    const refusals = replies.flatMap((reply, i) =>
      reply instanceof ServerError && !hasBecomeReplica(node, state, reply)
        ? [{ error: reply, slot: remainingSlots[i] ?? 0 }]
        : [],
    );
    const [firstRefusal] = refusals;
    if (!firstRefusal) return;
    const isTransient = refusals.every(({ error }) => error.code === 'NOREPLICAS');
    if (!isTransient || attempt === MAX_SETSLOT_ATTEMPTS)
      throw new Failure(text('{0} rejected the new state of slot {1}', node.name, firstRefusal.slot), {
        why: firstRefusal.error.message,
        next: isTransient
          ? text(
              'One of its replicas did not acknowledge the change. Unpause or restart that replica, then try again.',
            )
          : undefined,
        remedies: ['showLog'],
      });
    onWait(node);
    await sleep(SETSLOT_RETRY_DELAY_MS);
    remainingSlots = refusals.map(({ slot }) => slot);
  }
}

/**
 * Whether a refusal can be ignored because the node already knows the new owner. A master that has lost its last slot
 * becomes a replica of the new owner as soon as it hears of it (cluster-allow-replica-migration), possibly before our
 * command arrives or while the command waits for replicas. It then loads the new owner's data.
 */
function hasBecomeReplica(node: MigrationNode, state: SlotState, refusal: ServerError): boolean {
  return (
    state.state === 'node' &&
    state.peerId !== node.clusterId &&
    /SETSLOT only with masters|^(UNBLOCKED|LOADING) /.test(refusal.message)
  );
}

export function setSlotCommand(slot: number, state: SlotState): string[] {
  const peer = state.state === 'stable' ? [] : [state.peerId];
  return ['CLUSTER', 'SETSLOT', String(slot), state.state.toUpperCase(), ...peer];
}

/** Whether a node believes that it owns one of the slots. @throws NoRouteError, NoReplyError, ServerError */
export async function ownsAnySlot(
  { controlConnection, clusterId }: MigrationNode,
  slots: readonly number[],
  timeoutMs = timeLimits.stalledReply,
): Promise<boolean> {
  const { peers } = parseClusterNodes(String(await controlConnection.run(['CLUSTER', 'NODES'], timeoutMs)));
  const ownedSlots = peers.find((peer) => peer.id === clusterId)?.slots ?? [];
  return slots.some((slot) => includesSlot(ownedSlots, slot));
}

/** For {@link countKeysOfMoves}, before a migration has connections of its own. */
export const ownerLookupViaMonitor =
  (monitor: RedisServerAccess, { nodes }: TopologySnapshot) =>
  async (id: string) => ({
    name: nodes.find((node) => node.id === id)?.name ?? id,
    controlConnection: await monitor.connectionTo(id),
  });

/** Commands that leave the same state if they are executed twice in a row. So does every script of a migration. */
const IDEMPOTENT_COMMAND_PATTERN =
  /^(EVAL|CLUSTER (SETSLOT|MIGRATION CANCEL)|CLIENT (KILL ID|PAUSE|UNPAUSE)|CONFIG SET)( |$)/;

/** A node that has ended refuses the next connection, so this only limits how often a live one may hang up. */
export const MAX_RESENDS = 5;

/**
 * The connection over which a migration asks a node and sets its slots. It waits out a stall, and if it is dropped,
 * sends again what is safe to repeat.
 */
class ControlConnection extends NodeConnection {
  readonly #nodeName: string;

  constructor(
    target: ServerTarget,
    private readonly assertLockHeld: () => Promise<void>,
  ) {
    super(target);
    this.#nodeName = target.name;
  }

  override run(args: readonly string[], timeoutMs = timeLimits.stalledReply): Promise<RedisReply> {
    return super.run(args, timeoutMs);
  }

  override runAllSettled(
    commands: readonly (readonly string[])[],
    timeoutMs = timeLimits.stalledReply,
  ): Promise<(RedisReply | ServerError)[]> {
    return this.#sendWithRetry(commands, timeoutMs, () => super.runAllSettled(commands, timeoutMs));
  }

  override runAllSettledAsBytes(
    commands: readonly RedisCommand[],
    timeoutMs = timeLimits.stalledReply,
  ): Promise<(BytesReply | ServerError)[]> {
    return this.#sendWithRetry(commands, timeoutMs, () => super.runAllSettledAsBytes(commands, timeoutMs));
  }

  async #sendWithRetry<T>(
    commands: readonly RedisCommand[],
    timeoutMs: number,
    send: () => Promise<T>,
  ): Promise<T> {
    for (let resendCount = 0; ; resendCount++) {
      try {
        return await send();
      } catch (error) {
        if (error instanceof NoReplyError) error.node ??= this.#nodeName;
        if (!(error instanceof ConnectionLostError) || resendCount === MAX_RESENDS) throw error;
        const writeCommands = commands.filter((command) => !isReadOnlyCommand(command));
        if (!writeCommands.every((command) => IDEMPOTENT_COMMAND_PATTERN.test(commandPrefixOf(command))))
          throw error;
        // Connect first, so that nothing is waited for between the proof and the commands.
        await this.connect(timeoutMs);
        if (writeCommands.length > 0) await this.assertLockHeld();
      }
    }
  }
}
