import { setTimeout as sleep } from 'node:timers/promises';
import { ownSlots, selfPeer } from '../../core/model/cluster-facts';
import { causedBy, Failure } from '../../core/model/failure';
import { parseClusterNodes } from '../../core/model/parse/cluster-nodes';
import { includesSlot } from '../../core/model/slot-ranges';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { hostOf, masterOf, observedRole } from '../../core/model/topology';
import type { ServerAccess } from '../../core/monitor/roles';
import { NodeConnection } from '../../core/redis/connection';
import type { Target } from '../../core/redis/dial';
import { headOf, isQuestion } from '../../core/redis/queries/questions';
import {
  type BytesReply,
  type Command,
  ConnectionLost,
  type Reply,
  ServerError,
} from '../../core/redis/reply';
import { timeLimits } from '../../core/time-limits';
import type { Server } from '../compare-data/keyspace';
import { failWith } from '../nodes/node-handle';
import { settleAll } from '../nodes/wait';
import { SWIFT } from './plans/migration-method';

/**
 * Connections for calls that move keys: as many as the fastest pace uses, since the server executes them one at a time
 * anyway.
 */
const LANES = SWIFT.lanes;

/**
 * Valkey only answers SETSLOT once its replicas have it (measured: 2 ms each), but many connections can wait at once.
 */
const REPLICATED_CONTROLS = 24;

/** A master that sends or receives slots, with connections of its own, because moving keys blocks them. */
export interface MigrationNode {
  /** Snapshot id. */
  readonly id: string;
  readonly name: string;
  readonly clusterId: string;
  /** Where other cluster nodes reach it. */
  readonly address: string;
  readonly port: number;
  /** Whether it runs Valkey 8 or later; see {@link replicatesSlots}. */
  readonly replicatesSlots: boolean;
  /** Whether it owned slots when the migration began. */
  readonly hadSlots: boolean;
  /** For a further connection. */
  readonly routes: Target;
  /** For calls that move keys, one at a time per connection. */
  readonly lanes: readonly NodeConnection[];
  /** For everything else. */
  readonly controls: readonly NodeConnection[];
  readonly control: NodeConnection;
  /** Through the engine, so that the server sees a local client; undefined when that is not possible. */
  readonly inside: NodeConnection | undefined;
  /** Awaited before the state of a slot is changed on it. @throws LockLost, Failure */
  readonly proveLock: () => Promise<void>;
}

export const serverOf = ({ name, control }: MigrationNode): Server => ({ name, connection: control });

/** Runs a check that changes nothing, on connections of its own. @throws Failure, Cancelled */
export async function checkOnNodes<T>(
  monitor: ServerAccess,
  topology: TopologySnapshot,
  check: (nodes: MigrationNodes) => Promise<T>,
): Promise<T> {
  using nodes = new MigrationNodes(monitor, topology);
  return await check(nodes).catch(failWith(text('{0} could not be checked', topology.name)));
}

/** The masters taking part in a migration. Each is set up once, connects on first use, and all are closed at the end. */
export class MigrationNodes {
  readonly #byId = new Map<string, MigrationNode>();

  constructor(
    private readonly monitor: ServerAccess,
    private topology: TopologySnapshot,
    private readonly proveLock: () => Promise<void> = async () => {},
  ) {}

  /** Sets up further nodes from a newer snapshot, in which more of them may respond. */
  update(topology: TopologySnapshot): void {
    this.topology = topology;
  }

