/**
 * Keeps sentinels or a cluster from a failover that would lose data. Each changed setting is recorded first, so that
 * `status` shows it and a later operation sets it back if this process dies.
 */

import type { Engine } from '../../core/docker/engine';
import {
  readShutdownRecords,
  removeShutdownRecord,
  writeShutdownRecord,
} from '../../core/docker/records/shutdown-records';
import { readServerStartup } from '../../core/docker/servers/read-startup';
import { editContainerFile } from '../../core/docker/servers/start-server';
import { lastDirectiveArgs } from '../../core/model/config/directives';
import { withConfigSetting } from '../../core/model/config/edit';
import { promotionBlockCommand, promotionBlocksIn } from '../../core/model/copies/shutdown-record';
import { errorMessage, warnOnError } from '../../core/model/failure';
import { PROMOTION_BLOCK_VALUES, type PromotionBlock } from '../../core/model/observed/promotion-block';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { observedRole, requireContainer } from '../../core/model/topology';
import type { EngineAccess, ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { readPromotionBlockSetting } from '../nodes/node-state';
import type { TopologyOperationScope } from '../nodes/operation-scope';
import { isServerRequestError } from '../nodes/server-errors';
import { awaitAllThenThrow } from '../nodes/wait';

/** Sentinels choose a replica by replies that are at most this old (sentinel.c, sentinelSendPeriodicCommands). */
export const SENTINEL_INFO_REFRESH_WAIT_MS = 1500;

/** Whether anything but the user promotes replicas in a topology. */
export const hasAutomaticFailover = ({ shape }: TopologySnapshot): boolean => shape !== 'replication';

const promotionBlockingSetting = ({ shape }: TopologySnapshot): PromotionBlock['setting'] =>
  shape === 'cluster' ? 'cluster-replica-no-failover' : 'replica-priority';

/**
 * Keeps a running replica from being promoted.
 * @returns why that is not possible; undefined if it worked, or was not needed
 * @throws Failure
 */
export const blockPromotion = (
  monitor: ServerAndContainerAccess,
  topology: TopologySnapshot,
  node: NodeSnapshot,
): Promise<string | undefined> =>
  applyPromotionBlock(monitor, topology, node, { setting: promotionBlockingSetting(topology) });

/**
 * Makes the sentinels wait for a master that is about to come back. If they promoted a replica just as it returns, it
 * would accept writes until they demote it, 8 s or more later, and these would be lost.
 * @returns whether too few sentinels are left that could begin a failover
 * @throws Failure
 */
export async function postponeSentinelFailover(
  monitor: ServerAndContainerAccess,
  topology: TopologySnapshot,
): Promise<boolean> {
  const sentinels = topology.nodes.flatMap((node) =>
    node.pollResult.kind === 'sentinel'
      ? node.pollResult.masterViews.slice(0, 1).map((view) => ({ node, view }))
      : [],
  );
  const setting = 'down-after-milliseconds';
  const obstacles = await awaitAllThenThrow(
    sentinels.map(async ({ node, view: { masterName, downAfterMs } }) =>
      downAfterMs > Number(PROMOTION_BLOCK_VALUES[setting])
        ? undefined
        : applyPromotionBlock(monitor, topology, node, { setting, masterName }),
    ),
  );
  const sentinelCount = Math.max(0, ...sentinels.map(({ view }) => view.otherSentinels.length + 1));
  const unheldCount = sentinelCount - obstacles.filter((why) => why === undefined).length;
  return sentinels.length > 0 && sentinels.every(({ view }) => unheldCount < view.quorum);
}

const promotionBlockOf = (
  { id }: TopologySnapshot,
  nodeId: string,
  change: Pick<PromotionBlock, 'setting' | 'masterName' | 'value'>,
): PromotionBlock => ({ kind: 'hold', topology: id, node: nodeId, ...change });

async function applyPromotionBlock(
  monitor: ServerAndContainerAccess,
  topology: TopologySnapshot,
  node: NodeSnapshot,
  blockSetting: Pick<PromotionBlock, 'setting' | 'masterName'>,
): Promise<string | undefined> {
  try {
    const connection = await monitor.connectionTo(node.id);
    const value = await readPromotionBlockSetting(connection, blockSetting);
    // Either the user has set it, or an earlier block has the value to go back to.
    if (value === PROMOTION_BLOCK_VALUES[blockSetting.setting]) return undefined;
    const record = promotionBlockOf(topology, node.id, { ...blockSetting, value });
    await writeShutdownRecord(await monitor.connect(), topology, record);
    await connection.run(promotionBlockCommand(record, PROMOTION_BLOCK_VALUES[blockSetting.setting]));
    return undefined;
  } catch (error) {
    if (!isServerRequestError(error)) throw error;
    monitor.log.warn(`${node.name}: ${blockSetting.setting} could not be changed: ${errorMessage(error)}`);
    return errorMessage(error);
  }
}

/**
 * Makes a stopped replica start as one that is not promoted. The files of discovered topologies are the user's, so their
 * replicas can only be blocked once they run.
 * @throws Failure
 */
export async function barPromotionAtNextStart(
  { monitor, topology }: TopologyOperationScope<EngineAccess>,
  node: NodeSnapshot,
): Promise<void> {
  if (topology.origin !== 'created' || observedRole(node)) return;
  const engine = await monitor.connect();
  const { id } = requireContainer(node);
  const { configFile, directives } = await readServerStartup(engine, id);
  const setting = promotionBlockingSetting(topology);
  const [value = setting === 'replica-priority' ? '100' : 'no'] =
    lastDirectiveArgs(setting, directives) ?? [];
  if (configFile === undefined || value.toLowerCase() === PROMOTION_BLOCK_VALUES[setting]) return;
  // The value of an earlier block may have been set at run time, and so be newer than that in the file.
  if (!promotionBlocksIn(await readShutdownRecords(engine, topology.id)).some((one) => one.node === node.id))
    await writeShutdownRecord(engine, topology, promotionBlockOf(topology, node.id, { setting, value }));
  const edit = (conf: string): string =>
    withConfigSetting(conf, { name: setting, value: PROMOTION_BLOCK_VALUES[setting] });
  await editContainerFile(engine, id, configFile, edit, undefined);
}

/**
 * For an operation that blocks cluster replicas' promotion by itself, so that `status` shows them if its process dies.
 */
export interface PromotionBlockRecorder {
  /** Neither method rejects: the block matters more than its record. */
  add(nodeId: string, previousValue: string): Promise<void>;
  remove(nodeId: string): Promise<void>;
}

export function createClusterPromotionBlockRecorder(
  monitor: ServerAndContainerAccess,
  topology: TopologySnapshot,
): PromotionBlockRecorder {
  const setting = 'cluster-replica-no-failover';
  const createRecordUpdater =
    (update: (engine: Engine, record: PromotionBlock) => Promise<void>) =>
    (nodeId: string, value = 'no') =>
      monitor
        .connect()
        .then((engine) => update(engine, promotionBlockOf(topology, nodeId, { setting, value })))
        .catch(warnOnError(monitor.log, 'the record of a held replica'));
  return {
    add: createRecordUpdater((engine, record) => writeShutdownRecord(engine, topology, record)),
    remove: createRecordUpdater(removeShutdownRecord),
  };
}
