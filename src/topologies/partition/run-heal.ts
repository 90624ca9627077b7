/**
 * Heals a partition so that every acknowledged write is afterwards on the master or in a backup. Masters that are at stake hold
 * back writes from before their backup until they are replicas, or until nobody doubts them any more, however long that takes.
 */

import { removePauseRecords } from '../../core/docker/records/partition-records';
import { isLoadingData } from '../../core/model/answers/node-answers';
import type { Backup } from '../../core/model/backup';
import { selfPeer } from '../../core/model/cluster-facts';
import {
  afterChanges,
  errorMessage,
  existing,
  Failure,
  NOTHING_CHANGED,
  nothingChanged,
  throwIfCancelled,
  warnOf,
} from '../../core/model/failure';
import { namesOf } from '../../core/model/node-names';
import { isUp } from '../../core/model/node-presence';
import { NEVER, type OperationContext, refuseLoss } from '../../core/model/operation-context';
import { addressOf, parseClientList } from '../../core/model/parse/client-list';
import { answeredIn, parseClusterNodes } from '../../core/model/parse/cluster-nodes';
import { fieldsOf, sentinelView } from '../../core/model/parse/sentinel';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { hostOf, isAt, mastersOf, observedRole, replicationOf, viewsOf } from '../../core/model/topology';
import { userAction } from '../../core/model/user-actions';
import type { NodeControl } from '../../core/monitor/roles';
import type { NodeConnection } from '../../core/redis/connection';
import { poll } from '../../core/wait';
import { backUpNode, discardBackup } from '../backup/create-backup';
import { DROP_CLIENTS, REWRITE } from '../failover/failover-plan';
import { explained, isServerTrouble } from '../nodes/node-handle';
import { reportingWait, settleAll } from '../nodes/wait';
import { reconnect } from './cut';
import { PausedMasters } from './paused-masters';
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
  using paused = new PausedMasters({ monitor, topology, operation });
  try {
    const rest = await new Healing(monitor, topology, paused, operation).run(masters);
    const nodes = topology.nodes.filter(({ id }) => partition.nodes.includes(id)).map(({ name }) => name);
    return { nodes, ...rest };
  } catch (error) {
    const left = topology.nodes.filter((node) => paused.has(node));
    throw afterChanges(
      explained(text('The partition of {0} could not be healed', topology.name), error),
      left.length > 0
        ? [text('Writes on {0} stay paused until you use {1} again.', namesOf(left), userAction('heal'))]
        : [],
    );
  }
}

const streamOf = (node: NodeSnapshot): string | undefined => replicationOf(node)?.replicationId;

class Healing {
  readonly #backups = new Map<string, Backup>();
  readonly #remarks: Text[] = [];
  /** The ids of the nodes that we have made replicas. */
  readonly #demoted = new Set<string>();

  constructor(
    private readonly monitor: NodeControl,
    private readonly before: TopologySnapshot,
    private readonly paused: PausedMasters,
    private readonly operation: OperationContext,
  ) {}