  /** @throws Failure when the node is gone or does not respond as a cluster node */
  of(nodeId: string): MigrationNode {
    const known = this.#byId.get(nodeId);
    if (known) return known;
    const node = this.topology.nodes.find((n) => n.id === nodeId);
    const target = this.monitor.targetTo(nodeId);
    const self = node && selfPeer(node);
    if (!node || !target) throw new Failure(text('Node {0} no longer exists.', node?.name ?? nodeId));
    if (!self) throw new Failure(text('{0} is not responding', node.name));
    const newControl = () => new ControlConnection(target, this.proveLock);
    const control = newControl();
    const migrationNode: MigrationNode = {
      id: nodeId,
      name: node.name,
      clusterId: self.id,
      address: hostOf(node) ?? self.ip,
      port: node.port,
      hadSlots: ownSlots(node).length > 0,
      proveLock: this.proveLock,
      replicatesSlots: replicatesSlots(node),
      routes: target,
      lanes: Array.from({ length: LANES }, () => new NodeConnection(target)),
      control,
      controls: replicatesSlots(node) ? Array.from({ length: REPLICATED_CONTROLS }, newControl) : [control],
      inside: target.tunnel && new NodeConnection({ ...target, published: undefined, address: undefined }),
    };
    this.#byId.set(nodeId, migrationNode);
    return migrationNode;
  }

  /** The replicas of a master that respond. */
  replicasOf(masterId: string): MigrationNode[] {
    const topology = this.topology;
    return topology.nodes
      .filter((node) => observedRole(node) === 'replica' && masterOf(node, topology)?.id === masterId)
      .map(({ id }) => this.of(id));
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
    for (const { lanes, controls, control, inside } of this.#byId.values())
      for (const connection of [...lanes, ...controls, control, inside]) connection?.close();
  }
}

/** Since Valkey 8, SETSLOT is replicated before it is executed (valkey#445). */
export function replicatesSlots({ answer }: NodeSnapshot): boolean {
  return (
    answer.kind === 'data' &&
    answer.server.product === 'valkey' &&
    Number.parseInt(answer.server.version, 10) >= 8
  );
}

/** How often to retry when a replica is slow or restarting. */
const TRIES = 5;

const BETWEEN_MS = 300;

/** The state to set for a slot; `peer` is a cluster node id. */
export type SlotState =
  | { readonly state: 'importing' | 'migrating' | 'node'; readonly peer: string }
  | { readonly state: 'stable' };

/**
 * Sets the state of slots on a node. Where that waits for replicas, several connections do it in parallel.
 * @param onWait called when replicas do not follow in time and it is tried again
 * @throws Failure with the node and the slot it rejected; LockLost
 */
export async function setSlots(
  node: MigrationNode,
  slots: readonly number[],
  state: SlotState,
  onWait: (node: MigrationNode) => void = () => {},
): Promise<void> {
  const { controls } = node;
  await settleAll(
    controls.map(async (connection, i) => {
      const mine = slots.filter((_, n) => n % controls.length === i);
      if (mine.length > 0) await tell(node, connection, mine, state, onWait);
    }),
  );
}

async function tell(
  node: MigrationNode,
  connection: MigrationNode['control'],
  slots: readonly number[],
  state: SlotState,
  onWait: (node: MigrationNode) => void,
): Promise<void> {
  const unanswered = (error: unknown): never => {
    throw new Failure(text('The owner of slots {1} could not be set on {0}', node.name, slots.join(', ')), {
      ...causedBy(error),
      remedies: ['showLog'],
    });
  };
  let left = slots;
  for (let attempt = 1; ; attempt++) {
    // While this process stood still, another may have closed these slots. Connect first, so that nothing is waited for
    // between the proof and the commands.
    await connection.connect(timeLimits.stalledReply).catch(unanswered);
    await node.proveLock();
    const commands = left.map((slot) => setSlotCommand(slot, state));
    const replies = await connection.batch(commands, timeLimits.stalledReply).catch(unanswered);
    const refused = replies.flatMap((r, i) =>
      r instanceof ServerError && !gaveItsLast(node, state, r) ? [{ error: r, slot: left[i] ?? 0 }] : [],
    );
    const [first] = refused;
    if (!first) return;
    const passing = refused.every(({ error }) => error.code === 'NOREPLICAS');
    if (!passing || attempt === TRIES)
      throw new Failure(text('{0} rejected the new state of slot {1}', node.name, first.slot), {
        why: first.error.message,
        next: passing
          ? text(
              'One of its replicas did not acknowledge the change. Unpause or restart that replica, then try again.',
            )
          : undefined,
        remedies: ['showLog'],
      });
    onWait(node);
    await sleep(BETWEEN_MS);
    left = refused.map(({ slot }) => slot);
  }
}

/**
 * Whether a refusal can be ignored because the node already knows the new owner. A master that has lost its last slot
 * becomes a replica of the new owner as soon as it hears of it (cluster-allow-replica-migration), possibly before our
 * command arrives or while the command waits for replicas. It then loads the new owner's data.
 */
function gaveItsLast(node: MigrationNode, state: SlotState, refusal: ServerError): boolean {
  return (
    state.state === 'node' &&
    state.peer !== node.clusterId &&
    /SETSLOT only with masters|^(UNBLOCKED|LOADING) /.test(refusal.message)
  );
}

export function setSlotCommand(slot: number, state: SlotState): string[] {
  const peer = state.state === 'stable' ? [] : [state.peer];
  return ['CLUSTER', 'SETSLOT', String(slot), state.state.toUpperCase(), ...peer];
}

/** Whether a node believes that it owns one of the slots. @throws NoRoute, NoReply, ServerError */
export async function ownsAny(
  { control, clusterId }: MigrationNode,
  slots: readonly number[],
  timeoutMs = timeLimits.stalledReply,
): Promise<boolean> {
  const { peers } = parseClusterNodes(String(await control.run(['CLUSTER', 'NODES'], timeoutMs)));
  const own = peers.find((peer) => peer.id === clusterId)?.slots ?? [];
  return slots.some((slot) => includesSlot(own, slot));
}

/** For {@link countMoves}, before a migration has connections of its own. */
export const monitoredOwners =
  (monitor: ServerAccess, { nodes }: TopologySnapshot) =>
  async (id: string) => ({
    name: nodes.find((node) => node.id === id)?.name ?? id,
    control: await monitor.connectionTo(id),
  });

/** Commands that leave the same state if they are executed twice in a row. So does every script of a migration. */
const REPEATABLE =
  /^(EVAL|CLUSTER (SETSLOT|MIGRATION CANCEL)|CLIENT (KILL ID|PAUSE|UNPAUSE)|CONFIG SET)( |$)/;

/** A node that has ended refuses the next connection, so this only limits how often a live one may hang up. */
export const MAX_REPEATS = 5;

/**
 * The connection over which a migration asks a node and sets its slots. It waits out a stall, and if it is dropped,
 * sends again what is safe to repeat.
 */
class ControlConnection extends NodeConnection {
  constructor(
    target: Target,
    private readonly proveLock: () => Promise<void>,
  ) {
    super(target);
  }

