import { setTimeout as sleep } from 'node:timers/promises';
import { attachContainer } from '../../core/docker/containers/helper-container';
import { LABEL } from '../../core/docker/labels';
import { causedBy, Failure, ignoring, isA, throwIfCancelled } from '../../core/model/failure';
import { formatDuration, shortContainerId } from '../../core/model/format';
import { isBeingDemoted, sentinelViews } from '../../core/model/health/node-health';
import { topologyHealth } from '../../core/model/health/topology-health';
import type { DrillReport, Fault, Occurrence, ScriptRun } from '../../core/model/observed/drill-report';
import type { DrillRecord } from '../../core/model/observed/interrupted-drill';
import type { OperationContext } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { containerOf, observedRole } from '../../core/model/topology';
import { userAction } from '../../core/model/user-actions';
import type { Provisioner } from '../../core/monitor/roles';
import { shardFor } from '../../topologies/failover/plan-failover';
import { explained } from '../../topologies/nodes/node-handle';
import type { NotedChanges } from '../../topologies/temporary-changes/note-changes';
import {
  describeProblems,
  describeRefusals,
  type UndoResult,
} from '../../topologies/temporary-changes/undo-changes';
import { FaultWitness } from '../faults/fault-witness';
import { FAULT_KINDS, faultWords } from '../faults/faults';
import { beginFault, continueFault, endFault, noteSettings, recordOf } from '../faults/inject-fault';
import { DrillClients } from './drill-clients';
import { EarlyDemotion } from './early-demotion';
import type { DrillPlan } from './plan-drill';
import { isSingleServer, planPossibleDrill, TRY_A_FAILOVER } from './prepare-drill';
import { settingsToCompare } from './read-drill-settings';
import { type Runbook, rehearse } from './runbook';
import type { RunningDrill } from './running-drills';
import { type DrilledPrograms, watchDrilledPrograms } from './with-programs/drill-observers';
import type { DrillPrograms, DrillTimes } from './with-programs/drill-programs';

/** A drill also reports several times a second how its clients are doing. */
export interface DrillWork extends OperationContext, DrillTimes {
  report(line: Text): void;
  /** Programs that pass through it are judged by their commands and replies. */
  readonly through?: DrilledPrograms | undefined;
  /** Resolves when a program that is still starting works steadily. The drill prepares itself meanwhile. */
  readonly programStarted?: Promise<unknown>;
  /** Set if the topology was created for this drill, and has no other users. */
  readonly isDisposable?: boolean;
  /** Run once the fault has taken effect. The fault lasts at least until it has ended. */
  readonly runbook?: Runbook | undefined;
  /** Tells dashboards of its stage, and where the programs are. */
  readonly show?: (changes: Partial<RunningDrill>) => void;
}

/** Clients count as recovered after this long without an interruption, in ms. */
const CALM_MS = 2000;

/** How often it is checked which nodes the programs use, ms. */
const POSITIONS_MS = 250;

/** A killed master takes about 12 s to become a replica; a sentinel that was paused stays in TILT for 30 s. In ms. */
const WELL_AGAIN_MS = 60_000;

/**
 * Breaks a node on purpose while clients write, restores it, and measures what the clients noticed. However it ends,
 * the fault is undone and the clients' keys are deleted.
 * @param holdMs as in the plan
 * @returns the result; its events are only those of the drill itself
 * @throws Failure, also if the fault had no effect; Cancelled
 */
