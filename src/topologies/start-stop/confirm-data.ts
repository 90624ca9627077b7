import { errorMessage, Failure } from '../../core/model/failure';
import type { InfoFields } from '../../core/model/parse/info';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { findNodeByName, observedRole } from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import type { RedisServerAccess } from '../../core/monitor/monitor-interfaces';
import {
  checkDataAfterRestart,
  infoShowsPositionReached,
  type RestartDataVerdict,
  streamPositionFromInfo,
} from '../nodes/master-data';
import { readNodeInfo } from '../nodes/node-state';
import type { TopologyOperationScope } from '../nodes/operation-scope';
import { isServerRequestError } from '../nodes/server-errors';
import { shardOfNode } from '../nodes/shard-roles';
import { ConditionNotMet, waitUntil } from '../nodes/wait';
import { DATA_LOAD_TIMEOUT_MS } from '../servers/temporary-server';

/** A master just before it stopped. */
export interface MasterStateAtStop {
  readonly info: InfoFields;
  /** Whether it is certain that the master accepted no write after that. */
  readonly wereWritesPaused: boolean;
  /** The replicas that had all its writes. */
  readonly syncedReplicas: readonly NodeSnapshot[];
  readonly otherMasterIds: readonly string[];
}

/** A master is back, but it or its successor lacks data. */
export class DataNotLoadedFailure extends Failure {}

/**
 * Checks that a master that has been started again, or the replica that has replaced it, has all the data from before
 * the stop.
 * @returns a remark if it was replaced, or if that could not be checked
 * @throws DataNotLoadedFailure, Failure, Cancelled
 */
export async function verifyDataAfterRestart(
  scope: TopologyOperationScope<RedisServerAccess>,
  node: NodeSnapshot,
  stateAtStop: MasterStateAtStop,
): Promise<Text | undefined> {
  const { monitor } = scope;
  const uncheckedRemark = (why: string): Text =>
    text('{0} has restarted, but whether it has all of its data was not checked: {1}', node.name, why);
  try {
    const info = await readInfoOnceLoaded(scope, node);
    const topology = await monitor.queryNodesOrThrow(scope.topology.id);
    const shard = shardOfNode(topology, node.id);
    const syncedIds = stateAtStop.syncedReplicas.map(({ id }) => id);
    const successor =
      topology.nodes.find((one) => syncedIds.includes(one.id) && observedRole(one) === 'master') ??
      (shard?.master?.id === node.id ? undefined : shard?.master);
    // The node was a second master, and its start has compared it with the master that it now follows.
    if (
      successor &&
      stateAtStop.otherMasterIds.includes(successor.id) &&
      observedRole(findNodeByName(topology, node.id)) === 'replica'
    )
      return undefined;
    const verdict = successor
      ? checkSuccessorData(
          await readNodeInfo(monitor, successor),
          stateAtStop,
          syncedIds.includes(successor.id),
        )
      : checkDataAfterRestart(stateAtStop.info, info, stateAtStop.wereWritesPaused);
    if (verdict.kind === 'missing') throw dataNotLoadedFailure(node, successor, verdict.why);
    if (verdict.kind === 'unchecked') return uncheckedRemark('its counters do not show what it has loaded');
    return (
      successor &&
      text('{0} became master while {1} was down, and has all of its writes', successor.name, node.name)
    );
  } catch (error) {
    if (!isServerRequestError(error)) throw error;
    return uncheckedRemark(errorMessage(error));
  }
}

function readInfoOnceLoaded(
  { monitor, operation: { signal, reportStep: step } }: TopologyOperationScope<RedisServerAccess>,
  node: NodeSnapshot,
): Promise<InfoFields> {
  const check = async (): Promise<InfoFields | ConditionNotMet> => {
    const info = await readNodeInfo(monitor, node, 'all');
    return info.get('loading') === '1' ? new ConditionNotMet('loading:1') : info;
  };
  const options = { signal, reportStep: step, timeoutMs: DATA_LOAD_TIMEOUT_MS, pollIntervalMs: 200 };
  return waitUntil(text('{0} is loading its data', node.name), check, options);
}

/** @param wasSynced a replica that was compared key by key has all data, although its offset is lower */
function checkSuccessorData(
  info: InfoFields,
  stateAtStop: MasterStateAtStop,
  wasSynced: boolean,
): RestartDataVerdict {
  const position = streamPositionFromInfo(stateAtStop.info);
  if (wasSynced || infoShowsPositionReached(info, position)) return { kind: 'found' };
  return { kind: 'missing', why: `it has not received offset ${position.offset} of the replication history` };
}

const dataNotLoadedFailure = (
  node: NodeSnapshot,
  successor: NodeSnapshot | undefined,
  why: string,
): DataNotLoadedFailure =>
  new DataNotLoadedFailure(
    successor
      ? text('{0} became master while {1} was down, but lacks some of its writes', successor.name, node.name)
      : text('{0} has restarted, but did not load all of its data', node.name),
    {
      why,
      next: text(
        'Look at the node’s log. If you have a backup with the missing data, use {0}.',
        userActionTitle('restore'),
      ),
      remedies: ['showLog'],
    },
  );
