import type { Application } from '../../core/application';
import { takeOverHelperContainer } from '../../core/docker/containers/helper-container';
import { Cancelled, errorMessage, Failure } from '../../core/model/failure';
import { isPaused, isPausedOrCutOff, isRunningOrPaused } from '../../core/model/node-presence';
import type { InterruptedDrill } from '../../core/model/observed/interrupted-drill';
import type { OperationContext } from '../../core/model/operation-context';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { joinTexts, type Text, text } from '../../core/model/text';
import type { NodeProvisioner } from '../../core/monitor/monitor-interfaces';
import { interruptedDrillsOf } from '../../topologies/find-topologies';
import type { OperationScope, TopologyOperationScope } from '../../topologies/nodes/operation-scope';
import type { Remark } from '../../topologies/nodes/remark';
import { wrapServerError } from '../../topologies/nodes/server-errors';
import { ConditionNotMet, waitUntil } from '../../topologies/nodes/wait';
import { runPartitionHeal } from '../../topologies/partition/run-heal';
import { runOperation } from '../../topologies/run-operation';
import { reconnectNode, startNodes, unpauseNodes } from '../../topologies/start-stop/lifecycle';
import { describeUndoProblems, undoTemporaryChanges } from '../../topologies/temporary-changes/undo-changes';
import {
  describeUndoneSettings,
  undoLeftoverChanges,
} from '../../topologies/temporary-changes/undo-leftover-changes';
import { FAULT_DEFINITIONS } from '../faults/faults';
import { DrillClientConnections, removeDrillKeys } from './drill-client';
import { endFault } from './inject-fault';

/** Clusters and sentinels that have lost a master need this long to agree on a new one. */
const NEW_MASTER_TIMEOUT_MS = 60_000;

/**
 * Undoes a failure drill whose process died: restores the node and deletes the keys of the drill's clients. If the node
 * cannot be restored, the record stays for another attempt.
 * @returns undefined when another process is already doing it
 * @throws Failure, Cancelled
 */
export async function restoreAfterInterruptedDrill(
  scope: OperationScope<NodeProvisioner>,
  drill: InterruptedDrill,
): Promise<{ readonly keysDeleted: boolean; readonly remarks: readonly Text[] } | undefined> {
  const { monitor, operation } = scope;
  const recordContainer = await takeOverHelperContainer(await monitor.connect(), drill.id);
  if (!recordContainer) return undefined;
  const { node, topology } = monitor.store.findNode(drill.node) ?? {};
  const remarks: Text[] = [];
  // Whoever removed or recreated the container has undone the fault.
  if (topology && node?.container?.id === drill.container && drill.fault !== 'none') {
    const title = text('Restoring {0} after an interrupted failure drill', node.name);
    operation.reportStep(title);
    try {
      remarks.push(...(await restoreWithSettings({ ...scope, topology }, drill, node)));
    } catch (error) {
      recordContainer.disconnect();
      throw wrapServerError(title, error);
    }
  }
  try {
    return {
      remarks,
      keysDeleted: topology !== undefined && (await deleteKeys(scope, topology.id, drill)),
    };
  } finally {
    await recordContainer.release();
    await monitor.relistAfterOperation();
  }
}

async function restoreWithSettings(
  topologyScope: TopologyOperationScope<NodeProvisioner>,
  drill: InterruptedDrill,
  node: NodeSnapshot,
): Promise<Text[]> {
  const { monitor, topology, operation } = topologyScope;
  const { changes = [], saved } = drill.unnoted ?? {};
  const undoSettings = async (startedNodeIds: readonly string[]): Promise<Text[]> => {
    const results = await undoTemporaryChanges(monitor, changes, 0, {
      hasOperationEnded: true,
      savedSettings: saved,
      justStartedIds: startedNodeIds,
    });
    const problems = describeUndoProblems(results);
    const messages = [
      ...describeUndoneSettings(results),
      ...problems,
      ...(await undoLeftoverChanges(monitor, topology.id, startedNodeIds)),
    ];
    const areSettingsLeft =
      problems.length > 0 || monitor.store.get(topology.id)?.temporaryChanges === 'left';
    // These settings are the fault itself.
    const why =
      areSettingsLeft && FAULT_DEFINITIONS[drill.fault].temporarySettings && joinTexts(messages, ' ');
    if (why) throw new Failure(why);
    return messages;
  };
  const settingRemarks = FAULT_DEFINITIONS[drill.fault].temporarySettings ? await undoSettings([]) : [];
  // A partition may have lasted long, so what programs wrote to a replaced master is backed up.
  const remarks =
    drill.fault === 'partition'
      ? (await runPartitionHeal({ monitor, operation }, topology.id)).remarks
      : (await restoreNode(topologyScope, drill, node)).map(({ what }) => what);
  return [...settingRemarks, ...remarks, ...(await undoSettings(isRunningOrPaused(node) ? [] : [node.id]))];
}

