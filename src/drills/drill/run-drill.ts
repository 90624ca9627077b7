import { setTimeout as sleep } from 'node:timers/promises';
import { startHelperContainer } from '../../core/docker/containers/helper-container';
import {
  causeOptionsOf,
  Failure,
  ignoreErrors,
  isInstanceOf,
  throwIfCancelled,
} from '../../core/model/failure';
import { formatDuration, shortContainerId } from '../../core/model/format';
import { allSentinelViews, isBeingDemotedBySentinels } from '../../core/model/health/node-health';
import { topologyHealth } from '../../core/model/health/topology-health';
import type { DrillEvent, DrillReport, DrillScriptRun, Fault } from '../../core/model/observed/drill-report';
import type { DrillRecord } from '../../core/model/observed/interrupted-drill';
import type { OperationContext } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { observedRole, requireContainer } from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import type { NodeProvisioner } from '../../core/monitor/monitor-interfaces';
import { LABEL } from '../../core/stored/labels';
import { wrapServerError } from '../../topologies/nodes/server-errors';
import { shardOfNode } from '../../topologies/nodes/shard-roles';
import type { TemporaryChangesHandle } from '../../topologies/temporary-changes/note-changes';
import {
  describeRefusedSettings,
  describeUndoProblems,
  type NodeUndoResult,
} from '../../topologies/temporary-changes/undo-changes';
import { FAULT_DEFINITIONS, faultTextsOf } from '../faults/faults';
import { DrillClients } from './drill-clients';
import { EarlyMasterDemotion } from './early-demotion';
import { FaultVerifier } from './fault-verifier';
import {
  beginFault,
  continueFault,
  createDrillRecord,
  endFault,
  recordSettingsBeforeFault,
} from './inject-fault';
import type { DrillPlan } from './plan-drill';
import { isSingleServer, planDrillOrThrow, TRY_FAILOVER_ADVICE } from './prepare-drill';
import { readSettingsForDrillComparison } from './read-drill-settings';
import { type Runbook, runRunbook } from './runbook';
import type { RunningDrill } from './running-drills';
import { createDrillProgramWatcher, type DrillProgramSources } from './with-programs/drill-observers';
import type { DrillProgramWatcher, DrillTimeOptions } from './with-programs/drill-programs';

/** A drill also reports several times a second how its clients are doing. */
export interface DrillScope extends OperationContext, DrillTimeOptions {
  report(line: Text): void;
  /** The forwarder or endpoint. Programs that pass through it are judged by their commands and replies. */
  readonly programSources?: DrillProgramSources | undefined;
  /** Resolves when a program that is still starting works steadily. The drill prepares itself meanwhile. */
  readonly whenProgramSteady?: Promise<unknown>;
  /** Set if the topology was created for this drill, and has no other users. */
  readonly isTopologyDisposable?: boolean;
  /** Run once the fault has taken effect. The fault lasts at least until it has ended. */
  readonly runbook?: Runbook | undefined;
  /** Tells dashboards the drill's stage, and which nodes the programs use. */
  readonly updateRunningDrill?: (changes: Partial<RunningDrill>) => void;
}

/** Clients count as recovered after this long without an interruption. */
const STABLE_DURATION_MS = 2000;

/** How often the drill checks which nodes the programs use. */
const POSITIONS_INTERVAL_MS = 250;

/** A killed master takes about 12 s to become a replica; a sentinel that was paused stays in TILT for 30 s. */
const RECOVERY_TIMEOUT_MS = 60_000;

/**
 * Breaks a node on purpose while clients write, restores it, and measures what the clients noticed. However it ends,
 * the fault is undone and the clients' keys are deleted.
 * @param holdMs as in the plan
 * @returns the result; its events are only those of the drill itself
 * @throws Failure, also if the fault had no effect; Cancelled
 */
