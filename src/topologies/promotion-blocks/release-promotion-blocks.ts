import { inspectContainer } from '../../core/docker/containers/containers';
import { ignoreNotFound } from '../../core/docker/engine-errors';
import { readShutdownRecords, removeShutdownRecord } from '../../core/docker/records/shutdown-records';
import { readServerStartup } from '../../core/docker/servers/read-startup';
import { lastDirectiveArgs } from '../../core/model/config/directives';
import {
  promotionBlockCommand,
  promotionBlocksIn,
  type StoppedMasterRecord,
  stoppedMasterRecordsIn,
} from '../../core/model/copies/shutdown-record';
import { errorMessage, warnOnError } from '../../core/model/failure';
import { joinFirstThreeNames } from '../../core/model/node-names';
import { isPaused, isRunningOrPaused } from '../../core/model/node-presence';
import { PROMOTION_BLOCK_VALUES, type PromotionBlock } from '../../core/model/observed/promotion-block';
import { flatReplyToMap } from '../../core/model/parse/sentinel';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import {
  masterChosenBySentinels,
  masterOf,
  observedRole,
  promotedReplicaIn,
  sentinelViewsOf,
} from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import type { RedisServerAccess } from '../../core/monitor/monitor-interfaces';
import { cancelableDelay } from '../../core/wait';
import { CONFIG_REWRITE_COMMAND } from '../nodes/commands';
import { undisputedMasterOf } from '../nodes/master-status';
import { hasNodeReachedPosition, readPromotionBlockSetting } from '../nodes/node-state';
import type { OperationScope, TopologyOperationScope } from '../nodes/operation-scope';
import type { Remark } from '../nodes/remark';
import { isServerRequestError } from '../nodes/server-errors';
import { awaitAllThenThrow, waitWithProgress } from '../nodes/wait';

interface ReleasePromotionBlocksOptions {
  /** How long to wait for a master to be back or replaced, in ms. By default, it is only checked once. */
  readonly waitMs?: number;
  /** Ids of stopped masters whose last writes the user has given up. */
  readonly replacedMasterIds?: readonly string[];
  /** Ids of replicas that were blocked only for the moment of a start, and lack nothing. */
  readonly upToDateReplicaIds?: readonly string[];
}

/**
 * Restores the settings that promotion-blocks.ts has changed, wherever no failover can lose data any longer, whichever
 * process changed them. The caller has the topology's lock. If it is canceled, it only stops waiting.
 * @returns remarks on the running nodes that stay blocked
 * @throws Failure
 */
export async function releasePromotionBlocks(
  { monitor, operation }: OperationScope,
  topologyId: string,
  {
    waitMs = 0,
    replacedMasterIds: replaced = [],
    upToDateReplicaIds = [],
  }: ReleasePromotionBlocksOptions = {},
): Promise<Remark[]> {
  const engine = await monitor.connect();
  const containerIds = monitor.store.get(topologyId)?.nodes.flatMap(({ container }) => container?.id ?? []);
  let isWaitReported = false;
  for (const deadline = performance.now() + waitMs; ; await cancelableDelay(200)) {
    const records = await readShutdownRecords(engine, topologyId, containerIds);
    if (records.length === 0) return [];
    const topology = await monitor.queryNodesOrThrow(topologyId, { relist: true });
    const topologyScope = { monitor, topology, operation };
    const stoppedMasters = stoppedMasterRecordsIn(records);
    await operation.assertLockHeld?.();
    const remainingRemarks = await awaitAllThenThrow(
      promotionBlocksIn(records).map(async (promotionBlock): Promise<Remark[]> => {
        const node = topology.nodes.find(({ id }) => id === promotionBlock.node);
        if (
          node
            ? !isRunningOrPaused(node)
            : topology.missingParts?.nodes.some(({ id }) => id === promotionBlock.node)
        )
          return [];
        const stoppedMaster = stoppedMasters.find(({ lagging }) => lagging.includes(promotionBlock.node));
        const isUpToDate = upToDateReplicaIds.includes(promotionBlock.node);
        const remark =
          node &&
          (await releasePromotionBlock({
            ...topologyScope,
            node,
            promotionBlock,
            stoppedMasterRecord: stoppedMaster,
            isUpToDate,
          }));
        if (!remark) await removeShutdownRecord(engine, promotionBlock);
        return remark ? [remark] : [];
      }),
    );
    for (const stoppedMaster of stoppedMasters)
      if (replaced.includes(stoppedMaster.node) || isMasterBackOrReplaced(stoppedMaster, topology))
        await removeShutdownRecord(engine, stoppedMaster);
    for (const consent of records.filter((one) => one.kind === 'consent')) {
      const node = [...topology.nodes, ...(topology.missingParts?.nodes ?? [])].find(
        ({ id, container }) => id === consent.node || (container && container.id === consent.container),
      );
      if (!node || isRunningOrPaused(node)) await removeShutdownRecord(engine, consent);
    }
    if (remainingRemarks.flat().length === 0 || performance.now() >= deadline || operation.signal.aborted)
      return remainingRemarks.flat();
    const blockedNodes = topology.nodes.filter(({ id }) =>
      remainingRemarks.flat().some(({ node }) => node === id),
    );
    if (!isWaitReported)
      operation.reportStep(
        text('Waiting until {0} may be promoted again', joinFirstThreeNames(blockedNodes)),
      );
    isWaitReported = true;
  }
}