export async function drill(
  monitor: Provisioner,
  topologyId: string,
  nodeId: string,
  fault: Fault,
  work: DrillWork,
  holdMs?: number,
): Promise<DrillReport> {
  const topology = await monitor.askAll(topologyId);
  const node = topology?.nodes.find((n) => n.id === nodeId);
  if (!topology || !node) throw new Failure(text('This node no longer exists.'));
  const plan = await planPossibleDrill(monitor, topology, node, fault, holdMs);
  const engine = await monitor.connect();
  const clients = new DrillClients(monitor, topology, plan, work.runbook !== undefined);
  const programs = watchDrilledPrograms(monitor, topology, plan, work.through, work);
  const witness = new FaultWitness(monitor, topology, plan);
  const { keepsServing = false } = FAULT_KINDS[fault];
  // A test client that is still on the old master would lose fewer writes than in real life.
  const demotion =
    !keepsServing && work.isDisposable && work.through && 'endpoint' in work.through
      ? new EarlyDemotion(monitor, work.through.endpoint.traffic, plan.victim)
      : undefined;
  const settings = await settingsToCompare(monitor, topology, plan.written[0] ?? node);
  const remarks = [...plan.remarks, ...(isSingleServer(topology) ? [noFailoverTried(topology)] : [])];
  const record = await recordOf(monitor, node, plan, clients.keys);
  await using noted = await noteSettings(monitor, node, plan);
  // If this window crashes, another one finds the record on the engine and undoes the drill.
  const held = await attachContainer(engine, {
    image: containerOf(node).image,
    script: 'exec cat > /dev/null',
    labels: { [LABEL.topology]: topologyId, [LABEL.drill]: JSON.stringify(record) },
  });
  // Events of the engine and the sentinels are only collected for topologies that are being watched.
  const watcher = `drill:${topologyId}`;
  monitor.attention(watcher, topologyId);
  const drilled: Drilled = { monitor, topology, noted, plan, record, clients, programs, witness, work };
  const positions = setInterval(() => work.show?.({ programs: programs.positions() }), POSITIONS_MS);
  let isBroken = false;
  try {
    work.show?.({ stage: 'preparing' });
    await witness.open();
    work.step(text('Writing to {0}', plan.written.map((ref) => ref.name).join(', ')));
    await programs.start();
    await clients.begin(work.signal);
    await work.programStarted;
    await Promise.all([programs.seeWorking(work.signal), demotion?.prepare(topology)]);
    const { at, from, lastedMs, events, haveMoved, earlyEnd, script, restored } = await breakNode(drilled);
    remarks.push(...restored.flatMap(describeForgotten), ...describeProblems(restored));
    if (earlyEnd) remarks.push(earlyEnd);
    work.show?.({ stage: 'recovery' });
    work.step(text('Waiting for {0} to recover', topology.name));
    const mustSettle = keepsServing || script !== undefined;
    const recovery = waitForRecovery(drilled, haveMoved ? demotion : undefined, mustSettle);
    const { trouble, health } = await recovery.finally(() => demotion?.end());
    if (demotion?.remark) remarks.push(demotion.remark);
    const outcomes = await programs.settled(at, work);
    work.show?.({ stage: 'checking' });
    work.step(text('Checking the written keys'));
    const { shape, victim, rescue, pausesInstead } = plan;
    const result = { shape, fault, victim, rescue, at, lastedMs, ...(await clients.end(from)), trouble };
    const impacts = outcomes(result.felt);
    if (work.deadline && impacts.some(({ cutShort }) => cutShort))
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
    isBroken = error instanceof StillBroken;
    throw error;
  } finally {
    clearInterval(positions);
    witness.close();
    programs.stop();
    await clients.dispose();
    monitor.attention(watcher, undefined);
    // An abandoned record makes the next process that sees it try again.
    if (isBroken) held.abandon();
    else await held.release();
  }
}

/** What the phases of a drill work with. */
interface Drilled {
  readonly monitor: Provisioner;
  /** As it was before the fault. */
  readonly topology: TopologySnapshot;
  readonly noted: NotedChanges;
  readonly plan: DrillPlan;
  readonly record: DrillRecord;
  readonly clients: DrillClients;
  readonly programs: DrillPrograms;
  readonly witness: FaultWitness;
  readonly work: DrillWork;
}

/** Whether a node that was a replica of the victim is a master now. */
async function isReplaced({ monitor, topology: before, plan }: Drilled): Promise<boolean> {
  const heirs = shardFor(before, plan.victim.id)?.replicas.map(({ id }) => id) ?? [];
  const { nodes } = await monitor.query(before.id);
  return nodes.some((node) => heirs.includes(node.id) && observedRole(node) === 'master');
}

