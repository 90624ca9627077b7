import type { Application } from '../../core/application';
import { Failure, warnOnError } from '../../core/model/failure';
import { outageOf } from '../../core/model/health/outage';
import type { ClientImpactReport } from '../../core/model/observed/program-impact';
import { NEVER_ABORTED, type OperationContext } from '../../core/model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { mastersOf } from '../../core/model/topology';
import type { EngineMonitor } from '../../core/monitor/engine-monitor';
import { ConditionNotMet, waitUntil } from '../../topologies/nodes/wait';
import { listConnectedPrograms } from './connected-programs';
import { ProgramObserver } from './observe-programs';
import { hasFailedOrUncertainProgram, programDisplayName, wasProgramActive } from './program-impact';
import { summarizePrograms } from './programs-outcome';

/**
 * Runs an operation that may interrupt the user's programs. Its effect on them is added to the activity when they are
 * back, or have had time enough. The operation's own result waits for that only if it has `onPrograms`.
 * @throws what `action` throws
 */
export async function runWhileObservingPrograms<T>(
  app: Application,
  topology: TopologySnapshot,
  cause: Text,
  { onProgramImpacts, signal, reportStep: step }: OperationContext,
  action: () => Promise<T>,
  {
    slotsMove = false,
    failoverShard,
  }: { readonly slotsMove?: boolean; readonly failoverShard?: number } = {},
): Promise<T> {
  const observer = new ProgramObserver(app.monitor, topology.id, { movesSlots: slotsMove });
  await observer.start();
  const startedAt = Date.now();
  const recordImpacts = (programs: ClientImpactReport['programs']) =>
    addReportToActivity(
      app,
      topology,
      { at: startedAt, cause, shape: topology.shape, programs },
      failoverShard,
    );
  if (!onProgramImpacts)
    return action().finally(() => {
      observer
        .waitForRecovery(startedAt, NEVER_ABORTED)
        .then(recordImpacts)
        .catch(warnOnError(app.log, `programs of ${topology.name}`))
        .finally(() => observer.stop());
    });
  try {
    const result = await action();
    const programs = await observer.waitForRecovery(startedAt, signal, step);
    // If the wait was canceled, programs that are about to come back would count as gone.
    if (signal.aborted) return result;
    recordImpacts(programs);
    onProgramImpacts(programs);
    return result;
  } finally {
    observer.stop();
  }
}

/**
 * Adds a report to the activity, unless no program was working.
 * @param failoverShard the shard whose failover the report is about; it becomes part of that failover's entry
 */
function addReportToActivity(
  { activity }: Application,
  { id }: TopologySnapshot,
  report: ClientImpactReport,
  failoverShard?: number,
): void {
  const { programs, cause } = report;
  if (!programs.some(wasProgramActive)) return;
  const summary = summarizePrograms(programs);
  activity.addEvent(id, {
    severity: hasFailedOrUncertainProgram(programs) ? 'warning' : 'good',
    what: text('{0}: {1}', cause, summary),
    nodes: [],
    programs: report,
    ...(failoverShard !== undefined && { failoverRole: { role: 'impact', shard: failoverShard, summary } }),
  });
}

/** A failure is noticed this late at most, because the nodes are polled once a second. */
const MAX_DETECTION_DELAY_MS = 2500;

/** How long the programs' history is kept while nothing happens. */
const MAX_HISTORY_AGE_MS = 60_000;

/** An outage that lasts longer is reported before it is over. */
const RECOVERY_TIMEOUT_MS = 120_000;

/**
 * Watches the user's programs until the next failure of the topology, whatever its cause, and adds its effect on them
 * to the activity.
 * @returns the report
 * @throws Cancelled; Failure if the topology is removed
 */
export async function watchProgramsUntilNextFailure(
  app: Application,
  topology: TopologySnapshot,
  signal: AbortSignal,
): Promise<ClientImpactReport> {
  const { monitor } = app;
  const watcherId = `programs:${topology.id}`;
  const observer = new ProgramObserver(monitor, topology.id);
  monitor.setViewing(watcherId, topology.id);
  try {
    await observer.start();
    let lastSnapshot = (await monitor.queryNodes(topology.id)) ?? topology;
    const initialMasters = mastersOf(lastSnapshot).map(({ name }) => name);
    const latestSnapshot = () => {
      const snapshot = monitor.store.get(topology.id);
      // While the engine is not listed, for example because it was reconnected, nothing is known to be removed.
      if (!snapshot && monitor.store.hasBeenListed)
        throw new Failure(text('{0} was removed, so its programs are no longer watched', topology.name));
      lastSnapshot = snapshot ?? lastSnapshot;
      return lastSnapshot;
    };
    const cause = await waitUntil(
      text('Watching the programs of {0}', topology.name),
      async () => {
        observer.forgetBefore(Date.now() - MAX_HISTORY_AGE_MS);
        const outage = outageOf(latestSnapshot());
        if (outage) return outage.sentence;
        const promoted = mastersOf(latestSnapshot()).flatMap(({ name }) =>
          initialMasters.includes(name) ? [] : name,
        );
        return promoted.length === 0
          ? new ConditionNotMet('')
          : text('{0} became master', promoted.join(', '));
      },
      { signal, timeoutMs: Number.POSITIVE_INFINITY, pollIntervalMs: 250 },
    );
    const failureAt = Date.now() - MAX_DETECTION_DELAY_MS;
    const deadline = Date.now() + RECOVERY_TIMEOUT_MS;
    await waitUntil(
      text('Waiting for recovery: {0}', cause),
      async () => (outageOf(latestSnapshot()) && Date.now() < deadline ? new ConditionNotMet('') : true),
      { signal, timeoutMs: Number.POSITIVE_INFINITY, pollIntervalMs: 250 },
    );
    const programs = await observer.waitForRecovery(failureAt, signal);
    const report = { at: failureAt, cause, shape: topology.shape, programs };
    addReportToActivity(app, topology, report);
    return report;
  } finally {
    observer.stop();
    monitor.setViewing(watcherId, undefined);
  }
}

export const listConnectedProgramNames = async (
  monitor: EngineMonitor,
  nodes: readonly NodeSnapshot[],
): Promise<(Text | string)[]> => (await listConnectedPrograms(monitor, nodes)).map(programDisplayName);
