import { isNodeAtAddress } from '../../core/model/addresses/addresses';
import { errorMessage } from '../../core/model/failure';
import { isBeingDemotedBySentinels } from '../../core/model/health/node-health';
import type { NodeRef } from '../../core/model/node-ref';
import { parseCommandCounts } from '../../core/model/parse/client-list';
import { parseInfo } from '../../core/model/parse/info';
import { flatReplyToMap } from '../../core/model/parse/sentinel';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import type { Text } from '../../core/model/text';
import { masterChosenBySentinels, sentinelNodes } from '../../core/model/topology';
import type { RedisServerAccess } from '../../core/monitor/monitor-interfaces';
import type { RedisReply } from '../../core/redis/reply';
import { findNamesOfClientsBypassingForwarders } from '../programs/connected-programs';
import type { TrafficLog } from '../programs/forwarded/traffic-log';
import { parseProgramClients } from '../programs/sampled/node-connections';
import { earlyDemotionRemark } from './drill-result';

/**
 * A sentinel demotes a returned master at its first INFO after four publish periods (sentinel.c,
 * sentinelRefreshInstanceInfo). The defaults are 10 s and 2 s. ms
 */
const SHORT_SENTINEL_PERIODS = { 'INFO-PERIOD': '100', 'PUBLISH-PERIOD': '50' };

/** Sentinels wait in case one of them has missed a failover. Once all have completed it, there is nothing to wait for. */
const allSentinelsMonitor = (master: NodeSnapshot, sentinels: readonly NodeSnapshot[]): boolean =>
  sentinels.every(({ pollResult }) => {
    const view =
      pollResult.kind === 'sentinel' && !pollResult.isInTilt ? pollResult.masterViews[0] : undefined;
    return view && !view.failoverState && isNodeAtAddress(master, view.masterIp, view.masterPort);
  });

/**
 * Shortens the ten seconds for which sentinels leave a replaced master in its role, if no program can tell the
 * difference. A sentinel still has to demote it, and the drill still has to see it in sync. Only for a topology that
 * exists for this drill alone, and whose program knows nothing but an endpoint.
 */
export class EarlyMasterDemotion {
  #isPossible = false;
  #changedSentinel:
    | { readonly sentinel: NodeSnapshot; readonly originalPeriods: readonly string[] }
    | undefined;
  /** For the report; undefined if the sentinels took their usual time. */
  remark: Text | undefined;

  /** @param traffic the traffic of the endpoint */
  constructor(
    private readonly monitor: RedisServerAccess,
    private readonly traffic: TrafficLog,
    private readonly victim: NodeRef,
  ) {}

  /** To be called before the fault. A program that bypasses the endpoint could return to the old master at any time. */
  async prepare(topology: TopologySnapshot): Promise<void> {
    this.#isPossible =
      topology.shape === 'sentinel' &&
      (await findNamesOfClientsBypassingForwarders(this.monitor, topology, this.traffic)).size === 0;
  }

  /** To be called with each snapshot after the fault, if all programs have moved. Never rejects. */
  async tryDemote(topology: TopologySnapshot): Promise<void> {
    const oldMaster = topology.nodes.find(({ id }) => id === this.victim.id);
    const master = masterChosenBySentinels(topology);
    const sentinels = sentinelNodes(topology);
    const [sentinel] = sentinels;
    if (!this.#isPossible || !oldMaster || !master || !sentinel) return;
    if (!isBeingDemotedBySentinels(oldMaster, topology) || !allSentinelsMonitor(master, sentinels)) return;
    try {
      if (await this.#couldProgramsNotice(oldMaster, master, topology)) return;
      this.#isPossible = false;
      await this.#shortenPeriods(sentinel);
    } catch (error) {
      // Sentinels before Redis 7 lack the command. The drill then takes its usual time.
      this.#isPossible = false;
      this.monitor.log.info(`drill: ${oldMaster.name} cannot be demoted early: ${errorMessage(error)}`);
    }
  }

  /** Gives the sentinel its usual periods back, because the topology of a failed run may be kept. Never rejects. */
  async restoreSentinelPeriods(): Promise<void> {
    if (!this.#changedSentinel) return;
    const { sentinel, originalPeriods } = this.#changedSentinel;
    this.#changedSentinel = undefined;
    await this.#run(sentinel, 'SENTINEL', 'DEBUG', ...originalPeriods).catch((error: unknown) =>
      this.monitor.log.warn(
        `drill: ${sentinel.name} polls more often than usual until it is restarted: ${errorMessage(error)}`,
      ),
    );
  }

  async #couldProgramsNotice(
    oldMaster: NodeSnapshot,
    master: NodeSnapshot,
    { nodes }: TopologySnapshot,
  ): Promise<boolean> {
    const { traffic } = this;
    if (
      traffic.master !== master.name ||
      [...traffic.connections].some(({ node }) => node === oldMaster.name)
    )
      return true;
    if (parseProgramClients(String(await this.#run(oldMaster, 'CLIENT', 'LIST')), nodes).length > 0)
      return true;
    // WAIT and WAITAOF count replicas, so their replies change when the old master becomes one.
    const usedCommands = parseCommandCounts(
      parseInfo(String(await this.#run(master, 'INFO', 'commandstats'))),
    );
    return usedCommands.has('wait') || usedCommands.has('waitaof');
  }

  async #shortenPeriods(sentinel: NodeSnapshot): Promise<void> {
    const periods = flatReplyToMap(await this.#run(sentinel, 'SENTINEL', 'DEBUG')) ?? [];
    this.#changedSentinel = {
      sentinel,
      originalPeriods: [...periods].filter(([name]) => name in SHORT_SENTINEL_PERIODS).flat(),
    };
    await this.#run(sentinel, 'SENTINEL', 'DEBUG', ...Object.entries(SHORT_SENTINEL_PERIODS).flat());
    this.remark = earlyDemotionRemark(this.victim.name);
  }

  async #run({ id }: NodeSnapshot, ...command: string[]): Promise<RedisReply> {
    return (await this.monitor.connectionTo(id)).run(command);
  }
}