export async function executeDrill(
  monitor: NodeProvisioner,
  topologyId: string,
  nodeId: string,
  fault: Fault,
  scope: DrillScope,
  holdMs?: number,
): Promise<DrillReport> {
  const topology = await monitor.queryNodes(topologyId);
  const node = topology?.nodes.find((n) => n.id === nodeId);
  if (!topology || !node) throw new Failure(text('This node no longer exists.'));
  const plan = await planDrillOrThrow(monitor, topology, node, fault, holdMs);
  const engine = await monitor.connect();
  const clients = new DrillClients(monitor, topology, plan, scope.runbook !== undefined);
  const programWatcher = createDrillProgramWatcher(monitor, topology, plan, scope.programSources, scope);
  const verifier = new FaultVerifier(monitor, topology, plan);
  const { keepsServing = false } = FAULT_DEFINITIONS[fault];
  // A test client that is still on the old master would lose fewer writes than in real life.
  const demotion =
    !keepsServing && scope.isTopologyDisposable && scope.programSources && 'endpoint' in scope.programSources
      ? new EarlyMasterDemotion(monitor, scope.programSources.endpoint.traffic, plan.victim)
      : undefined;
  const settings = await readSettingsForDrillComparison(monitor, topology, plan.mastersToWrite[0] ?? node);
  const remarks = [...plan.remarks, ...(isSingleServer(topology) ? [noFailoverRemark(topology)] : [])];
  const record = await createDrillRecord(monitor, node, plan, clients.keyPrefixes);
  await using notedChanges = await recordSettingsBeforeFault(monitor, node, plan);
  // If this window crashes, another one finds the record on the engine and undoes the drill.
  const recordContainer = await startHelperContainer(engine, {
    image: requireContainer(node).image,
    script: 'exec cat > /dev/null',
    labels: { [LABEL.topology]: topologyId, [LABEL.drill]: JSON.stringify(record) },
  });
  // Events of the engine and the sentinels are only collected for topologies that are being watched.
  const watcherId = `drill:${topologyId}`;
  monitor.setViewing(watcherId, topologyId);
  const context: DrillContext = {
    monitor,
    topology,
    notedChanges,
    plan,
    record,
    clients,
    programs: programWatcher,
    verifier,
    scope,
  };
  const positionsTimer = setInterval(
    () => scope.updateRunningDrill?.({ programs: programWatcher.nodeUsage() }),
    POSITIONS_INTERVAL_MS,
  );
  let isStillBroken = false;
  try {
    scope.updateRunningDrill?.({ stage: 'preparing' });
    await verifier.open();
    scope.reportStep(text('Writing to {0}', plan.mastersToWrite.map((ref) => ref.name).join(', ')));
    await programWatcher.start();
    await clients.start(scope.signal);
    await scope.whenProgramSteady;
    await Promise.all([programWatcher.waitUntilWorking(scope.signal), demotion?.prepare(topology)]);
    const { at, from, lastedMs, events, haveProgramsMoved, earlyEndRemark, script, undoResults } =
      await breakNode(context);
    remarks.push(...undoResults.flatMap(describeLostSettings), ...describeUndoProblems(undoResults));
    if (earlyEndRemark) remarks.push(earlyEndRemark);
    scope.updateRunningDrill?.({ stage: 'recovery' });
    scope.reportStep(text('Waiting for {0} to recover', topology.name));
    const needsStablePeriod = keepsServing || script !== undefined;
    const recovery = waitForRecovery(context, haveProgramsMoved ? demotion : undefined, needsStablePeriod);
    const { trouble, health } = await recovery.finally(() => demotion?.restoreSentinelPeriods());
    if (demotion?.remark) remarks.push(demotion.remark);
    const impactsFor = await programWatcher.waitForProgramsAndJudge(at, scope);
    scope.updateRunningDrill?.({ stage: 'checking' });
    scope.reportStep(text('Checking the written keys'));
    const { shape, victim, expectedRecovery: rescue, pausesInstead } = plan;
    const result = {
      shape,
      fault,
      victim,
      rescue,
      at,
      lastedMs,
      ...(await clients.stopAndVerify(from)),
      trouble,
    };
    const impacts = impactsFor(result.felt);
    if (scope.deadline && impacts.some(({ cutShort }) => cutShort))
      remarks.push(
        text(
          'The wait for your programs was cut short by the time limit. To see whether they recover, give the drill more time.',
        ),
      );
    return {
      ...result,
      events,
      programs: impacts,
      settings,
      remarks,
      ...(pausesInstead && { pausesInstead }),
      ...(script && { script, health }),
      ...(demotion?.remark && { demotedEarly: true }),
    };
  } catch (error) {
    isStillBroken = error instanceof FaultNotUndoneFailure;
    throw error;
  } finally {
    clearInterval(positionsTimer);
    verifier.close();
    programWatcher.stop();
    await clients.dispose();
    monitor.setViewing(watcherId, undefined);
    // An abandoned record makes the next process that sees it try again.
    if (isStillBroken) recordContainer.disconnect();
    else await recordContainer.release();
  }
}