  async run(masters: readonly NodeSnapshot[]): Promise<Omit<Healed, 'nodes'>> {
    const { monitor, operation } = this;
    const stakes = await this.#secure(masters).catch(async (error: unknown) => {
      // Only a complete partition keeps the other side from making a master discard its data at any moment.
      if (!this.before.partition?.isUnfinished)
        await this.#undo().catch(warnOf(monitor.log, `resuming the writes of ${this.before.name}`));
      throw error;
    });
    // From here on, only the end lets clients write again, so it cannot be canceled.
    for (const { node, winner, isDecided } of stakes) if (isDecided) await this.#demote(node, winner);
    await reconnect(monitor, this.before.id, operation, () => this.#settle(stakes));
    const backups = [...this.#backups].map(([node, { name }]) => ({ node, backup: name }));
    const saved = backups.map(({ node, backup }) =>
      text('The previous data of {0} is in the backup “{1}”.', node, backup),
    );
    return { backups, remarks: [...saved, ...this.#remarks] };
  }

  #query(): Promise<TopologySnapshot> {
    return this.monitor.query(this.before.id, { retry: true });
  }

  /** Pauses the masters, and backs up what is at stake. */
  async #secure(masters: readonly NodeSnapshot[]): Promise<readonly Stake[]> {
    const { operation, paused } = this;
    await paused.pause(masters);
    // Only now do the offsets stand still.
    const topology = await this.#query();
    const plan = planHeal(topology);
    refuseUnseenLoss(plan, operation);
    if (plan.stakes.some(({ node }) => observedRole(node) === 'master' && !paused.has(node)))
      throw new Failure(text('The masters changed while their writes were being paused'), {
        next: nothingChanged(text('Try again.')),
        remedies: ['retry'],
      });
    for (const { node, needsBackup } of plan.stakes) if (needsBackup) await this.#backUp(topology, node);
    throwIfCancelled(operation.signal);
    return plan.stakes;
  }

  async #undo(): Promise<void> {
    const { monitor, paused, before } = this;
    await this.operation.proveLock?.();
    await this.#discard([...this.#backups.keys()]);
    for (const node of before.nodes) if (paused.has(node)) await paused.resume(node);
    await removePauseRecords(await monitor.connect(), before.id);
    await monitor.relistAfterwards();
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
  async #hasCopiedSince(node: NodeSnapshot): Promise<boolean> {
    if (observedRole(node) !== 'replica') return false;
    const found = (await this.#query()).nodes.find(({ id }) => id === node.id);
    const now = found && replicationOf(found);
    return now?.role === 'replica' && now.link === 'up' && now.replicationId !== streamOf(node);
  }

  async #discard(names: readonly string[]): Promise<void> {
    for (const [name, backup] of this.#backups) {
      if (!names.includes(name)) continue;
      await discardBackup(this.monitor, await this.monitor.connect(), backup);
      this.#backups.delete(name);
    }
  }

  /** Sentinels would take ten seconds to do it, and minutes for replicas. Cluster nodes do it at once. */
  async #demote(node: NodeSnapshot, winner: NodeSnapshot | undefined): Promise<void> {
    if (!winner || this.before.shape !== 'sentinel') return;
    this.operation.step(text('Making {0} a replica of {1}', node.name, winner.name));
    const connection = await this.#connectionTo(node);
    await this.operation.proveLock?.();
    await connection.run(['REPLICAOF', hostOf(winner) ?? '', String(winner.port)]);
    this.#demoted.add(node.id);
  }

  async #connectionTo(node: NodeSnapshot): Promise<NodeConnection> {
    return this.paused.has(node) ? this.paused.connectionTo(node) : this.monitor.connectionTo(node.id);
  }

  /** Ends every pause, once the nodes reach each other again. */
  async #settle(stakes: readonly Stake[]): Promise<void> {
    const { paused, operation } = this;
    const reconnectedAt = performance.now();
    const pace = { timeoutMs: DECIDED_MS, everyMs: 100, signal: NEVER };
    const look = (): Promise<NodeSnapshot[]> => this.#undecided(reconnectedAt);
    const waiting = text('Waiting for the nodes to agree on their masters');
    const doubted = await reportingWait(operation.step, waiting, () =>
      poll(look, (left) => left.length === 0, pace),
    );
    const losses = doubted.map(({ name }) =>
      text('The nodes do not agree yet on {0}, so it may discard the writes that it accepts.', name),
    );
    refuseLoss(operation, losses, text('{0} shows the cause.', userAction('showStatus')));
    this.#remarks.push(...losses);
    const topology = await this.#query();
    for (const node of topology.nodes.filter(isUp)) {
      // An interrupted heal may have demoted it.
      const wasDemoted =
        topology.shape === 'sentinel' && paused.has(node) && observedRole(node) === 'replica';
      if (wasDemoted || this.#demoted.has(node.id)) {
        const connection = await this.#connectionTo(node);
        // Not earlier, because the file must not get the `bind` of the partition.
        await connection.run(REWRITE);
        // As sentinels do, so that clients ask them for the master again.
        if (paused.has(node)) await connection.run(DROP_CLIENTS);
      }
      if (paused.has(node)) await paused.resume(node);
    }
    const masters = mastersOf(topology).filter((node) => !doubted.some(({ id }) => id === node.id));
    // With another replication id, it has restarted or been a replica meanwhile.
    const stays = ({ node }: Stake): boolean =>
      masters.some((now) => now.id === node.id && streamOf(now) === streamOf(node));
    await this.#discard(stakes.filter(stays).map(({ node }) => node.name));
    if (topology.shape === 'replication' && masters.length > 1)
      this.#remarks.push(
        text('{0} are still masters. Use {1} to choose one.', namesOf(masters), userAction('repair')),
      );
  }

  /** The masters that may still be replaced. Demotes those that have been, and resumes those that will not be. */
  async #undecided(reconnectedAt: number): Promise<NodeSnapshot[]> {
    const isOpen = (node: NodeSnapshot): boolean => this.paused.has(node) && !this.#demoted.has(node.id);
    if (!this.before.nodes.some(isOpen)) return [];
    const topology = await this.monitor.query(this.before.id);
    // A node that was a master a moment ago loads only what its new master has sent.
    const masters = topology.nodes.filter(
      (node) => isOpen(node) && isUp(node) && observedRole(node) !== 'replica' && !isLoadingData(node),
    );
    for (const node of masters) {
      const winner = replacementOf(node, topology);
      await this.#demote(node, winner);
      if (winner || !observedRole(node)) continue;
      const until = await this.#trustedUntil(node, topology, reconnectedAt);
      if (until > 0) await this.paused.resume(node, until);
    }
    return masters.filter(isOpen);
  }

  /**
   * Whether every node that could help to replace a master has it as one, and hears from it again.
   * @returns 0 if not; otherwise the time from which its pause could make a sentinel doubt it again
   */
  async #trustedUntil(
    master: NodeSnapshot,
    topology: TopologySnapshot,
    reconnectedAt: number,
  ): Promise<number> {
    const ask = async (node: NodeSnapshot): Promise<number> => {
      const connection = await this.monitor.connectionTo(node.id);
      if (topology.shape === 'cluster') {
        const reply = String(await connection.run(['CLUSTER', 'NODES']));
        const peer = parseClusterNodes(reply).peers.find(({ id }) => id === selfPeer(master)?.id);
        const isWell = peer?.flags.includes('master') && !peer.flags.some((flag) => /^fail\??$/.test(flag));
        return peer && isWell && answeredIn(reply).includes(peer.id) ? Number.POSITIVE_INFINITY : 0;
      }
      const name = viewsOf(node)[0]?.masterName;
      if (name === undefined) return Number.POSITIVE_INFINITY;
      const askedAt = performance.now();
      const fields = existing(fieldsOf(await connection.run(['SENTINEL', 'MASTER', name])));
      const { masterIp, masterPort, flags, downAfterMs } = sentinelView(fields, [], [], '');
      const heardAt = askedAt - Number(fields.get('last-ok-ping-reply'));
      const isWell = isAt(master, masterIp, masterPort) && !flags.some((flag) => /_down|failover/.test(flag));
      return isWell && heardAt > reconnectedAt ? heardAt + downAfterMs : 0;
    };
    const others = topology.nodes.filter((node) => node !== master && node.container?.state === 'running');
    try {
      await this.#freeSentinels(master);
      return others.every(observedRole) ? Math.min(...(await settleAll(others.map(ask)))) : 0;
    } catch (error) {
      if (!isServerTrouble(error)) throw error;
      this.monitor.log.debug(`asking about ${master.name}: ${errorMessage(error)}`);
      return 0;
    }
  }

  /**
   * The pause also holds back a sentinel's PUBLISH, and its pings behind that, so it would replace a healthy master. On a new
   * connection, it pings first.
   */
  async #freeSentinels(master: NodeSnapshot): Promise<void> {
    const connection = this.paused.connectionTo(master);
    for (const client of parseClientList(String(await connection.run(['CLIENT', 'LIST']))))
      if (client.name.startsWith('sentinel-') && client.command === 'publish')
        await connection.batch([['CLIENT', 'KILL', 'ADDR', addressOf(client)]]);
  }
}
