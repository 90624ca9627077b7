/**
 * A sentinel that enters TILT mode during a failover goes on with it 30 seconds later, even if the master is back by then
 * (sentinel.c, sentinelFailoverWaitStart). That master then accepts writes for ten more seconds, and they are lost.
 *
 * This is checked after the start, because a sentinel that hangs in DNS lookups of the stopped master cannot be asked before.
 */

import { isWaitingForDns } from '../../core/docker/networks/name-lookups';
import { errorMessage, Failure } from '../../core/model/failure';
import { isBeingDemotedBySentinels } from '../../core/model/health/node-health';
import { isRunningOrPaused } from '../../core/model/node-presence';
import { LockLostFailure, type OperationContext } from '../../core/model/operation-context';
import { flatReplyToMap } from '../../core/model/parse/sentinel';
import type { NodeSnapshot, SentinelView, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import {
  dataNodes,
  findNodeAt,
  findNodeByName,
  observedRole,
  onlyMaster,
  requireContainer,
  sentinelNodes,
} from '../../core/model/topology';
import type { RedisServerAccess } from '../../core/monitor/monitor-interfaces';
import { DNS_LOOKUP_TIMEOUT_MS } from '../../core/redis/dns-stall-detector';
import { isFailoverBeforePromotion, sentinelResetCommand } from '../failover/sentinel-reset';
import type { OperationScope, TopologyOperationScope } from '../nodes/operation-scope';
import type { Remark } from '../nodes/remark';
import { isExpectedError } from '../nodes/server-errors';
import { awaitAllThenThrow, ConditionNotMet, waitUntil } from '../nodes/wait';
import { runLockedStep } from '../operations/locks';

/**
 * Cancels suspended failovers, if the master or a paused sentinel has just come back.
 * @returns a remark for each failover that was canceled, or may still go on
 * @throws Failure, Cancelled
 */
export async function cancelSuspendedFailovers(
  topologyScope: TopologyOperationScope,
  startedIds: readonly string[],
): Promise<Remark[]> {
  const { monitor, topology: topologyBefore, operation } = topologyScope;
  const topology = await monitor.queryNodesOrThrow(topologyBefore.id);
  // No failover outlasts a restart of its sentinel.
  const sentinelIds = sentinelNodes(topologyBefore)
    .filter(isRunningOrPaused)
    .map(({ id }) => id);
  const runningMaster = sentinelIds.some((id) => startedIds.includes(id)) ? onlyMaster(topology) : undefined;
  const masterIds = runningMaster ? [runningMaster.id] : startedIds;
  const masters = possibleMasters(topology, masterIds);
  const [firstMaster] = masters;
  if (!firstMaster) return [];
  const check = async (sentinel: NodeSnapshot): Promise<Text | undefined> => {
    try {
      const view = await waitForSuspendedFailover(topologyScope, topologyBefore.id, sentinel, masterIds);
      if (!view) return undefined;
      const runCancel = (lockedOperation: OperationContext): Promise<Text> =>
        cancelFailover({ monitor, operation: lockedOperation }, sentinel, view);
      return await runLockedStep(operation, runCancel);
    } catch (error) {
      if (error instanceof LockLostFailure || !isExpectedError(error)) throw error;
      return mayContinueRemark(sentinel, errorMessage(error));
    }
  };
  const sentinelsToCheck = topology.nodes.filter(
    (node) => sentinelIds.includes(node.id) && mayHaveSuspendedFailover(node),
  );
  const messages = await awaitAllThenThrow(sentinelsToCheck.map(check));
  for (const master of masters)
    if (startedIds.includes(master.id) && isBeingReplaced(master, topology))
      messages.push(
        text(
          '{0} is back as a master, but the sentinels are replacing it. If they demote it, the writes that it has accepted since the promotion are lost.',
          master.name,
        ),
      );
  return messages.flatMap((what) => (what ? { node: firstMaster.id, what, reportsFateOfData: true } : []));
}

/** A failover that is not suspended moves too fast to be canceled safely. */
const isBeingReplaced = (master: NodeSnapshot, topology: TopologySnapshot): boolean =>
  isBeingDemotedBySentinels(master, topology) ||
  (observedRole(master) === 'master' &&
    topology.nodes
      .flatMap(({ pollResult }) =>
        pollResult.kind === 'sentinel' && !pollResult.isInTilt ? pollResult.masterViews : [],
      )
      .some(
        (view) => isFailingOver(view) && findNodeAt(topology, view.masterIp, view.masterPort) === master,
      ));

/** A node that has only just started has not told its role yet. */
const possibleMasters = (topology: TopologySnapshot, masterIds: readonly string[]): NodeSnapshot[] =>
  dataNodes(topology).filter(
    (node) =>
      masterIds.includes(node.id) && node.container?.state === 'running' && observedRole(node) !== 'replica',
  );

/** False also if waiting cannot help, as with a sentinel that is paused or rejects our login. */
function mayHaveSuspendedFailover({ container, pollResult }: NodeSnapshot): boolean {
  if (container?.state !== 'running' || container.isMachineUnreachable) return false;
  if (pollResult.kind === 'unreachable')
    return pollResult.reason === 'timeout' || pollResult.reason === 'route';
  if (pollResult.kind !== 'sentinel') return pollResult.kind === 'pending';
  // A discovered sentinel that answers for the first time has no views until the next listing.
  return (
    pollResult.isInTilt && (pollResult.masterViews.length === 0 || pollResult.masterViews.some(isFailingOver))
  );
}

const isFailingOver = ({ failoverState }: SentinelView): boolean => failoverState !== undefined;

/**
 * Waits until a sentinel either has no failover, or has heard from the master that it is about to replace. After a reset,
 * only that master can tell it of the replicas again.
 * @throws Failure, Cancelled
 */
function waitForSuspendedFailover(
  { monitor, operation: { signal, reportStep: step } }: OperationScope,
  topologyId: string,
  { id, name }: NodeSnapshot,
  masterIds: readonly string[],
): Promise<SentinelView | undefined> {
  let isUnresponsiveWithoutDnsLookup = false;
  const check = async (): Promise<SentinelView | ConditionNotMet | undefined> => {
    const currentTopology = await monitor.queryNodesOrThrow(topologyId, { relist: true });
    if (possibleMasters(currentTopology, masterIds).length === 0) return undefined;
    const sentinel = findNodeByName(currentTopology, id);
    const { pollResult } = sentinel;
    const failovers = pollResult.kind === 'sentinel' ? pollResult.masterViews.filter(isFailingOver) : [];
    if (failovers.length === 0 && !mayHaveSuspendedFailover(sentinel)) return undefined;
    if (pollResult.kind === 'unreachable') {
      // The sentinel was queried once more, because a DNS lookup could have ended just before we checked for one.
      if (isUnresponsiveWithoutDnsLookup) throw new Failure(text('{0} is not responding', name));
      isUnresponsiveWithoutDnsLookup = !(await isWaitingForDns(
        await monitor.connect(),
        requireContainer(sentinel).id,
      ));
    }
    if (pollResult.kind !== 'sentinel') return new ConditionNotMet(`${name} does not answer`);
    const masterPollResult = onlyMaster(currentTopology)?.pollResult;
    if (masterPollResult?.kind !== 'data') return new ConditionNotMet('there is not exactly one master');
    return (
      failovers.find(({ masterRunId }) => masterRunId === masterPollResult.server.runId) ??
      new ConditionNotMet(`${name} has not reached the master`)
    );
  };
  const options = { signal, reportStep: step, timeoutMs: DNS_LOOKUP_TIMEOUT_MS, pollIntervalMs: 500 };
  return waitUntil(text('Waiting for {0} to reconnect to its master', name), check, options);
}

/** @throws Failure, and connection errors */
async function cancelFailover(
  scope: OperationScope<RedisServerAccess>,
  sentinel: NodeSnapshot,
  { masterName }: SentinelView,
): Promise<Text> {
  const { monitor, operation } = scope;
  const connection = await monitor.connectionTo(sentinel.id);
  await operation.assertLockHeld?.();
  // TILT mode may have ended while we waited for the lock.
  const fields = flatReplyToMap(await connection.run(['SENTINEL', 'MASTER', masterName]));
  const state = fields?.get('failover-state') ?? 'none';
  if (!isFailoverBeforePromotion(state)) return mayContinueRemark(sentinel, `failover-state ${state}`);
  await connection.run(sentinelResetCommand(masterName));
  return text(
    '{0} would have finished an earlier failover after TILT mode, which loses writes now that the master is back. That failover was canceled with SENTINEL RESET, so the sentinel discovers the running nodes again.',
    sentinel.name,
  );
}

const mayContinueRemark = ({ name }: NodeSnapshot, why: string): Text =>
  text(
    '{0} may still finish a failover, although the master is back ({1}). Writes can be lost until that sentinel has left TILT mode and there is only one master, so keep your programs from writing until then.',
    name,
    why,
  );