/** The objects that the phases of a drill share. */
interface DrillContext {
  readonly monitor: NodeProvisioner;
  /** The topology as it was before the fault. */
  readonly topology: TopologySnapshot;
  readonly notedChanges: TemporaryChangesHandle;
  readonly plan: DrillPlan;
  readonly record: DrillRecord;
  readonly clients: DrillClients;
  readonly programs: DrillProgramWatcher;
  readonly verifier: FaultVerifier;
  readonly scope: DrillScope;
}

/** Whether a node that was a replica of the victim is a master now. */
async function isVictimReplaced({ monitor, topology: before, plan }: DrillContext): Promise<boolean> {
  const replicaIds = shardOfNode(before, plan.victim.id)?.replicas.map(({ id }) => id) ?? [];
  const { nodes } = await monitor.queryNodesOrThrow(before.id);
  return nodes.some((node) => replicaIds.includes(node.id) && observedRole(node) === 'master');
}

/** Breaks the node until the test clients can write again and programs have moved, or for the planned maximum. */
async function breakNode(context: DrillContext) {
  const { monitor, record, plan, clients, programs, verifier, scope } = context;
  const { describeBeginStep: begin, describeEndStep: end } = faultTextsOf(plan);
  const { endsByItself, keepsServing } = FAULT_DEFINITIONS[plan.fault];
  await programs.beforeFault();
  const at = Date.now();
  const startedAt = performance.now();
  const events: DrillEvent[] = [];
  const addEvents = (remarks: readonly Text[]) => {
    const afterMs = Math.round(performance.now() - startedAt);
    events.push(...remarks.map((what) => ({ afterMs, what })));
  };
  let undoResults: NodeUndoResult[] = [];
  let haveProgramsMoved = false;
  let earlyEndRemark: Text | undefined;
  let script: DrillScriptRun | undefined;
  let isEnding = false;
  const onFaultEndedEarly = (remark: Text): void => {
    if (!isEnding && plan.expectedRecovery.kind === 'failover') earlyEndRemark = remark;
  };
  try {
    await scope.assertLockHeld?.();
    scope.reportStep(begin(plan.victim.name));
    addEvents(await beginFault({ monitor, operation: scope }, record, plan, onFaultEndedEarly));
    // An engine can take seconds to act, and until then clients have nothing to recover from. A restart is over by now.
    const faultEffectiveAt = endsByItself === 'atOnce' ? startedAt : performance.now();
    await verifier.confirm(scope.signal);
    /** From when on acknowledged writes show that service is restored. */
    let writesCountFrom =
      keepsServing && plan.expectedRecovery.kind === 'failover' ? undefined : performance.now();
    scope.updateRunningDrill?.({ stage: 'fault', faultAt: at });
    let sustainedMs = 0;
    const sustainFault = async (): Promise<void> => {
      const lastedMs = performance.now() - faultEffectiveAt;
      await continueFault({ monitor, operation: scope }, record, { beforeMs: sustainedMs, lastedMs });
      sustainedMs = lastedMs;
    };
    if (scope.runbook) script = await runRunbook(scope.runbook, startedAt, scope, sustainFault);
    if (plan.expectedRecovery.kind === 'failover')
      scope.reportStep(text('Waiting for a replica to take over'));
    let recoveredAt: number | undefined;
    // What a canceled script has done so far is still reported.
    while (!(script && scope.signal.aborted)) {
      throwIfCancelled(scope.signal);
      // To end the fault may be the script's very purpose.
      if (!script) verifier.assertFaultStillActive();
      const lastedMs = performance.now() - faultEffectiveAt;
      if (writesCountFrom === undefined && (await isVictimReplaced(context)))
        writesCountFrom = performance.now();
      const writingMs =
        writesCountFrom === undefined
          ? 0
          : Math.min(clients.uninterruptedMs, performance.now() - writesCountFrom);
      if (
        plan.expectedRecovery.kind === 'failover' &&
        recoveredAt === undefined &&
        writingMs >= STABLE_DURATION_MS
      ) {
        recoveredAt = performance.now() - STABLE_DURATION_MS;
        scope.reportStep(text('Holding the fault until your programs have moved'));
      }
      const isOverdue =
        lastedMs >= plan.maxFaultMs && (recoveredAt === undefined || endsByItself === 'afterPlannedTime');
      const waitingStatus =
        recoveredAt === undefined
          ? describeClientState(clients)
          : programs.describePendingPrograms(at, performance.now() - recoveredAt);
      haveProgramsMoved =
        !waitingStatus && recoveredAt !== undefined && performance.now() - recoveredAt < plan.holdMs;
      if (isOverdue || !waitingStatus) break;
      scope.report(waitingStatus);
      await sustainFault();
    }
  } catch (error) {
    throw wrapServerError(begin(plan.victim.name), error);
  } finally {
    isEnding = true;
    programs.beforeUndoingFault();
    if (end) scope.reportStep(end(plan.victim.name));
    const restoration = await restoreNode(context);
    addEvents(restoration.remarks);
    undoResults = restoration.undoResults;
  }
  return {
    at,
    from: startedAt,
    lastedMs: Math.round(performance.now() - startedAt),
    events,
    haveProgramsMoved,
    earlyEndRemark,
    script,
    undoResults,
  };
}

