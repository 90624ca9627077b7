// Runs the steps of a fault, which its `FaultDefinition` describes.

import { readProcessLimit } from '../../core/docker/containers/containers';
import { readAttachedNetworks } from '../../core/docker/networks/networks';
import type { DrillRecord } from '../../core/model/observed/interrupted-drill';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { requireContainer } from '../../core/model/topology';
import type { NodeProvisioner } from '../../core/monitor/monitor-interfaces';
import type { OperationScope } from '../../topologies/nodes/operation-scope';
import { rethrowAsFailure } from '../../topologies/nodes/server-errors';
import {
  planSettingChanges,
  recordSettingsBeforeRestart,
  recordTemporaryChanges,
  type TemporaryChangesHandle,
} from '../../topologies/temporary-changes/note-changes';
import { FAULT_DEFINITIONS, faultDisconnectsNode } from '../faults/faults';
import { createVictimControl } from '../faults/victim';
import type { DrillPlan } from './plan-drill';
import { unresponsiveBeforeFaultHandler } from './read-drill-settings';

/** Records the fault and what undoing it requires. Nothing has been done yet. @throws Failure */
export async function createDrillRecord(
  monitor: NodeProvisioner,
  target: NodeSnapshot,
  { fault, persistence, otherAffectedNodeIds: neighbors, pausesInstead }: DrillPlan,
  keyPrefixes: readonly string[],
): Promise<DrillRecord> {
  const node = target.id;
  const container = requireContainer(target).id;
  const attachedEntries =
    faultDisconnectsNode(fault) && !pausesInstead
      ? [...(await readAttachedNetworks(await monitor.connect(), container))]
      : [];
  const networks = attachedEntries.map(([name, endpoint]) => ({ name, ...endpoint }));
  const record = {
    node,
    container,
    neighbors,
    fault,
    persistence,
    networks,
    keys: keyPrefixes,
    pausesInstead,
  };
  if (!FAULT_DEFINITIONS[fault].limitsProcesses) return record;
  return { ...record, processLimit: await readProcessLimit(await monitor.connect(), container) };
}

/** Notes the settings that a fault will change, or make its node forget. @throws Failure */
export async function recordSettingsBeforeFault(
  monitor: NodeProvisioner,
  target: NodeSnapshot,
  { fault }: DrillPlan,
): Promise<TemporaryChangesHandle> {
  const { stopsServer, temporarySettings: settings = {} } = FAULT_DEFINITIONS[fault];
  // Sentinels save their settings themselves.
  if (stopsServer && target.intendedRole !== 'sentinel')
    return recordSettingsBeforeRestart(monitor, target).catch(unresponsiveBeforeFaultHandler(target.name));
  const server = { name: target.name, connection: await monitor.connectionTo(target.id) };
  // A value that the server does not report could not be set back.
  for (const name of Object.keys(settings))
    await server.connection
      .run(['CONFIG', 'GET', name])
      .catch(rethrowAsFailure(text('The setting {0} of {1} could not be read', name, target.name)));
  return recordTemporaryChanges(
    monitor,
    await planSettingChanges(target, server, settings).catch(unresponsiveBeforeFaultHandler(target.name)),
  );
}

/**
 * @param onEndedEarly called later, with a remark, if the fault is ended before its time
 * @returns remarks for the user
 * @throws Failure
 */
export async function beginFault(
  scope: OperationScope<NodeProvisioner>,
  record: DrillRecord,
  plan: DrillPlan,
  onEndedEarly?: (remark: Text) => void,
): Promise<readonly Text[]> {
  const remarks: Text[] = [];
  const reportEarlyEnd = (remark: (node: string) => Text): void => onEndedEarly?.(remark(plan.victim.name));
  const victim = createVictimControl(scope, record, remarks);
  const { temporarySettings: settings } = FAULT_DEFINITIONS[record.fault];
  if (settings) await victim.configure(settings);
  await FAULT_DEFINITIONS[record.fault].begin?.(victim, record, {
    maxFaultMs: plan.maxFaultMs,
    onEndedEarly: reportEarlyEnd,
  });
  return remarks;
}

/**
 * Waits for a moment while a fault lasts, and does what keeps it going.
 * @param previousLastedMs how long the fault had lasted at the previous call; 0 at first
 * @param lastedMs how long it has lasted now
 * @throws Failure, LockLostFailure, NoRouteError, NoReplyError, ServerError
 */
export function continueFault(
  scope: OperationScope<NodeProvisioner>,
  record: DrillRecord,
  { beforeMs: previousLastedMs, lastedMs }: { readonly beforeMs: number; readonly lastedMs: number },
): Promise<void> {
  const victim = createVictimControl(scope, record);
  return (
    FAULT_DEFINITIONS[record.fault].sustain?.(victim, previousLastedMs, lastedMs) ?? victim.waitBriefly()
  );
}

/**
 * Undoes a fault. One that has already ended, or never fully began, is fine.
 * @returns a remark if a replica had to become master first
 * @throws Failure
 */
export async function endFault(
  scope: OperationScope<NodeProvisioner>,
  record: DrillRecord,
): Promise<readonly Text[]> {
  const remarks: Text[] = [];
  await FAULT_DEFINITIONS[record.fault].end?.(createVictimControl(scope, record, remarks), record);
  return remarks;
}