/** Nobody watches this drill any longer, so a replaced master is not left to accept writes and discard them. */
async function restoreNode(
  scope: OperationScope<NodeProvisioner>,
  drill: InterruptedDrill,
  node: NodeSnapshot,
): Promise<readonly Remark[]> {
  const { monitor, operation } = scope;
  const endDrillFault = () => endFault(scope, drill);
  if (isPausedOrCutOff(node) && !isPaused(node))
    return reconnectNode({ monitor, operation }, node, endDrillFault);
  const unsavedNodeIds = drill.persistence === 'none' ? [node.id] : [];
  const remarks = isPaused(node)
    ? await unpauseNodes({ monitor, operation }, [node.id])
    : await startNodes({ monitor, operation }, isRunningOrPaused(node) ? [] : [node.id], {
        isPartOfRestart: true,
        unsavedNodeIds,
      });
  await endDrillFault();
  return remarks;
}

/** @returns false if no master accepts the deletion @throws Cancelled */
async function deleteKeys(
  scope: OperationScope,
  topologyId: string,
  { keys }: InterruptedDrill,
): Promise<boolean> {
  const { monitor } = scope;
  const { signal } = scope.operation;
  await monitor.relistTopologies();
  if (!monitor.store.get(topologyId)?.nodes.some(({ container }) => container?.state === 'running'))
    return false;
  try {
    for (const prefix of keys) {
      using connections = new DrillClientConnections(monitor, true);
      const tryRemoveKeys = async () =>
        removeDrillKeys(await monitor.queryNodesOrThrow(topologyId), prefix, connections).catch(
          (error: unknown) => new ConditionNotMet(errorMessage(error)),
        );
      const waitOptions = { signal, timeoutMs: NEW_MASTER_TIMEOUT_MS, pollIntervalMs: 500 };
      await waitUntil(text('Deleting the keys of the drill'), tryRemoveKeys, waitOptions);
    }
    return true;
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    monitor.log.warn(`drill: ${errorMessage(error)}`);
    return false;
  }
}

/**
 * Undoes the drills on a topology whose processes died, as of the last listing. A failure is returned as a sentence,
 * because the caller may be about to diagnose or repair its cause. The next call tries again.
 * @returns sentences for the user
 * @throws Cancelled
 */
export async function undoInterruptedDrillsOf(
  app: Application,
  topologyId: string,
  operation: OperationContext,
): Promise<Text[]> {
  const remarks: Text[] = [];
  for (const [drill, node] of interruptedDrillsOf(app, topologyId)) {
    const remark = await undoInterruptedDrill(app, drill, operation).catch((error: unknown) => {
      if (error instanceof Cancelled) throw error;
      const what = text('{0} could not be restored after an interrupted failure drill', node);
      return text('{0}: {1}', what, errorMessage(error));
    });
    if (remark) remarks.push(remark);
  }
  return remarks;
}

/**
 * Undoes the fault of a drill whose process died.
 * @returns what was done, in a sentence; undefined if another process is handling it, or the node no longer exists
 * @throws Failure, Cancelled
 */
export async function undoInterruptedDrill(
  app: Application,
  drill: InterruptedDrill,
  operation: OperationContext,
): Promise<Text | undefined> {
  const { topology, node } = app.monitor.store.findNode(drill.node) ?? {};
  if (!topology || !node) return undefined;
  const title = text('Restoring {0} after an interrupted failure drill', node.name);
  const result = await runOperation(
    app,
    topology,
    { progressTitle: title, leavesNoUserChanges: true },
    operation,
    (lockedOperation) =>
      restoreAfterInterruptedDrill({ monitor: app.monitor, operation: lockedOperation }, drill),
  );
  if (!result) return undefined;
  const summary =
    drill.fault === 'none'
      ? text('A failure drill on {0} was interrupted. What its script did was not undone.', topology.name)
      : result.keysDeleted
        ? text(
            'A failure drill on {0} was interrupted. Its fault was undone, and its keys were deleted.',
            node.name,
          )
        : text(
            'A failure drill on {0} was interrupted. Its fault was undone, and its keys expire within an hour.',
            node.name,
          );
  const what = joinTexts([summary, ...result.remarks], ' ');
  app.activity.addEvent(topology.id, { severity: 'good', what, nodes: [node.id] });
  return what;
}
