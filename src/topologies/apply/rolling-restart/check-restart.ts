import { posix } from 'node:path';
import { readShutdownRecords } from '../../../core/docker/records/shutdown-records';
import { changedDirectives } from '../../../core/model/config/edit';
import { promotionBlocksIn } from '../../../core/model/copies/shutdown-record';
import { Failure } from '../../../core/model/failure';
import { formatBytes } from '../../../core/model/format';
import { withUntestedVersionAdvice } from '../../../core/model/images/untested-version';
import { NEVER_ABORTED } from '../../../core/model/operation-context';
import { assertLossAccepted } from '../../../core/model/refuse-loss';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { dataNodes, requireContainer, topologyStructure, usesTls } from '../../../core/model/topology';
import { getOrCreate } from '../../../core/model/util/collections';
import { readLoadedModules } from '../../backup/restore/modules';
import {
  readDumpFileLocation,
  removeDumpUnlessSavePoints,
  waitForBgsave,
  waitUntilNotSaving,
} from '../../data-files/consistent-save';
import { checkPlannedFailover } from '../../failover/check-readiness';
import { assertNoOpenSlots, planFailover } from '../../failover/plan-failover';
import { CONFIG_REWRITE_COMMAND } from '../../nodes/commands';
import { isFullCache } from '../../nodes/memory-limits';
import { readNodeInfo } from '../../nodes/node-state';
import type { OperationScope } from '../../nodes/operation-scope';
import { readServerMemory } from '../../nodes/read-memory';
import { wrapServerError } from '../../nodes/server-errors';
import { awaitAllThenThrow } from '../../nodes/wait';
import { assertImageSupportsTls, ensureImage, readServerVersion } from '../../servers/inspect-image';
import type { SettingValues } from '../../servers/node-change';
import { isDataNode, needsImageChange, type RollingRestartChange } from '../../servers/node-change';
import {
  configAfterChange,
  findNodesLackingChange,
  readConfigValues,
  readNodeConfig,
} from '../../servers/node-config';
import { readContainerImageName } from '../../servers/running-image';
import { DATA_LOAD_TIMEOUT_MS, type TemporaryServer } from '../../servers/temporary-server';
import {
  isolateConfForTrial,
  TRIAL_DIR,
  TRIAL_OVERRIDDEN_DIRECTIVES,
  TrialFilesRejectedFailure,
  TrialServerExitFailure,
  type TrialServerOptions,
  UNTESTED_CHANGE_MESSAGE,
  withTrialServer,
} from '../../servers/trial-server';
import { createLiveConfigReader } from './live-config';
import { findNodesWithInterruptedFailover } from './restart-failover';
import {
  distinctTexts,
  mastersWithoutReplicas,
  nodesToRestart,
  type RestartTestResult,
  stoppedNodes,
} from './restart-plan';
import { findRollbackStateForImage } from './rollback-state';
import { type RollingRestartScope, waitUntilSafeToRestart } from './rolling-restart-scope';
import {
  planSettingsTransfers,
  type SettingsTransfer,
  settingsTransferRemarks,
  withTransferredSettings,
} from './transfer-settings';

/**
 * Tries a change on temporary servers with copies of the nodes' configuration and data, and then tries the old image on
 * what those write. The nodes themselves only write a snapshot, for which the topology must be locked.
 * @throws Failure if the change is impossible; LossNotAcceptedFailure, Cancelled
 */
