import type { Application } from '../../core/application';
import { Failure, warnOf } from '../../core/model/failure';
import { outageOf } from '../../core/model/health/outage';
import type { ProgramsReport } from '../../core/model/observed/program-impact';
import { NEVER, type OperationContext } from '../../core/model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { mastersOf } from '../../core/model/topology';
import type { EngineMonitor } from '../../core/monitor/engine-monitor';
import { NotYet, waitUntil } from '../../topologies/nodes/wait';
import { connectedPrograms } from './connected-programs';
import { ProgramObserver } from './observe-programs';
import { hasTrouble, programName, wasObserved } from './program-impact';
import { programsOutcome } from './programs-outcome';

/**
 * Runs an operation that may interrupt the user's programs. What it meant for them is in the timeline when they are back,
 * or have had time enough. The operation's own result waits for that only if it has `onPrograms`.
 * @throws what `act` throws
 */
export async function observingPrograms<T>(
  app: Application,
  topology: TopologySnapshot,
  cause: Text,
  { onPrograms, signal, step }: OperationContext,
  act: () => Promise<T>,
  { slotsMove = false } = {},
): Promise<T> {
  const observer = new ProgramObserver(app.monitor, topology.id, { slotsMove });
  await observer.start();
  const at = Date.now();
  const keep = (programs: ProgramsReport['programs']) =>
    record(app, topology, { at, cause, shape: topology.shape, programs });
  if (!onPrograms)
    return act().finally(() => {
      observer
        .settled(at, NEVER)
        .then(keep)
        .catch(warnOf(app.log, `programs of ${topology.name}`))
        .finally(() => observer.stop());
    });
  try {
    const result = await act();
    const programs = await observer.settled(at, signal, step);
    // If the wait was canceled, programs that are about to come back would count as gone.
    if (signal.aborted) return result;
    keep(programs);
    onPrograms(programs);
    return result;
  } finally {
    observer.stop();
  }
}

/** Adds a report to the timeline, unless no program was working. */
function record({ timeline }: Application, { id }: TopologySnapshot, report: ProgramsReport): void {
  const { programs, cause } = report;
  if (!programs.some(wasObserved)) return;
  timeline.note(id, {
    severity: hasTrouble(programs) ? 'warning' : 'good',
    what: text('{0}: {1}', cause, programsOutcome(programs)),
    nodes: [],
    programs: report,
  });
}

/** A failure is noticed this late at most: the nodes are asked once a second. ms */
const NOTICED_AFTER_MS = 2500;

/** While nothing happens, this much is remembered of what programs did. ms */
const REMEMBERED_MS = 60_000;

/** An outage that lasts longer is reported before it is over. ms */
const OUTAGE_MS = 120_000;

/**
 * Watches the user's programs until the next failure of the topology, whatever its cause, and adds what it meant for them
 * to the timeline.
 * @returns the report
 * @throws Cancelled; Failure if the topology is removed
 */
export async function watchPrograms(
  app: Application,
  topology: TopologySnapshot,
  signal: AbortSignal,
): Promise<ProgramsReport> {
  const { monitor } = app;
  const watcher = `programs:${topology.id}`;
  const observer = new ProgramObserver(monitor, topology.id);
  monitor.attention(watcher, topology.id);
  try {
    await observer.start();
    let last = (await monitor.askAll(topology.id)) ?? topology;
    const begun = mastersOf(last).map(({ name }) => name);
    const now = () => {
      const found = monitor.store.get(topology.id);
      // While the engine is not listed, for example because it was reconnected, nothing is known to be removed.
      if (!found && monitor.store.listed)
        throw new Failure(text('{0} was removed, so its programs are no longer watched', topology.name));
      last = found ?? last;
      return last;
    };
    const cause = await waitUntil(
      text('Watching the programs of {0}', topology.name),
      async () => {
        observer.forget(Date.now() - REMEMBERED_MS);
        const outage = outageOf(now());
        if (outage) return outage.sentence;
        const promoted = mastersOf(now()).flatMap(({ name }) => (begun.includes(name) ? [] : name));
        return promoted.length === 0 ? new NotYet('') : text('{0} became master', promoted.join(', '));
      },
      { signal, timeoutMs: Number.POSITIVE_INFINITY, everyMs: 250 },
    );
    const at = Date.now() - NOTICED_AFTER_MS;
    const end = Date.now() + OUTAGE_MS;
    await waitUntil(
      text('Waiting for recovery: {0}', cause),
      async () => (outageOf(now()) && Date.now() < end ? new NotYet('') : true),
      { signal, timeoutMs: Number.POSITIVE_INFINITY, everyMs: 250 },
    );
    const programs = await observer.settled(at, signal);
    const report = { at, cause, shape: topology.shape, programs };
    record(app, topology, report);
    return report;
  } finally {
    observer.stop();
    monitor.attention(watcher, undefined);
  }
}

export const programNames = async (
  monitor: EngineMonitor,
  nodes: readonly NodeSnapshot[],
): Promise<(Text | string)[]> => (await connectedPrograms(monitor, nodes)).map(programName);