/** Breaks the node until the test clients can write again and programs have moved, or for the planned maximum. */
async function breakNode(drilled: Drilled) {
  const { monitor, record, plan, clients, programs, witness, work } = drilled;
  const { begin, end } = faultWords(plan);
  const { endsByItself, keepsServing } = FAULT_KINDS[plan.fault];
  await programs.beforeFault();
  const at = Date.now();
  const from = performance.now();
  const events: Occurrence[] = [];
  const add = (remarks: readonly Text[]) => {
    const afterMs = Math.round(performance.now() - from);
    events.push(...remarks.map((what) => ({ afterMs, what })));
  };
  let restored: UndoResult[] = [];
  let haveMoved = false;
  let earlyEnd: Text | undefined;
  let script: ScriptRun | undefined;
  let isEnding = false;
  const noteEarlyEnd = (remark: Text): void => {
    if (!isEnding && plan.rescue.kind === 'failover') earlyEnd = remark;
  };
  try {
    await work.proveLock?.();
    work.step(begin(plan.victim.name));
    add(await beginFault({ monitor, operation: work }, record, plan, noteEarlyEnd));
    // An engine can take seconds to act, and until then clients have nothing to recover from. A restart is over by now.
    const begun = endsByItself === 'atOnce' ? from : performance.now();
    await witness.confirm(work.signal);
    /** From when on acknowledged writes show that service is restored. */
    let countsFrom = keepsServing && plan.rescue.kind === 'failover' ? undefined : performance.now();
    work.show?.({ stage: 'fault', faultAt: at });
    let keptUpMs = 0;
    const keepUp = async (): Promise<void> => {
      const lastedMs = performance.now() - begun;
      await continueFault({ monitor, operation: work }, record, { beforeMs: keptUpMs, lastedMs });
      keptUpMs = lastedMs;
    };
    if (work.runbook) script = await rehearse(work.runbook, from, work, keepUp);
    if (plan.rescue.kind === 'failover') work.step(text('Waiting for a replica to take over'));
    let rescuedAt: number | undefined;
    // What a canceled script has done so far is still reported.
    while (!(script && work.signal.aborted)) {
      throwIfCancelled(work.signal);
      // To end the fault may be the script's very purpose.
      if (!script) witness.assertLasting();
      const lastedMs = performance.now() - begun;
      if (countsFrom === undefined && (await isReplaced(drilled))) countsFrom = performance.now();
      const writingMs =
        countsFrom === undefined ? 0 : Math.min(clients.calmMs, performance.now() - countsFrom);
      if (plan.rescue.kind === 'failover' && rescuedAt === undefined && writingMs >= CALM_MS) {
        rescuedAt = performance.now() - CALM_MS;
        work.step(text('Holding the fault until your programs have moved'));
      }
      const isOverdue =
        lastedMs >= plan.atMostMs && (rescuedAt === undefined || endsByItself === 'afterPlannedTime');
      const waiting =
        rescuedAt === undefined ? howTheyAre(clients) : programs.awaited(at, performance.now() - rescuedAt);
      haveMoved = !waiting && rescuedAt !== undefined && performance.now() - rescuedAt < plan.holdMs;
      if (isOverdue || !waiting) break;
      work.report(waiting);
      await keepUp();
    }
  } catch (error) {
    throw explained(begin(plan.victim.name), error);
  } finally {
    isEnding = true;
    programs.beforeUndoing();
    if (end) work.step(end(plan.victim.name));
    const ended = await restoreNode(drilled);
    add(ended.remarks);
    restored = ended.restored;
  }
  return {
    at,
    from,
    lastedMs: Math.round(performance.now() - from),
    events,
    haveMoved,
    earlyEnd,
    script,
    restored,
  };
}

