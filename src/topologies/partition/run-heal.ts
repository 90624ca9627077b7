/**
 * Heals a partition so that every acknowledged write is afterwards on the master or in a backup. Masters that are at stake hold
 * back writes from before their backup until they are replicas, or until nobody doubts them any more.
 */

import { isLoadingData } from '../../core/model/answers/node-answers';
import type { Backup } from '../../core/model/backup';
import { errorMessage, existing, Failure, throwIfCancelled } from '../../core/model/failure';
import { refuseLoss } from '../../core/model/loss';
import { namesOf } from '../../core/model/node-names';
import { NEVER, type OperationContext } from '../../core/model/operation-context';
import { addressOf, parseClientList } from '../../core/model/parse/client-list';
import { NOTHING_CHANGED, nothingChanged } from '../../core/model/partly-done';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import {
  findNodeByName,
  hostOf,
  mastersOf,
  observedRole,
  selfPeer,
  viewsOf,
} from '../../core/model/topology';
import { userAction } from '../../core/model/user-actions';
import type { NodeControl } from '../../core/monitor/roles';
import type { NodeConnection } from '../../core/redis/connection';
import { poll } from '../../core/wait';
import { backUpNode, discardBackup } from '../backup/create-backup';
import { DROP_CLIENTS, REWRITE } from '../failover/failover-plan';
import { failWith, isServerTrouble, ownConnection } from '../nodes/node-handle';
import { reportingWait, settleAll } from '../nodes/wait';
import { withWritesPaused } from '../slots/write-pause';
import { reconnect } from './cut';
import { type HealPlan, planHeal, replacementOf, type Stake } from './plan-heal';

export interface Healed {
  /** The names of the nodes that were cut off; none if there was no partition. */
  readonly nodes: readonly string[];
  /** What nodes had before they copied another master. */
  readonly backups: readonly { readonly node: string; readonly backup: string }[];
  readonly remarks: readonly Text[];
}

/** An election of sentinels takes up to 10 s, and a cluster keeps a master's FAIL for twice the node timeout. In ms. */
const DECIDED_MS = 60_000;

/** @throws LossRefused if a node may discard data that cannot be backed up */
export function refuseUnseenLoss({ silent }: HealPlan, operation: OperationContext): void {
  refuseLoss(
    operation,
    silent.map(({ name }) =>
      text('{0} is not responding, so data that it may discard cannot be backed up.', name),
    ),
    nothingChanged(text('Wait until it responds. If it is paused, use {0}.', userAction('unpauseNode'))),
  );
}

/** @throws LossRefused, Failure, Cancelled; the partition then remains, or is recorded as unfinished */
export async function runHeal(
  monitor: NodeControl,
  topologyId: string,
  operation: OperationContext,
): Promise<Healed> {
  const topology = await monitor.query(topologyId, { relist: true, retry: true });
  const { partition } = topology;
  if (!partition) return { nodes: [], backups: [], remarks: [] };
  const plan = planHeal(topology);
  refuseUnseenLoss(plan, operation);
  const masters = plan.stakes.map(({ node }) => node).filter((node) => observedRole(node) === 'master');
  const paused = new Map(masters.map((node) => [node.id, ownConnection(monitor, node)]));
  try {
    const rest = await whilePaused(masters, paused, (isUnbroken) =>
      new Healing(monitor, topologyId, paused, isUnbroken, operation).run(),
    ).catch(failWith(text('The partition of {0} could not be healed', topology.name)));
    const nodes = topology.nodes.filter(({ id }) => partition.nodes.includes(id)).map(({ name }) => name);
    return { nodes, ...rest };
  } finally {
    for (const connection of paused.values()) connection.close();
  }
}

function whilePaused<T>(
  [first, ...others]: readonly NodeSnapshot[],
  connections: ReadonlyMap<string, NodeConnection>,
  act: (isUnbroken: () => boolean) => Promise<T>,
): Promise<T> {
  const control = first && connections.get(first.id);
  if (!first || !control) return act(() => true);
  return withWritesPaused({ name: first.name, control }, (isOwnUnbroken) =>
    whilePaused(others, connections, (areUnbroken) => act(() => isOwnUnbroken() && areUnbroken())),
  );
}

class Healing {
  readonly #backups = new Map<string, Backup>();
  readonly #remarks: Text[] = [];
  #reconnectedAt = 0;

  constructor(
    private readonly monitor: NodeControl,
    private readonly topologyId: string,
    /** By the ids of the masters whose writes are paused. */
    private readonly paused: ReadonlyMap<string, NodeConnection>,
    private readonly isUnbroken: () => boolean,
    private readonly operation: OperationContext,
  ) {}

