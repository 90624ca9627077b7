/** Finds what there is to heal: in the record, and on the nodes themselves, which still have a cut whose record is lost. */

import { type Engine, isBuiltInEngine } from '../../core/docker/engine';
import { readRegularFile } from '../../core/docker/files/files';
import { PARTITION_LOOPBACK_IP, readPartitionRules } from '../../core/docker/networks/partition-rules';
import {
  hasPartitionBindInConfig,
  type PartitionedNodeRun,
  type PartitionRecord,
  readCurrentContainerRun,
  readPartitionRecord,
} from '../../core/docker/records/partition-records';
import { DATA_CONF_PATH } from '../../core/model/config/node-paths';
import { isFailure, warnOnError } from '../../core/model/failure';
import { swarmMachinesOf } from '../../core/model/machines';
import { isRunningOrPaused } from '../../core/model/node-presence';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { dataNodes, hostOf, observedRole } from '../../core/model/topology';
import type { ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { awaitAllThenThrow } from '../nodes/wait';

export interface DetectedPartition {
  readonly record: PartitionRecord;
  /** False if the nodes have more of a cut than the stored record says. */
  readonly isFullyRecorded: boolean;
}

/** The addresses that a server binds to if its configuration has no `bind`. */
const DEFAULT_BIND = '* -::*';

interface NodeIsolation {
  readonly containerRun: PartitionedNodeRun;
  readonly blockedAddresses: readonly string[];
  /** The value to restore, if the node is cut off by `bind`. */
  readonly originalBind: string | undefined;
}

/** Changes nothing. @returns undefined if there is nothing to heal @throws Failure */
export async function detectPartition(
  monitor: ServerAndContainerAccess,
  topology: TopologySnapshot,
): Promise<DetectedPartition | undefined> {
  const engine = await monitor.connect();
  if (
    topology.origin !== 'created' ||
    swarmMachinesOf(topology.nodes).length > 0 ||
    (await isBuiltInEngine(engine))
  )
    return undefined;
  const [record, isolations] = await Promise.all([
    readPartitionRecord(engine, topology),
    awaitAllThenThrow(topology.nodes.map((node) => detectNodeIsolation(monitor, engine, topology, node))),
  ]);
  const isInRecord = ({
    containerRun: run,
    blockedAddresses: blocked,
    originalBind: bind,
  }: NodeIsolation): boolean =>
    (record?.nodes ?? []).some(
      ({ id, startedAt }) => id === run.id && (bind !== undefined || startedAt === run.startedAt),
    ) && blocked.every((ip) => record?.blocked.includes(ip));
  const unrecordedIsolations = isolations
    .filter((isolation) => isolation !== undefined)
    .filter((isolation) => !isInRecord(isolation));
  if (unrecordedIsolations.length === 0) return record && { record, isFullyRecorded: true };
  const partitionedNodes = unrecordedIsolations.map(({ containerRun: run }) => run);
  const respondingNodes = dataNodes(topology).filter(observedRole);
  return {
    isFullyRecorded: false,
    record: {
      // Nobody knows when the cut was made, but it was not before its containers started.
      since:
        record?.since ??
        Math.max(...partitionedNodes.map(({ startedAt }) => engine.toLocalTime(Date.parse(startedAt)))),
      nodes: [
        ...(record?.nodes ?? []).filter(
          ({ id }) => !partitionedNodes.some((partitionedNode) => partitionedNode.id === id),
        ),
        ...partitionedNodes,
      ],
      blocked: [
        ...new Set([
          ...(record?.blocked ?? []),
          ...unrecordedIsolations.flatMap(({ blockedAddresses: blocked }) => blocked),
        ]),
      ],
      bind:
        record?.bind ??
        unrecordedIsolations.find(({ originalBind: bind }) => bind !== undefined)?.originalBind,
      masters: record?.masters ?? [],
      // An interrupted heal may have paused any responding node, and a server does not report whether it is paused.
      paused:
        record?.paused ??
        (await awaitAllThenThrow(respondingNodes.map((node) => readCurrentContainerRun(engine, node)))),
    },
  };
}

/** A node that exits or is frozen just now cannot be asked, which must not keep the rest from being healed. */
async function detectNodeIsolation(
  monitor: ServerAndContainerAccess,
  engine: Engine,
  { nodes }: TopologySnapshot,
  node: NodeSnapshot,
): Promise<NodeIsolation | undefined> {
  const { container, intendedRole: intended } = node;
  if (!container) return undefined;
  const warnUnreadable = warnOnError(monitor.log, `looking for a cut on ${node.name}`, isFailure);
  // In a shared network, only `bind` can cut a node off, and never a sentinel.
  if (container.sharedNetwork && intended === 'sentinel') return undefined;
  const observedRules =
    container.state === 'running'
      ? await readPartitionRules(engine, container.id, node.port).catch(warnUnreadable)
      : undefined;
  if (!container.sharedNetwork) {
    const blocked = observedRules?.blocked.filter((ip) => nodes.some((other) => hostOf(other) === ip)) ?? [];
    return blocked.length > 0
      ? {
          containerRun: await readCurrentContainerRun(engine, node),
          blockedAddresses: blocked,
          originalBind: undefined,
        }
      : undefined;
  }
  if (isRunningOrPaused(node) && !observedRules?.usesBind) return undefined;
  const conf =
    (await readRegularFile(engine, container.id, DATA_CONF_PATH))?.content.toString('latin1') ?? '';
  if (!isRunningOrPaused(node) && !hasPartitionBindInConfig(conf)) return undefined;
  const savedBind = [...conf.matchAll(/^\s*bind\s+(.+?)\s*$/gim)].at(-1)?.[1];
  const bind =
    savedBind === undefined || savedBind.includes(PARTITION_LOOPBACK_IP) ? DEFAULT_BIND : savedBind;
  return {
    containerRun: await readCurrentContainerRun(engine, node),
    blockedAddresses: [],
    originalBind: bind,
  };
}