export async function testRollingRestart(
  { monitor, operation }: OperationScope,
  topologyId: string,
  change: RollingRestartChange,
): Promise<RestartTestResult> {
  const engine = await monitor.connect();
  const queriedTopology = await monitor.queryNodesOrThrow(topologyId, { relist: true });
  assertCreatedHereAndComplete(queriedTopology);
  if (change.image !== undefined) {
    await ensureImage(engine, change.image, operation);
    await readServerVersion(engine, change.image, operation.signal);
    if (usesTls(queriedTopology)) await assertImageSupportsTls(engine, change.image, operation.signal);
  }
  // An interrupted restart may have left a replica that cannot be promoted yet. The restart sets that back first.
  const isInterrupted =
    promotionBlocksIn(await readShutdownRecords(engine, queriedTopology.id)).length > 0 ||
    (await findNodesWithInterruptedFailover(engine, queriedTopology)).length > 0;
  if (stoppedNodes(queriedTopology).length > 0 || isInterrupted) {
    const remark = text(
      'The change has not been tested yet. It will be tested once all nodes are running again, before any node is restarted.',
    );
    return { canDowngrade: undefined, consequences: [remark] };
  }
  const outdatedIds = new Set(
    queriedTopology.nodes.filter((node) => needsImageChange(node, change)).map(({ id }) => id),
  );
  operation.reportStep(text('Checking {0}', queriedTopology.name));
  const topology = await waitUntilSafeToRestart(monitor, queriedTopology, outdatedIds, operation.signal);
  return testChange({ monitor, topology, change, operation }).catch(async (error: unknown) => {
    if (error instanceof TrialServerExitFailure && change.image !== undefined)
      throw withUntestedVersionAdvice(
        error,
        change.image,
        await readServerVersion(engine, change.image, NEVER_ABORTED),
      );
    throw wrapServerError(UNTESTED_CHANGE_MESSAGE, error);
  });
}

/** @throws Failure */
export function assertCreatedHereAndComplete({ origin, state, name }: TopologySnapshot): void {
  if (origin !== 'created' || state !== 'complete')
    throw new Failure(text('{0} cannot be changed: it is incomplete, or was created elsewhere.', name));
}

async function testChange(rollout: RollingRestartScope): Promise<RestartTestResult> {
  const { monitor, topology, change } = rollout;
  const { trialOptionsByNodeId: trials, revertingIds, settings } = await testConfigurations(rollout);
  const pendingIds = await findNodesLackingChange(monitor, topology, change, settings);
  const transfers = await planSettingsTransfers(rollout, pendingIds);
  const remarks = transfers.flatMap(settingsTransferRemarks);
  const dataTrials: { readonly trial: TrialServerOptions; readonly master: NodeSnapshot }[] = [];
  for (const { master, replicas } of topologyStructure(topology).shards) {
    if (!master) continue;
    if (pendingIds.has(master.id)) await assertRestartable(rollout, master, settings, transfers);
    const shardNodes = [master, ...replicas].filter(({ id }) => pendingIds.has(id) && !revertingIds.has(id));
    if (shardNodes.length > 0)
      remarks.push(...(await rejectedWritesRemarks(rollout, master, replicas.length)));
    // One node for each format in which the shard's data is stored; a replica if possible, to spare the master a fork.
    for (const node of new Map(shardNodes.map((one) => [requireContainer(one).image, one])).values()) {
      const trial = trials.get(node.id);
      if (trial) dataTrials.push({ trial, master });
    }
  }
  const firstDowngradeTests = new Map<string, Promise<DowngradeResult>>();
  const results = await inBatches(dataTrials, await concurrentTrialLimit(rollout), ({ trial, master }) =>
    testDataLoading(rollout, trial, master, firstDowngradeTests),
  );
  const downgrade =
    results.find(({ downgrade }) => downgrade?.isPossible === false)?.downgrade ??
    results.find(({ downgrade }) => downgrade)?.downgrade;
  const snapshotNodes = results.map(({ sourceNodeName: source }) => source).join(', ');
  const allRemarks = [
    ...results.flatMap((result) => result.notes),
    ...(downgrade ? [downgrade.remark] : []),
    ...remarks,
  ];
  return {
    canDowngrade: downgrade?.isPossible,
    consequences: distinctTexts(allRemarks),
    trialRemarks: distinctTexts([
      ...results.map(({ image }) =>
        text('A temporary server with {0} has loaded the configuration and the data.', image),
      ),
      ...(snapshotNodes
        ? [text('For this test, these nodes wrote a snapshot (BGSAVE): {0}.', snapshotNodes)]
        : []),
    ]),
    reportedSettings: settings,
  };
}

