import type { Engine } from '../../core/docker/engine';
import { replaceContainerFile } from '../../core/docker/files/file-owners';
import { readRegularFile } from '../../core/docker/files/files';
import { readServerStartup } from '../../core/docker/servers/read-startup';
import { applyConfigChange } from '../../core/model/config/edit';
import { findConfigSaveObstacle } from '../../core/model/config/saving';
import { errorMessage } from '../../core/model/failure';
import type { NodeRef } from '../../core/model/node-ref';
import { isLoadingData } from '../../core/model/poll-results/poll-results';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import type { ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { readStartConfigs } from '../nodes/start-config';
import { type FailoverStepLog, replicaWasLoadingRemark } from './switch-roles';

interface RejoinResult {
  /** Nodes that could not be reconfigured: paused, unreachable, or without a writable configuration file. */
  readonly unreconfiguredNodes: readonly NodeRef[];
  /** Restores the configuration of the nodes that were reconfigured. @throws Failure */
  undo(): Promise<void>;
}

/**
 * Reconfigures stopped nodes to start as replicas of the new master; an old master would otherwise return as a second
 * one. Failures are only logged.
 */
export async function reconfigureStoppedAsReplicas(
  monitor: ServerAndContainerAccess,
  topology: TopologySnapshot,
  unresponsiveNodes: readonly NodeRef[],
  master: NodeRef,
  stepLog: FailoverStepLog,
): Promise<RejoinResult> {
  const unreconfiguredNodes: NodeRef[] = [];
  const configRestorers: (() => Promise<void>)[] = [];
  const engine = await monitor.connect();
  for (const ref of unresponsiveNodes) {
    const node = topology.nodes.find((n) => n.id === ref.id);
    const isStopped = node?.container?.state === 'exited' || node?.container?.state === 'created';
    try {
      const restoreConfig =
        node &&
        isStopped &&
        (await mayRewriteConfig(monitor, topology, ref, master)) &&
        (await writeReplicaOfToConfig(engine, node.container.id, master));
      if (restoreConfig) {
        configRestorers.push(restoreConfig);
        stepLog.report(text('{0} will come back as a replica', ref.name));
        continue;
      }
    } catch (error) {
      monitor.log.warn(`${ref.name}: ${errorMessage(error)}`);
    }
    unreconfiguredNodes.push(ref);
  }
  const undo = async () => {
    for (const restoreConfig of configRestorers) await restoreConfig();
  };
  return { unreconfiguredNodes, undo };
}

/** Remarks on the nodes that could not be told of the new master, because they were loading. */
export const stillLoadingRemarks = (
  { nodes }: TopologySnapshot,
  unresponsiveNodes: readonly NodeRef[],
): Text[] =>
  nodes
    .filter((node) => isLoadingData(node) && unresponsiveNodes.some(({ id }) => id === node.id))
    .map(({ name }) => replicaWasLoadingRemark(name));

/**
 * Rewriting a file that other nodes share would make them replicas too, and a file that the command line overrides has
 * no effect.
 */
async function mayRewriteConfig(
  monitor: ServerAndContainerAccess,
  topology: TopologySnapshot,
  node: NodeRef,
  master: NodeRef,
): Promise<boolean> {
  if (topology.origin !== 'discovered') return true;
  const startConfig = (await readStartConfigs(monitor, topology)).get(node.id);
  const obstacle =
    startConfig &&
    findConfigSaveObstacle(startConfig, [{ name: 'replicaof', value: `${master.ip} ${master.port}` }]);
  return obstacle !== 'shared' && obstacle !== 'overridden';
}

/**
 * @returns a function that restores the old file; undefined when there was none to change
 * @throws Failure when the file cannot be written
 */
async function writeReplicaOfToConfig(
  engine: Engine,
  containerId: string,
  master: NodeRef,
): Promise<(() => Promise<void>) | undefined> {
  const { configFile } = await readServerStartup(engine, containerId);
  const file = configFile && (await readRegularFile(engine, containerId, configFile));
  if (!file) return undefined;
  const writeConfig = (content: Buffer) =>
    replaceContainerFile(engine, containerId, configFile, file, content);
  // latin1 preserves every byte: a password may not be valid UTF-8.
  const change = { directivesToRemove: ['replicaof'], linesToAdd: [`replicaof ${master.ip} ${master.port}`] };
  await writeConfig(Buffer.from(applyConfigChange(file.content.toString('latin1'), change), 'latin1'));
  return () => writeConfig(file.content);
}
