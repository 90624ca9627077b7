import { REWRITE } from '../../domain/failover/failover-plan';
import { errorMessage } from '../../domain/failure';
import { refuseLoss } from '../../domain/loss';
import type { OperationContext } from '../../domain/operation-context';
import { parseInfo } from '../../domain/parse/info';
import { fieldsOf } from '../../domain/parse/sentinel';
import { NO_FILE } from '../../domain/repair/repair-plan';
import type { NodeSnapshot, TopologySnapshot } from '../../domain/snapshot';
import { type Text, text } from '../../domain/text';
import { observedRole, topologyStructure } from '../../domain/topology';
import type { ServerAccess } from '../../monitor/roles';
import { ServerError } from '../../redis/reply';
import { waitUntilCaughtUp } from '../failover/catch-up';
import { rest, settleAll } from '../wait';

/** Sentinels ask a disconnected replica for its priority once a second. ms */
const NOTICED_MS = 1500;

/** How long a replica may take to apply the writes that its master has accepted so far, ms. */
const CATCH_UP_MS = 2000;

/** The setting, and its value, with which a replica is not promoted. */
const NOT_PROMOTED = {
  sentinel: ['replica-priority', '0'],
  cluster: ['cluster-replica-no-failover', 'yes'],
} as const;

interface HeldReplica {
  readonly node: NodeSnapshot;
  readonly setting: string;
  readonly value: string;
}

/**
 * Keeps sentinels or a cluster from promoting a replica that lacks writes, while its master is being replaced. The
 * sentinels may choose such a replica even if another one has all writes.
 */
export class ReplicaHold {
  readonly #held: HeldReplica[] = [];

  constructor(
    private readonly monitor: ServerAccess,
    private readonly topology: TopologySnapshot,
    private readonly master: NodeSnapshot,
  ) {}

  /**
   * Holds back the replicas that are behind now. Call it before writes are paused, because sentinels take a paused master
   * for down, and again afterwards.
   * @throws LossRefused, Failure, Cancelled, and connection errors
   */
  async extend(operation: OperationContext): Promise<void> {
    const { monitor, topology, master } = this;
    if (topology.shape !== 'sentinel' && topology.shape !== 'cluster') return;
    const shard = topologyStructure(topology).shards.find((one) => one.master?.id === master.id);
    if (!shard) return;
    const info = await this.#replication(master);
    const goal = {
      offset: Number(info.get('master_repl_offset')),
      replicationId: info.get('master_replid') ?? '',
    };
    const [setting, off] = NOT_PROMOTED[topology.shape];
    const holdIfBehind = async (node: NodeSnapshot): Promise<Text[]> => {
      const connection = await monitor.connectionTo(node.id);
      const [reply] = await connection.batch([['CONFIG', 'GET', setting]]);
      const value = fieldsOf(reply)?.get(setting);
      if (value === off) return [];
      if ((await waitUntilCaughtUp({ name: node.name, connection }, goal, CATCH_UP_MS)) === undefined)
        return [];
      if (value === undefined) return [mayReplace(node, master)];
      operation.step(
        text(
          '{0} lacks the latest writes, so it gets {1} until its master is back',
          node.name,
          `${setting} ${off}`,
        ),
      );
      this.#held.push({ node, setting, value });
      const [set] = await connection.batch([['CONFIG', 'SET', setting, off]]);
      if (!(set instanceof ServerError)) return [];
      this.#held.splice(
        this.#held.findIndex((one) => one.node === node),
        1,
      );
      return [mayReplace(node, master)];
    };
    const before = this.#held.length;
    const responding = shard.replicas.filter((node) => observedRole(node) === 'replica');
    const losses = (await settleAll(responding.map(holdIfBehind))).flat();
    refuseLoss(operation, losses, text('Let that replica catch up, or stop it, and then repair again.'));
    if (topology.shape === 'sentinel' && this.#held.length > before) await rest(NOTICED_MS, operation.signal);
  }

  /** Lets the replicas be promoted again. Never throws. @returns remarks on those for which that failed */
  async end(): Promise<Text[]> {
    const remarks = this.#held.splice(0).map((held) =>
      this.#release(held).then(
        () => [],
        (error: unknown) => {
          const command = `CONFIG SET ${held.setting} ${held.value}`;
          const remark = text(
            '{0} cannot be promoted until you send it {1}: {2}',
            held.node.name,
            command,
            errorMessage(error),
          );
          this.monitor.log.warn(`${held.node.name}: ${command}: ${errorMessage(error)}`);
          return [remark];
        },
      ),
    );
    return (await Promise.all(remarks)).flat();
  }

  async #release({ node, setting, value }: HeldReplica): Promise<void> {
    const connection = await this.monitor.connectionTo(node.id);
    await connection.run(['CONFIG', 'SET', setting, value]);
    const was = node.answer.kind === 'data' && !node.answer.cluster ? node.answer.replication : undefined;
    if (was?.role !== 'replica') return;
    const now = await this.#replication(node);
    if (now.get('master_host') === was.masterHost && Number(now.get('master_port')) === was.masterPort)
      return;
    // Sentinels that give a replica another master make it rewrite its file, which then has our value.
    const [reply] = await connection.batch([REWRITE]);
    if (reply instanceof ServerError && !NO_FILE.includes(reply.message)) throw reply;
  }

  async #replication({ id }: NodeSnapshot): Promise<ReadonlyMap<string, string>> {
    return parseInfo(String(await (await this.monitor.connectionTo(id)).run(['INFO', 'replication'])));
  }
}

const mayReplace = (replica: NodeSnapshot, master: NodeSnapshot): Text =>
  text(
    '{0} lacks the latest writes of {1}. They would be lost if it were promoted while {1} restarts.',
    replica.name,
    master.name,
  );