/** More servers that start at once only compete for the processor. */
const MAX_CONCURRENT_TRIALS = 4;

/** The results, and the error that is thrown, follow the order of the items, so that they are the same in every run. */
async function inBatches<T, R>(
  items: readonly T[],
  size: number,
  action: (item: T) => Promise<R>,
): Promise<R[]> {
  const results: R[] = [];
  for (let i = 0; i < items.length; i += size)
    results.push(...(await awaitAllThenThrow(items.slice(i, i + size).map(action))));
  return results;
}

/** A trial holds two more copies of a node. Together with the nodes, the trials stay within half of the engine's memory. */
async function concurrentTrialLimit({ monitor, topology }: RollingRestartScope): Promise<number> {
  const infos = await awaitAllThenThrow(
    dataNodes(topology).map((node) => readNodeInfo(monitor, node, 'memory')),
  );
  const bytes = (field: string): number[] => infos.map((info) => Number(info.get(field)));
  const sizes = bytes('used_memory_rss');
  const spareBytes =
    Math.min(...bytes('total_system_memory')) / 2 - sizes.reduce((sum, size) => sum + size, 0);
  return Math.min(MAX_CONCURRENT_TRIALS, Math.max(1, Math.floor(spareBytes / (2 * Math.max(...sizes))) || 1));
}

interface ConfigurationTestResult {
  readonly trialOptionsByNodeId: ReadonlyMap<string, TrialServerOptions>;
  /** Ids of the replicas that go back to their previous image. They copy their master instead of loading their files. */
  readonly revertingIds: ReadonlySet<string>;
  readonly settings: SettingValues;
}

/** Nodes that differ only in their address and role are tried once. */
async function testConfigurations(rollout: RollingRestartScope): Promise<ConfigurationTestResult> {
  const { monitor, topology, change, operation } = rollout;
  const engine = await monitor.connect();
  const directives = change.config
    ? changedDirectives(change.config).filter((name) => !TRIAL_OVERRIDDEN_DIRECTIVES.includes(name))
    : [];
  const trials = new Map<string, TrialServerOptions>();
  const trialsByConfig = new Map<string, TrialServerOptions>();
  const revertingIds = new Set<string>();
  const liveConfigOf = createLiveConfigReader(rollout);
  for (const node of nodesToRestart(topology, change)) {
    const rollbackState = await findRollbackStateForImage(engine, topology, node, change);
    if (rollbackState) revertingIds.add(node.id);
    const image = change.image ?? (await readContainerImageName(engine, requireContainer(node).id));
    const files = rollbackState ?? (await liveConfigOf(node));
    const config = await configAfterChange(engine, topology.spec, node, files, change, rollbackState?.image);
    const trial = { topology, node, image, config };
    trials.set(node.id, trial);
    const configKey = [image, ...isolateConfForTrial(config.conf, 0).split('\n').sort()].join('\n');
    if (!trialsByConfig.has(configKey)) trialsByConfig.set(configKey, trial);
  }
  const reportedSettings = await inBatches([...trialsByConfig.values()], MAX_CONCURRENT_TRIALS, (trial) => {
    const { node, image } = trial;
    operation.reportStep(text('Testing the configuration of {0} with the image {1}', node.name, image));
    return withTrialServer(monitor, trial, operation.signal, async (server) => {
      await server.connection.run(['PING']);
      if (!isDataNode(node)) return undefined;
      await assertRequiredCommandsExist(server);
      return readConfigValues(server.connection, directives);
    });
  });
  return {
    trialOptionsByNodeId: trials,
    revertingIds,
    settings: reportedSettings.findLast(Boolean) ?? new Map(),
  };
}

/** The commands that a rolling restart and replication need. `rename-command` can take them away. */
const REQUIRED_COMMANDS = [
  'CONFIG',
  'INFO',
  'ROLE',
  'CLIENT',
  'CLUSTER',
  'REPLICAOF',
  'PSYNC',
  'REPLCONF',
  'SAVE',
  'BGSAVE',
];

