import type { Application } from '../../core/application';
import { takeOverAttached } from '../../core/docker/containers/helper-container';
import { Cancelled, errorMessage, Failure } from '../../core/model/failure';
import { isAbsent, isPaused, isUp } from '../../core/model/node-presence';
import type { InterruptedDrill } from '../../core/model/observed/interrupted-drill';
import type { OperationContext } from '../../core/model/operation-context';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { joinTexts, type Text, text } from '../../core/model/text';
import type { Provisioner } from '../../core/monitor/roles';
import { drillsOf } from '../../topologies/find-topologies';
import { explained, type Remark, type Task, type Work } from '../../topologies/nodes/node-handle';
import { NotYet, waitUntil } from '../../topologies/nodes/wait';
import { runHeal } from '../../topologies/partition/run-heal';
import { runOperation } from '../../topologies/run-operation';
import { reconnectNode, startNodes, unpauseNodes } from '../../topologies/start-stop/lifecycle';
import { describeProblems, undoChanges } from '../../topologies/temporary-changes/undo-changes';
import { describeLeftSettings, undoLeftChanges } from '../../topologies/temporary-changes/undo-left-changes';
import { FAULT_KINDS } from '../faults/faults';
import { endFault } from '../faults/inject-fault';
import { ClientConnections, removeKeys } from './drill-client';

/** Clusters and sentinels that have lost a master need this long to agree on a new one. In ms. */
const MASTER_MS = 60_000;

/**
 * Undoes a failure drill whose process died: restores the node and deletes the keys of the drill's clients. If the node
 * cannot be restored, the record stays for another attempt.
 * @returns undefined when another process is already doing it
 * @throws Failure, Cancelled
 */
export async function undoDrill(
  work: Work<Provisioner>,
  drill: InterruptedDrill,
): Promise<{ readonly keysDeleted: boolean; readonly remarks: readonly Text[] } | undefined> {
  const { monitor, operation } = work;
  const record = await takeOverAttached(await monitor.connect(), drill.id);
  if (!record) return undefined;
  const { node, topology } = monitor.store.findNode(drill.node) ?? {};
  const remarks: Text[] = [];
  // Whoever removed or recreated the container has undone the fault.
  if (topology && node?.container?.id === drill.container && drill.fault !== 'none') {
    const doing = text('Restoring {0} after an interrupted failure drill', node.name);
    operation.step(doing);
    try {
      remarks.push(...(await restoreWithSettings({ ...work, topology }, drill, node)));
    } catch (error) {
      record.abandon();
      throw explained(doing, error);
    }
  }
  try {
    return {
      remarks,
      keysDeleted: topology !== undefined && (await deleteKeys(work, topology.id, drill)),
    };
  } finally {
    await record.release();
    await monitor.relistAfterwards();
  }
}

async function restoreWithSettings(
  task: Task<Provisioner>,
  drill: InterruptedDrill,
  node: NodeSnapshot,
): Promise<Text[]> {
  const { monitor, topology, operation } = task;
  const { changes = [], saved } = drill.unnoted ?? {};
  const undoSettings = async (started: readonly string[]): Promise<Text[]> => {
    const results = await undoChanges(monitor, changes, 0, { isLeft: true, saved, started });
    const problems = describeProblems(results);
    const said = [
      ...describeLeftSettings(results),
      ...problems,
      ...(await undoLeftChanges(monitor, topology.id, started)),
    ];
    const areLeft = problems.length > 0 || monitor.store.get(topology.id)?.temporaryChanges === 'left';
    // These settings are the fault itself.
    const why = areLeft && FAULT_KINDS[drill.fault].settings && joinTexts(said, ' ');
    if (why) throw new Failure(why);
    return said;
  };
  const before = FAULT_KINDS[drill.fault].settings ? await undoSettings([]) : [];
  // A partition may have lasted long, so what programs wrote to a replaced master is backed up.
  const remarks =
    drill.fault === 'partition'
      ? (await runHeal(monitor, topology.id, operation)).remarks
      : (await restoreNode(task, drill, node)).map(({ what }) => what);
  return [...before, ...remarks, ...(await undoSettings(isUp(node) ? [] : [node.id]))];
}

/** Nobody watches this drill any longer, so a replaced master is not left to accept writes and discard them. */
async function restoreNode(
  work: Work<Provisioner>,
  drill: InterruptedDrill,
  node: NodeSnapshot,
): Promise<readonly Remark[]> {
  const { monitor, operation } = work;
  const end = () => endFault(work, drill);
  if (isAbsent(node) && !isPaused(node)) return reconnectNode(monitor, node, operation, end);
  const unsaved = drill.persistence === 'none' ? [node.id] : [];
  const remarks = isPaused(node)
    ? await unpauseNodes(monitor, [node.id], operation)
    : await startNodes(monitor, isUp(node) ? [] : [node.id], operation, { comesBack: true, unsaved });
  await end();
  return remarks;
}

/** @returns false if no master accepts the deletion @throws Cancelled */
async function deleteKeys(work: Work, topologyId: string, { keys }: InterruptedDrill): Promise<boolean> {
  const { monitor } = work;
  const { signal } = work.operation;
  await monitor.relist();
  if (!monitor.store.get(topologyId)?.nodes.some(({ container }) => container?.state === 'running'))
    return false;
  try {
    for (const prefix of keys) {
      using connections = new ClientConnections(monitor, true);
      const removed = async () =>
        removeKeys(await monitor.query(topologyId), prefix, connections).catch(
          (error: unknown) => new NotYet(errorMessage(error)),
        );
      const pace = { signal, timeoutMs: MASTER_MS, everyMs: 500 };
      await waitUntil(text('Deleting the keys of the drill'), removed, pace);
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
export async function undoInterruptedDrills(
  app: Application,
  topologyId: string,
  operation: OperationContext,
): Promise<Text[]> {
  const notes: Text[] = [];
  for (const [drill, node] of drillsOf(app, topologyId)) {
    const note = await undoInterruptedDrill(app, drill, operation).catch((error: unknown) => {
      if (error instanceof Cancelled) throw error;
      const what = text('{0} could not be restored after an interrupted failure drill', node);
      return text('{0}: {1}', what, errorMessage(error));
    });
    if (note) notes.push(note);
  }
  return notes;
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
  const doing = text('Restoring {0} after an interrupted failure drill', node.name);
  const undone = await runOperation(app, topology, { doing, leavesNothing: true }, operation, (own) =>
    undoDrill({ monitor: app.monitor, operation: own }, drill),
  );
  if (!undone) return undefined;
  const done =
    drill.fault === 'none'
      ? text('A failure drill on {0} was interrupted. What its script did was not undone.', topology.name)
      : undone.keysDeleted
        ? text(
            'A failure drill on {0} was interrupted. Its fault was undone, and its keys were deleted.',
            node.name,
          )
        : text(
            'A failure drill on {0} was interrupted. Its fault was undone, and its keys expire within an hour.',
            node.name,
          );
  const what = joinTexts([done, ...undone.remarks], ' ');
  app.timeline.note(topology.id, { severity: 'good', what, nodes: [node.id] });
  return what;
}