  override run(args: readonly string[], timeoutMs = timeLimits.stalledReply): Promise<Reply> {
    return super.run(args, timeoutMs);
  }

  override batch(
    commands: readonly (readonly string[])[],
    timeoutMs = timeLimits.stalledReply,
  ): Promise<(Reply | ServerError)[]> {
    return this.#repeating(commands, timeoutMs, () => super.batch(commands, timeoutMs));
  }

  override batchBytes(
    commands: readonly Command[],
    timeoutMs = timeLimits.stalledReply,
  ): Promise<(BytesReply | ServerError)[]> {
    return this.#repeating(commands, timeoutMs, () => super.batchBytes(commands, timeoutMs));
  }

  async #repeating<T>(commands: readonly Command[], timeoutMs: number, send: () => Promise<T>): Promise<T> {
    for (let repeats = 0; ; repeats++) {
      try {
        return await send();
      } catch (error) {
        if (!(error instanceof ConnectionLost) || repeats === MAX_REPEATS) throw error;
        const changes = commands.filter((command) => !isQuestion(command));
        if (!changes.every((command) => REPEATABLE.test(headOf(command)))) throw error;
        // Connect first, so that nothing is waited for between the proof and the commands.
        await this.connect(timeoutMs);
        if (changes.length > 0) await this.proveLock();
      }
    }
  }
}