/**
 * {@link releasePromotionBlocks} for an operation whose own failure is the one to report. `status` shows what stays
 * blocked.
 */
export async function releasePromotionBlocksAfterFailure(
  scope: OperationScope,
  topologyId: string,
): Promise<Remark[]> {
  const { monitor } = scope;
  const warn = warnOnError(monitor.log, 'what holds off a failover was not set back');
  return (await releasePromotionBlocks(scope, topologyId).catch(warn)) ?? [];
}

/** Whether a stopped master is back or gone, or has been replaced by a replica that had all its writes. */
function isMasterBackOrReplaced(
  { node: id, complete }: StoppedMasterRecord,
  topology: TopologySnapshot,
): boolean {
  const node = [...topology.nodes, ...(topology.missingParts?.nodes ?? [])].find((one) => one.id === id);
  if (!node || observedRole(node)) return true;
  return topology.nodes.some((one) => complete.includes(one.id) && observedRole(one) === 'master');
}

/** A node that is up, with its promotion block. */
interface BlockedNodeScope extends TopologyOperationScope {
  readonly node: NodeSnapshot;
  readonly promotionBlock: PromotionBlock;
  /** The stop of a master whose writes it may lack. */
  readonly stoppedMasterRecord: StoppedMasterRecord | undefined;
  /** Whether the node was blocked only for the moment of a start. */
  readonly isUpToDate: boolean;
}

/** @returns a remark if the node stays blocked */
async function releasePromotionBlock(topologyScope: BlockedNodeScope): Promise<Remark | undefined> {
  const { monitor, topology, node, promotionBlock } = topologyScope;
  const setting = `${promotionBlock.setting} ${PROMOTION_BLOCK_VALUES[promotionBlock.setting]}`;
  try {
    const connection = await monitor.connectionTo(node.id);
    if (
      (await readPromotionBlockSetting(connection, promotionBlock)) !==
      PROMOTION_BLOCK_VALUES[promotionBlock.setting]
    )
      return undefined;
    if (promotionBlock.masterName !== undefined) {
      // With its own timeout, a sentinel that has not yet heard from a master that is back would take it for down at once.
      if (masterChosenBySentinels(topology) && !hasPromotedReplica(node))
        await waitForSentinelReconnection(topologyScope, node, promotionBlock.masterName);
    } else if (!(await mayBePromoted(topologyScope)))
      return { node: node.id, what: staysBlockedRemark(node, setting, topology) };
    await connection.run(promotionBlockCommand(promotionBlock, promotionBlock.value));
    if (promotionBlock.masterName === undefined && (await isBlockInConfigFile(topologyScope)))
      await connection.run(CONFIG_REWRITE_COMMAND);
    return undefined;
  } catch (error) {
    if (!isServerRequestError(error)) throw error;
    const what = text(
      '{0} still has the setting {1}, which holds off a failover ({2}). Use {3} to set it back.',
      node.name,
      setting,
      errorMessage(error),
      userActionTitle('repair'),
    );
    return { node: node.id, what };
  }
}