/** Ends the fault, and gives the node its settings back. @throws StillBroken */
async function restoreNode({ monitor, record, noted, plan, work }: Drilled): Promise<{
  readonly remarks: readonly Text[];
  readonly restored: UndoResult[];
}> {
  const { name } = plan.victim;
  try {
    const [setBack] = FAULT_KINDS[record.fault].settings ? await noted.undo() : [];
    const remarks = await endFault({ monitor, operation: work }, record);
    const [problem] = describeProblems(setBack ? [setBack] : []);
    if (problem) throw new StillBroken(stillBroken(name), { next: problem, remedies: ['showLog'] });
    // If this process stood still, the node may be another operation's by now, which then restores its settings.
    const hasLock = await Promise.resolve(work.proveLock?.()).then(() => true, ignoring(isA(Failure)));
    if (!hasLock) await noted.abandon();
    return { remarks, restored: await noted.undo() };
  } catch (error) {
    await noted.abandon();
    if (error instanceof StillBroken) throw error;
    const next = howToRestore(record);
    throw new StillBroken(stillBroken(name), { ...causedBy(error), next, remedies: ['showLog'] });
  }
}

function describeForgotten(result: UndoResult): Text[] {
  const names = result.restart?.restored.join(', ');
  const forgotten = text(
    'The restart made {0} lose settings that were only set at run time: {1}. The drill restored them, but after a real failure they would stay lost. Save them with CONFIG REWRITE or ACL SAVE.',
    result.node.name,
    names ?? '',
  );
  return [...(names ? [forgotten] : []), ...describeRefusals(result)];
}

class StillBroken extends Failure {}

const stillBroken = (node: string): Text => text('{0} is still broken: the drill could not restore it', node);

/** What the user can do if the drill cannot undo its fault. */
function howToRestore({ fault, processLimit, container }: DrillRecord): Text {
  const { howToEnd } = FAULT_KINDS[fault];
  if (howToEnd) return howToEnd;
  if (processLimit !== undefined)
    return text(
      'Run {0}, then BGSAVE.',
      `docker update --pids-limit ${processLimit} ${shortContainerId(container)}`,
    );
  return text(
    'Use {0} or {1}, or reconnect its container to its network.',
    userAction('startNode'),
    userAction('unpauseNode'),
  );
}

/**
 * Waits until the topology is as healthy as before. Cancelling ends the wait and keeps the result so far.
 * @param mustSettle whether clients may be on a replaced master without noticing, or a failover may only be beginning
 * @returns the last health, and what is still wrong when the wait ends early
 */
async function waitForRecovery(
  { monitor, topology: before, clients, work }: Drilled,
  demotion: EarlyDemotion | undefined,
  mustSettle: boolean,
): Promise<{ readonly health: Text; readonly trouble?: Text }> {
  const usual = topologyHealth(before).level;
  const begun = performance.now();
  for (let unsettledAt = begun; ;) {
    const now = await monitor.query(before.id);
    const { level, sentence } = topologyHealth(now);
    const isWell = level === 'ok' || level === usual;
    if (!isWell || isFailingOver(now)) unsettledAt = performance.now();
    const isSettled = !mustSettle || performance.now() - unsettledAt >= CALM_MS;
    if (isWell && isSettled && clients.calmMs >= CALM_MS) return { health: sentence };
    const waitedMs = performance.now() - begun;
    if (waitedMs >= WELL_AGAIN_MS) return { health: sentence, trouble: sentence };
    if (work.signal.aborted)
      return {
        health: sentence,
        trouble: text(
          'The drill had to stop waiting after {0}, so it is unknown whether the topology recovered. Last known state: {1}',
          formatDuration(waitedMs),
          sentence,
        ),
      };
    work.report(clients.waitingMs > 0 ? howTheyAre(clients) : text('Waiting for recovery: {0}', sentence));
    await demotion?.attempt(now);
    await sleep(250);
  }
}

/** The health of a topology that had a warning before the drill does not show this. */
const isFailingOver = (topology: TopologySnapshot): boolean =>
  sentinelViews(topology).some(({ view }) => view.failoverState !== undefined) ||
  topology.nodes.some((node) => isBeingDemoted(node, topology));

function howTheyAre({ waitingMs }: DrillClients): Text {
  return waitingMs > 0
    ? text('Clients have been waiting for {0}', formatDuration(waitingMs))
    : text('Clients can write');
}

/** Without it, a program that passes would seem ready for a managed service, where the server is replaced. */
const noFailoverTried = ({ name }: TopologySnapshot): Text =>
  text('No failover was tried, because {0} is a single server. {1}', name, TRY_A_FAILOVER);
