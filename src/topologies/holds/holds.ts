/**
 * Keeps sentinels or a cluster from a failover that would lose data. Each changed setting is recorded first, so that
 * `status` shows it and a later operation sets it back if this process dies.
 */

import type { Engine } from '../../core/docker/engine';
import {
  readTakeDownRecords,
  removeTakeDownRecord,
  writeTakeDownRecord,
} from '../../core/docker/records/take-down-records';
import { readServerStartup } from '../../core/docker/servers/read-startup';
import { editContainerFile } from '../../core/docker/servers/start-server';
import { lastDirectiveArgs } from '../../core/model/config/directives';
import { withConfigSetting } from '../../core/model/config/edit';
import { holdRecordsIn, holdSettingCommand } from '../../core/model/copies/take-down-record';
import { errorMessage, warnOnError } from '../../core/model/failure';
import { FAILOVER_HOLD_VALUES, type Hold } from '../../core/model/observed/hold';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { observedRole, requireContainer } from '../../core/model/topology';
import type { EngineAccess, ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { readHoldSetting } from '../nodes/node-state';
import { isServerRequestError } from '../nodes/server-errors';
import type { Task } from '../nodes/task';
import { settleAll } from '../nodes/wait';

/** Sentinels choose a replica by replies that are at most this old (sentinel.c, sentinelSendPeriodicCommands). */
export const SENTINEL_NOTICE_DELAY_MS = 1500;

/** Whether anything but the user promotes replicas in a topology. */
export const hasAutomaticFailover = ({ shape }: TopologySnapshot): boolean => shape !== 'replication';

const promotionBlockingSetting = ({ shape }: TopologySnapshot): Hold['setting'] =>
  shape === 'cluster' ? 'cluster-replica-no-failover' : 'replica-priority';

/**
 * Keeps a running replica from being promoted.
 * @returns why that is not possible; undefined if it worked, or was not needed
 * @throws Failure
 */
export const holdReplicaFromPromotion = (
  monitor: ServerAndContainerAccess,
  topology: TopologySnapshot,
  node: NodeSnapshot,
): Promise<string | undefined> =>
  applyHold(monitor, topology, node, { setting: promotionBlockingSetting(topology) });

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
    node.answer.kind === 'sentinel' ? node.answer.views.slice(0, 1).map((view) => ({ node, view })) : [],
  );
  const setting = 'down-after-milliseconds';
  const obstacles = await settleAll(
    sentinels.map(async ({ node, view: { masterName, downAfterMs } }) =>
      downAfterMs > Number(FAILOVER_HOLD_VALUES[setting])
        ? undefined
        : applyHold(monitor, topology, node, { setting, masterName }),
    ),
  );
  const sentinelCount = Math.max(0, ...sentinels.map(({ view }) => view.otherSentinels.length + 1));
  const unheldCount = sentinelCount - obstacles.filter((why) => why === undefined).length;
  return sentinels.length > 0 && sentinels.every(({ view }) => unheldCount < view.quorum);
}

const holdRecordOf = (
  { id }: TopologySnapshot,
  nodeId: string,
  change: Pick<Hold, 'setting' | 'masterName' | 'value'>,
): Hold => ({ kind: 'hold', topology: id, node: nodeId, ...change });

async function applyHold(
  monitor: ServerAndContainerAccess,
  topology: TopologySnapshot,
  node: NodeSnapshot,
  holdSetting: Pick<Hold, 'setting' | 'masterName'>,
): Promise<string | undefined> {
  try {
    const connection = await monitor.connectionTo(node.id);
    const value = await readHoldSetting(connection, holdSetting);
    // Either the user has set it, or an earlier hold has the value to go back to.
    if (value === FAILOVER_HOLD_VALUES[holdSetting.setting]) return undefined;
    const record = holdRecordOf(topology, node.id, { ...holdSetting, value });
    await writeTakeDownRecord(await monitor.connect(), topology, record);
    await connection.run(holdSettingCommand(record, FAILOVER_HOLD_VALUES[holdSetting.setting]));
    return undefined;
  } catch (error) {
    if (!isServerRequestError(error)) throw error;
    monitor.log.warn(`${node.name}: ${holdSetting.setting} could not be changed: ${errorMessage(error)}`);
    return errorMessage(error);
  }
}

/**
 * Makes a stopped replica start as one that is not promoted. The files of discovered topologies are the user's, so their
 * replicas can only be held once they run.
 * @throws Failure
 */
export async function barPromotionAtNextStart(
  { monitor, topology }: Task<EngineAccess>,
  node: NodeSnapshot,
): Promise<void> {
  if (topology.origin !== 'created' || observedRole(node)) return;
  const engine = await monitor.connect();
  const { id } = requireContainer(node);
  const { configFile, directives } = await readServerStartup(engine, id);
  const setting = promotionBlockingSetting(topology);
  const [value = setting === 'replica-priority' ? '100' : 'no'] =
    lastDirectiveArgs(setting, directives) ?? [];
  if (configFile === undefined || value.toLowerCase() === FAILOVER_HOLD_VALUES[setting]) return;
  // The value of an earlier hold may have been set at run time, and so be newer than that in the file.
  if (!holdRecordsIn(await readTakeDownRecords(engine, topology.id)).some((one) => one.node === node.id))
    await writeTakeDownRecord(engine, topology, holdRecordOf(topology, node.id, { setting, value }));
  const edit = (conf: string): string =>
    withConfigSetting(conf, { name: setting, value: FAILOVER_HOLD_VALUES[setting] });
  await editContainerFile(engine, id, configFile, edit, undefined);
}

/** For an operation that holds cluster replicas back by itself, so that `status` shows them if its process dies. */
export interface HoldRecorder {
  /** Neither method rejects: the hold matters more than its record. */
  add(nodeId: string, previousValue: string): Promise<void>;
  remove(nodeId: string): Promise<void>;
}

export function createClusterHoldRecorder(
  monitor: ServerAndContainerAccess,
  topology: TopologySnapshot,
): HoldRecorder {
  const setting = 'cluster-replica-no-failover';
  const createRecordUpdater =
    (update: (engine: Engine, record: Hold) => Promise<void>) =>
    (nodeId: string, value = 'no') =>
      monitor
        .connect()
        .then((engine) => update(engine, holdRecordOf(topology, nodeId, { setting, value })))
        .catch(warnOnError(monitor.log, 'the record of a held replica'));
  return {
    add: createRecordUpdater((engine, record) => writeTakeDownRecord(engine, topology, record)),
    remove: createRecordUpdater(removeTakeDownRecord),
  };
}