async function assertRequiredCommandsExist({ connection }: TemporaryServer): Promise<void> {
  const commandInfo = await connection.run(['COMMAND', 'INFO', ...REQUIRED_COMMANDS]);
  const missing = REQUIRED_COMMANDS.filter((_, i) => !(Array.isArray(commandInfo) && commandInfo[i]));
  if (missing.length > 0)
    throw new Failure(
      text('The change would remove commands that are needed to manage the nodes: {0}', missing.join(', ')),
      {
        next: text('No node was changed. Correct or remove the setting, or choose another image.'),
      },
    );
}

/** Settings that decide which files a server loads. */
const DATA_FILE_SETTINGS = ['appendonly', 'dbfilename', 'appendfilename', 'appenddirname'];

/** A master has to be able to fail over or, without replicas, to find its data again. */
async function assertRestartable(
  rollout: RollingRestartScope,
  master: NodeSnapshot,
  settings: SettingValues,
  transfers: readonly SettingsTransfer[],
): Promise<void> {
  const { monitor, topology } = rollout;
  assertNoOpenSlots(master, topology);
  if (mastersWithoutReplicas(topology).includes(master)) {
    const currentValues = await readConfigValues(await monitor.connectionTo(master.id), DATA_FILE_SETTINGS);
    const changedSetting = DATA_FILE_SETTINGS.find(
      (name) => settings.has(name) && settings.get(name) !== currentValues.get(name),
    );
    if (changedSetting === undefined) return;
    throw new Failure(
      text(
        '{0} might not find its data after a restart with a different value for {1}',
        master.name,
        changedSetting,
      ),
      {
        next: text('No node was changed. Add a replica first.'),
      },
    );
  }
  const plan = planFailover(topology, master.id);
  if (plan.kind === 'cannot')
    throw new Failure(text('The master of {0} cannot be failed over: {1}', topology.name, plan.why));
  await checkPlannedFailover(rollout, plan, (replica) => withTransferredSettings(transfers, replica));
}

async function rejectedWritesRemarks(
  { monitor }: RollingRestartScope,
  master: NodeSnapshot,
  replicaCount: number,
): Promise<Text[]> {
  const name = 'min-replicas-to-write';
  const minReplicasToWrite = Number(
    (await readConfigValues(await monitor.connectionTo(master.id), [name])).get(name),
  );
  return replicaCount > 0 && minReplicasToWrite >= replicaCount
    ? [
        text(
          'Writes are rejected while a replica restarts, because min-replicas-to-write is {0}.',
          minReplicasToWrite,
        ),
      ]
    : [];
}

interface DowngradeResult {
  readonly isPossible: boolean;
  readonly remark: Text;
}

interface DataTrialResult {
  /** The name of the node whose snapshot was tried. */
  readonly sourceNodeName: string;
  readonly image: string;
  readonly notes: readonly Text[];
  /** Undefined if the image stays. */
  readonly downgrade: DowngradeResult | undefined;
}