/** Ends the fault, and gives the node its settings back. @throws FaultNotUndoneFailure */
async function restoreNode({ monitor, record, notedChanges, plan, scope }: DrillContext): Promise<{
  readonly remarks: readonly Text[];
  readonly undoResults: NodeUndoResult[];
}> {
  const { name } = plan.victim;
  try {
    const [undoResult] = FAULT_DEFINITIONS[record.fault].temporarySettings ? await notedChanges.undo() : [];
    const remarks = await endFault({ monitor, operation: scope }, record);
    const [problem] = describeUndoProblems(undoResult ? [undoResult] : []);
    if (problem)
      throw new FaultNotUndoneFailure(describeStillBroken(name), { next: problem, remedies: ['showLog'] });
    // If this process stood still, the node may be another operation's by now, which then restores its settings.
    const hasLock = await Promise.resolve(scope.assertLockHeld?.()).then(
      () => true,
      ignoreErrors(isInstanceOf(Failure)),
    );
    if (!hasLock) await notedChanges.leaveForLaterUndo();
    return { remarks, undoResults: await notedChanges.undo() };
  } catch (error) {
    await notedChanges.leaveForLaterUndo();
    if (error instanceof FaultNotUndoneFailure) throw error;
    const next = restoreAdvice(record);
    throw new FaultNotUndoneFailure(describeStillBroken(name), {
      ...causeOptionsOf(error),
      next,
      remedies: ['showLog'],
    });
  }
}