/** Until its failover ends, such a sentinel watches the old master, which may never answer. */
const hasPromotedReplica = (sentinel: NodeSnapshot): boolean =>
  promotedReplicaIn(sentinelViewsOf(sentinel)[0]) !== undefined;

function staysBlockedRemark(replica: NodeSnapshot, setting: string, topology: TopologySnapshot): Text {
  const master = masterOf(replica, topology);
  return text(
    '{0} lacks data that its master has, so it is not promoted ({1}) until that master is back or replaced. To keep that data, use {2}. To promote it and lose that data, use {3}.',
    replica.name,
    setting,
    userActionTitle(master && isPaused(master) ? 'unpauseNode' : 'startAll'),
    userActionTitle('failover'),
  );
}

async function mayBePromoted({
  monitor,
  topology,
  node: replica,
  stoppedMasterRecord: stop,
  isUpToDate,
}: BlockedNodeScope): Promise<boolean> {
  if (isUpToDate || undisputedMasterOf(replica, topology)) return true;
  const container = topology.nodes.find(({ id }) => id === stop?.node)?.container;
  if (!stop || stop.hasOpenSlots || !container) return false;
  // If Docker has started that master since, it may have accepted further writes.
  const details = await inspectContainer(await monitor.connect(), container.id).catch(ignoreNotFound);
  return (
    details?.State.StartedAt === stop.startedAt && hasNodeReachedPosition(monitor, replica, stop.position)
  );
}

/** Sentinels that give a replica another master make it rewrite its file, which then has our value. */
async function isBlockInConfigFile({
  monitor,
  node: { container },
  promotionBlock: { setting },
}: BlockedNodeScope): Promise<boolean> {
  const startup = container && (await readServerStartup(await monitor.connect(), container.id));
  return (
    startup?.configFile !== undefined &&
    lastDirectiveArgs(setting, startup.directives)?.[0] === PROMOTION_BLOCK_VALUES[setting]
  );
}

/** A sentinel tries to reconnect once a second, but gives up an attempt at an unused address only after 15 s. */
const RECONNECT_TIMEOUT_MS = 18_000;

/** A sentinel keeps a silent connection for half of down-after-milliseconds, so our block makes it try again later. */
const BLOCKED_RECONNECT_TIMEOUT_MS = Number(PROMOTION_BLOCK_VALUES['down-after-milliseconds']) / 2 + 5000;

/** Waits, for a while, until a sentinel's ping to its master was answered. @throws Failure, and connection errors */
export async function waitForSentinelReconnection(
  { monitor, operation: { reportStep: step, signal } }: OperationScope<RedisServerAccess>,
  sentinel: NodeSnapshot,
  masterName: string,
): Promise<void> {
  await waitWithProgress(
    step,
    text('Waiting for {0} to reconnect to its master', sentinel.name),
    async () => {
      const connection = await monitor.connectionTo(sentinel.id);
      for (const startedAt = performance.now(); ; await cancelableDelay(25)) {
        const master = flatReplyToMap(await connection.run(['SENTINEL', 'MASTER', masterName]));
        if (master?.get('last-ping-sent') === '0' && !master.get('flags')?.includes('disconnected')) return;
        if (performance.now() - startedAt < RECONNECT_TIMEOUT_MS) continue;
        const isPromotionBlocked =
          master?.get('down-after-milliseconds') === PROMOTION_BLOCK_VALUES['down-after-milliseconds'];
        const unresponsiveMs = Number(master?.get('last-ping-reply'));
        const willRetry =
          isPromotionBlocked &&
          unresponsiveMs >= RECONNECT_TIMEOUT_MS &&
          unresponsiveMs < BLOCKED_RECONNECT_TIMEOUT_MS;
        if (!willRetry || signal.aborted) return;
      }
    },
  );
}