  async run(): Promise<Omit<Healed, 'nodes'>> {
    const { monitor, topologyId, operation } = this;
    // Only now do the offsets stand still.
    const topology = await monitor.query(topologyId, { retry: true });
    const plan = planHeal(topology);
    const { stakes } = plan;
    try {
      refuseUnseenLoss(plan, operation);
      for (const { node, needsBackup } of stakes) if (needsBackup) await this.#backUp(topology, node);
      throwIfCancelled(operation.signal);
      await operation.proveLock?.();
      const isHeld = ({ node }: Stake): boolean =>
        observedRole(node) !== 'master' || this.paused.has(node.id);
      if (!this.isUnbroken() || !stakes.every(isHeld))
        throw new Failure(text('A master may have accepted writes after its backup began'), {
          next: nothingChanged(text('Try again.')),
          remedies: ['retry'],
        });
    } catch (error) {
      await this.#discard([...this.#backups.keys()]);
      throw error;
    }
    // From here on, stopping would let a doomed master accept writes again, so it cannot be canceled.
    const demoted = await this.#demote(
      topology,
      stakes.filter(({ isDecided }) => isDecided),
    );
    this.#reconnectedAt = performance.now();
    await reconnect(monitor, topologyId, operation);
    const doubted = await reportingWait(
      operation.step,
      text('Waiting for the nodes to agree on their masters'),
      () =>
        poll(
          () => this.#undecided(stakes, demoted),
          (left) => left.length === 0,
          { timeoutMs: DECIDED_MS, everyMs: 100, signal: NEVER },
        ),
    );
    return this.#finish(stakes, demoted, doubted);
  }

  async #backUp(topology: TopologySnapshot, node: NodeSnapshot): Promise<void> {
    try {
      this.#backups.set(
        node.name,
        await backUpNode(this.monitor, topology, node, this.operation, { isPaused: true }),
      );
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      const loss = text('The previous data of {0} could not be backed up ({1}).', node.name, error.message);
      if (!(await this.#hasCopiedSince(node))) refuseLoss(this.operation, [loss], NOTHING_CHANGED);
      this.#remarks.push(loss);
    }
  }

  /** A replica that an interrupted heal has reconnected may copy its master at any moment. Refusing then saves nothing. */
  async #hasCopiedSince({ id, answer: before }: NodeSnapshot): Promise<boolean> {
    if (before.kind !== 'data' || before.replication.role !== 'replica') return false;
    const { nodes } = await this.monitor.query(this.topologyId, { retry: true });
    const now = nodes.find((node) => node.id === id)?.answer;
    return (
      now?.kind === 'data' &&
      now.replication.role === 'replica' &&
      now.replication.link === 'up' &&
      now.replication.replicationId !== before.replication.replicationId
    );
  }

  async #discard(names: readonly string[]): Promise<void> {
    for (const [name, backup] of this.#backups) {
      if (!names.includes(name)) continue;
      await discardBackup(this.monitor, await this.monitor.connect(), backup);
      this.#backups.delete(name);
    }
  }

  /** Sentinels would take ten seconds to do it, and minutes for replicas. Cluster nodes do it at once. @returns their ids */
  async #demote(
    topology: TopologySnapshot,
    stakes: readonly Pick<Stake, 'node' | 'winner'>[],
  ): Promise<Set<string>> {
    const demoted = new Set<string>();
    for (const { node, winner } of topology.shape === 'sentinel' ? stakes : []) {
      if (!winner) continue;
      this.operation.step(text('Making {0} a replica of {1}', node.name, winner.name));
      await this.operation.proveLock?.();
      const connection = this.paused.get(node.id) ?? (await this.monitor.connectionTo(node.id));
      await connection.run(['REPLICAOF', hostOf(winner) ?? '', String(winner.port)]);
      demoted.add(node.id);
    }
    return demoted;
  }

  /** The masters that may still be replaced. Demotes those that have been. */
  async #undecided(stakes: readonly Stake[], demoted: Set<string>): Promise<NodeSnapshot[]> {
    if (stakes.every(({ node }) => demoted.has(node.id) || !this.paused.has(node.id))) return [];
    const topology = await this.monitor.query(this.topologyId);
    const left: NodeSnapshot[] = [];
    for (const node of topology.nodes.filter(({ id }) => this.paused.has(id) && !demoted.has(id))) {
      // A node that was a master a moment ago loads only what its new master has sent.
      if (observedRole(node) === 'replica' || isLoadingData(node) || node.container?.state === 'exited')
        continue;
      const winner = replacementOf(node, topology);
      for (const id of await this.#demote(topology, [{ node, winner }])) demoted.add(id);
      if (demoted.has(node.id)) continue;
      if (winner || !observedRole(node) || !(await this.#isTrusted(node, topology))) left.push(node);
    }
    return left;
  }

  /** Whether every node that could help to replace a master has it as one, and hears from it again. */
  async #isTrusted(master: NodeSnapshot, topology: TopologySnapshot): Promise<boolean> {
    const trusts = async (node: NodeSnapshot): Promise<boolean> => {
      const connection = await this.monitor.connectionTo(node.id);
      if (topology.shape === 'cluster') {
        const lines = String(await connection.run(['CLUSTER', 'NODES'])).split('\n');
        const line = lines.find((one) => one.startsWith(`${selfPeer(master)?.id} `));
        const [, , flags = '', , pingSent] = line?.split(' ') ?? [];
        return /master/.test(flags) && !/fail/.test(flags) && pingSent === '0';
      }
      const [view] = viewsOf(node);
      if (!view) return true;
      const sinceMs = performance.now() - this.#reconnectedAt;
      const reply = await connection.run(['SENTINEL', 'MASTER', view.masterName]);
      const words = Array.isArray(reply) ? reply.map(String) : [];
      const field = (name: string): string => words[words.indexOf(name) + 1] ?? '';
      return (
        `${field('ip')}:${field('port')}` === `${hostOf(master)}:${master.port}` &&
        !/_down|failover/.test(field('flags')) &&
        Number(field('last-ok-ping-reply')) < sinceMs
      );
    };
    const others = topology.nodes.filter((node) => node !== master && node.container?.state === 'running');
    try {
      await this.#freeSentinels(master);
      return others.every(observedRole) && (await settleAll(others.map(trusts))).every(Boolean);
    } catch (error) {
      if (!isServerTrouble(error)) throw error;
      this.monitor.log.debug(`asking about ${master.name}: ${errorMessage(error)}`);
      return false;
    }
  }

  /**
   * The pause also holds back a sentinel's PUBLISH, and its pings behind that, so it would replace a healthy master. On a new
   * connection, it pings first.
   */
  async #freeSentinels({ id }: NodeSnapshot): Promise<void> {
    const connection = existing(this.paused.get(id));
    for (const client of parseClientList(String(await connection.run(['CLIENT', 'LIST']))))
      if (client.name.startsWith('sentinel-') && client.command === 'publish')
        await connection.batch([['CLIENT', 'KILL', 'ADDR', addressOf(client)]]);
  }

  async #finish(
    stakes: readonly Stake[],
    demoted: ReadonlySet<string>,
    doubted: readonly NodeSnapshot[],
  ): Promise<Omit<Healed, 'nodes'>> {
    const { monitor } = this;
    const topology = await monitor.query(this.topologyId, { retry: true });
    const masters = mastersOf(topology).filter((node) => !doubted.some(({ id }) => id === node.id));
    const stays = ({ node }: Stake): boolean => masters.includes(findNodeByName(topology, node.name));
    // Not earlier, because the file must not get the `bind` of the partition.
    for (const id of demoted) {
      const connection = this.paused.get(id) ?? (await monitor.connectionTo(id));
      await connection.run(REWRITE);
      // As sentinels do, so that clients ask them for the master again.
      if (this.paused.has(id)) await connection.run(DROP_CLIENTS);
    }
    await this.#discard(stakes.filter(stays).map(({ node }) => node.name));
    const backups = [...this.#backups].map(([node, { name }]) => ({ node, backup: name }));
    const remarks = [
      ...backups.map(({ node, backup }) =>
        text('The previous data of {0} is in the backup “{1}”.', node, backup),
      ),
      ...this.#remarks,
    ];
    if (!this.isUnbroken() && !stakes.every(stays))
      remarks.push(text('The pause of writes was interrupted, so the last of them may be in no backup.'));
    if (doubted.length > 0)
      remarks.push(
        text(
          'The nodes do not agree yet on {0}, which accepts writes again and may still discard them.',
          namesOf(doubted),
        ),
      );
    if (topology.shape === 'replication' && masters.length > 1)
      remarks.push(
        text('{0} are still masters. Use {1} to choose one.', namesOf(masters), userAction('repair')),
      );
    return { backups, remarks };
  }
}