function describeLostSettings(result: NodeUndoResult): Text[] {
  const names = result.restoredSettings?.restoredNames.join(', ');
  const lostSettingsRemark = text(
    'The restart made {0} lose settings that were only set at run time: {1}. The drill restored them, but after a real failure they would stay lost. Save them with CONFIG REWRITE or ACL SAVE.',
    result.node.name,
    names ?? '',
  );
  return [...(names ? [lostSettingsRemark] : []), ...describeRefusedSettings(result)];
}

class FaultNotUndoneFailure extends Failure {}

const describeStillBroken = (nodeName: string): Text =>
  text('{0} is still broken: the drill could not restore it', nodeName);

/** Advice for the user, if the drill cannot undo its fault. */
function restoreAdvice({ fault, processLimit, container }: DrillRecord): Text {
  const { manualEndAdvice } = FAULT_DEFINITIONS[fault];
  if (manualEndAdvice) return manualEndAdvice;
  if (processLimit !== undefined)
    return text(
      'Run {0}, then BGSAVE.',
      `docker update --pids-limit ${processLimit} ${shortContainerId(container)}`,
    );
  return text(
    'Use {0} or {1}, or reconnect its container to its network.',
    userActionTitle('startNode'),
    userActionTitle('unpauseNode'),
  );
}

/**
 * Waits until the topology is as healthy as before. Cancelling ends the wait and keeps the result so far.
 * @param needsStablePeriod whether clients may be on a replaced master without noticing, or a failover may only be
 * beginning
 * @returns the last health, and what is still wrong when the wait ends early
 */
async function waitForRecovery(
  { monitor, topology: before, clients, scope }: DrillContext,
  demotion: EarlyMasterDemotion | undefined,
  needsStablePeriod: boolean,
): Promise<{ readonly health: Text; readonly trouble?: Text }> {
  const levelBefore = topologyHealth(before).level;
  const waitStartedAt = performance.now();
  for (let lastUnstableAt = waitStartedAt; ;) {
    const latest = await monitor.queryNodesOrThrow(before.id);
    const { level, sentence } = topologyHealth(latest);
    const isHealthy = level === 'ok' || level === levelBefore;
    if (!isHealthy || isFailingOver(latest)) lastUnstableAt = performance.now();
    const isStable = !needsStablePeriod || performance.now() - lastUnstableAt >= STABLE_DURATION_MS;
    if (isHealthy && isStable && clients.uninterruptedMs >= STABLE_DURATION_MS) return { health: sentence };
    const waitedMs = performance.now() - waitStartedAt;
    if (waitedMs >= RECOVERY_TIMEOUT_MS) return { health: sentence, trouble: sentence };
    if (scope.signal.aborted)
      return {
        health: sentence,
        trouble: text(
          'The drill had to stop waiting after {0}, so it is unknown whether the topology recovered. Last known state: {1}',
          formatDuration(waitedMs),
          sentence,
        ),
      };
    scope.report(
      clients.waitingMs > 0 ? describeClientState(clients) : text('Waiting for recovery: {0}', sentence),
    );
    await demotion?.tryDemote(latest);
    await sleep(250);
  }
}

/** The health of a topology that had a warning before the drill does not show this. */
const isFailingOver = (topology: TopologySnapshot): boolean =>
  allSentinelViews(topology).some(({ view }) => view.failoverState !== undefined) ||
  topology.nodes.some((node) => isBeingDemotedBySentinels(node, topology));

function describeClientState({ waitingMs }: DrillClients): Text {
  return waitingMs > 0
    ? text('Clients have been waiting for {0}', formatDuration(waitingMs))
    : text('Clients can write');
}

/** Without this remark, a program that passes would seem ready for a managed service, where the server is replaced. */
const noFailoverRemark = ({ name }: TopologySnapshot): Text =>
  text('No failover was tried, because {0} is a single server. {1}', name, TRY_FAILOVER_ADVICE);