/** @param firstDowngradeTests the first test of a downgrade to each image */
async function testDataLoading(
  rollout: RollingRestartScope,
  trial: TrialServerOptions,
  master: NodeSnapshot,
  firstDowngradeTests: Map<string, Promise<DowngradeResult>>,
): Promise<DataTrialResult> {
  const { monitor, operation } = rollout;
  const { node, image } = trial;
  const { signal } = operation;
  operation.reportStep(text('Testing whether the image {1} can load the data of {0}', node.name, image));
  const source = { name: node.name, connection: await monitor.connectionTo(node.id) };
  const dump = await readDumpFileLocation(source);
  try {
    await waitUntilNotSaving(source, signal);
    await source.connection.run(['BGSAVE']);
    await waitForBgsave(source, signal);
    const snapshot = { container: requireContainer(node).id, path: posix.join(dump.folder, dump.file) };
    return await withTrialServer(monitor, { ...trial, rdbFile: snapshot }, signal, async (server) => {
      const trialModules = (await readLoadedModules(server)).map(({ name }) => name);
      const lostModules = (await readLoadedModules(source)).filter(
        ({ name, loadArgs }) => loadArgs.length > 0 && !trialModules.includes(name),
      );
      const remarks = [
        ...lostModules.map(({ name }) => text('The module {0} will no longer be loaded.', name)),
        ...(await assertEnoughMemory(rollout, server, master)),
      ];
      if (!needsImageChange(node, { image }))
        return { sourceNodeName: node.name, image, notes: remarks, downgrade: undefined };
      const testDowngrade = (): Promise<DowngradeResult> =>
        testDowngradeOnTrialServer(rollout, trial, server, dump.file);
      const oldImage = requireContainer(node).image;
      const isFirst = !firstDowngradeTests.has(oldImage);
      const firstResult = await getOrCreate(firstDowngradeTests, oldImage, testDowngrade);
      // One shard is enough to show that a downgrade is impossible. That it is possible depends on the data of each.
      const downgrade = isFirst || !firstResult.isPossible ? firstResult : await testDowngrade();
      return { sourceNodeName: node.name, image, notes: remarks, downgrade };
    });
  } finally {
    // Another operation may need the file to take the node's data through a restart.
    await operation.assertLockHeld?.();
    await removeDumpUnlessSavePoints(
      await monitor.connect(),
      requireContainer(node).id,
      source,
      dump,
      monitor.log,
    );
  }
}

/**
 * The same data may take more memory in another server.
 * @returns the loss, if it is accepted
 */
async function assertEnoughMemory(
  { monitor, operation }: RollingRestartScope,
  { name, connection }: TemporaryServer,
  master: NodeSnapshot,
): Promise<Text[]> {
  const currentMemory = await readServerMemory(await monitor.connectionTo(master.id));
  const { usedBytes: used, maxmemoryBytes: limit } = await readServerMemory(connection);
  if (limit === 0 || used <= limit) return [];
  // The temporary server has another policy, so that it keeps all keys.
  if (isFullCache({ ...currentMemory, maxmemoryBytes: limit }, [currentMemory]))
    return [text('The cache is full, so it goes on evicting keys ({0}).', currentMemory.evictionPolicy)];
  const loss = text(
    '{0} would need {1} of memory, more than its maxmemory of {2}, so keys would be evicted or writes rejected.',
    name,
    formatBytes(used),
    formatBytes(limit),
  );
  assertLossAccepted(operation, [loss], text('No node was changed. Raise the memory limit first.'));
  return [loss];
}

/** Starts the node's present image with the files that the new server writes. */
async function testDowngradeOnTrialServer(
  { monitor, topology, operation }: RollingRestartScope,
  { node, image }: TrialServerOptions,
  { connection, containerId }: TemporaryServer,
  dumpFile: string,
): Promise<DowngradeResult> {
  const engine = await monitor.connect();
  const oldImage = await readContainerImageName(engine, requireContainer(node).id);
  operation.reportStep(text('Testing a downgrade to {0}', oldImage));
  await connection.run(['SAVE'], DATA_LOAD_TIMEOUT_MS);
  await connection.run(CONFIG_REWRITE_COMMAND, DATA_LOAD_TIMEOUT_MS);
  const files = await readNodeConfig(engine, node, containerId, TRIAL_DIR);
  const config = await configAfterChange(engine, topology.spec, node, files, { image: oldImage }, image);
  const snapshot = { container: containerId, path: `${TRIAL_DIR}/${dumpFile}` };
  const trial = { topology, node, image: oldImage, config, rdbFile: snapshot };
  try {
    await withTrialServer(monitor, trial, operation.signal, async () => {});
    const remark = text(
      'You can downgrade later: {0} can read the data that {1} writes, as long as you use no newer features.',
      oldImage,
      image,
    );
    return { isPossible: true, remark };
  } catch (error) {
    if (!(error instanceof TrialFilesRejectedFailure)) throw error;
    const remark = text(
      'You cannot downgrade in place later, because {0} cannot read the data or the configuration that {1} writes ({2}).',
      oldImage,
      image,
      error.why ?? '',
    );
    return { isPossible: false, remark };
  }
}
