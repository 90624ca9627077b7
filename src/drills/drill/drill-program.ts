import type { Application } from '../../core/application';
import { Cancelled, Failure, throwIfCancelled } from '../../core/model/failure';
import type { DrillReport } from '../../core/model/observed/drill-report';
import type { ClientProgramImpact } from '../../core/model/observed/program-impact';
import type { OperationContext } from '../../core/model/operation-context';
import { KNOWN_BLOCKING_COMMANDS } from '../../core/model/parse/command-flags';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { onlyMaster } from '../../core/model/topology';
import { parseFaultName } from '../faults/fault-names';
import type { BackgroundProgram } from '../programs/child-program';
import type { ForwardedConnectionSettings } from '../programs/forward-nodes';
import { MIN_NOTICEABLE_OUTAGE_MS } from '../programs/program-impact';
import { type ProgramRunAttacher, proposeDrill } from './drill';
import type { DrillScope } from './run-drill';
import { runningDrills, withDrillTracker } from './running-drills';
import {
  baselineConnectionCountOf,
  firstCommandTimeoutMs,
  hasProgramConnected,
  readProgramBaseline,
  type StartingProgram,
  waitForProgramCommands,
} from './with-programs/await-program';
import { type ProgramConnectionHelp, withConnectionHint } from './with-programs/connection-hint';
import type { DrillProgramSources, EndpointUnderDrill } from './with-programs/drill-observers';
import { NonClusterClientDetector } from './with-programs/non-cluster-client-detector';
import { withProgramRunState } from './with-programs/program-run';
import { HttpLoadGenerator, type HttpLoadOptions } from './with-programs/request-load';

/** How long an offered URL may take to answer. Its server has said that it listens. */
const OFFERED_URL_TIMEOUT_MS = 10_000;

/** A program that is started for a drill. */
export interface ProgramToDrill extends ProgramConnectionHelp {
  /** Starts the program with the addresses of `proxy`. @throws Failure */
  start(): Promise<BackgroundProgram>;
  /** The endpoint or forwarders that the program is told to connect to instead of the nodes, if any. */
  readonly proxy: EndpointUnderDrill | ForwardedConnectionSettings | undefined;
  /** The title of the program's framework in the catalog, if the user has told us. */
  readonly frameworkTitle?: string | undefined;
  /** The URL at which the program gets requests, if it is a web server. */
  readonly url: URL | undefined;
  readonly requestOptions?: HttpLoadOptions;
  /** How to give a URL, for a program that does nothing without one. */
  readonly urlAdvice: Text;
  /** Asks for a URL while a program without one is idle. Undefined: go on waiting. @param until withdraws the question */
  offerUrl?(until: AbortSignal): Promise<URL | undefined>;
  /** Called if the program does not get to work. @param isIdle false if it has exited, or cannot use a cluster */
  onUnusable?(isIdle: boolean): void;
}

export type ProgramDrillScope = OperationContext &
  Pick<DrillScope, 'deadline' | 'watchAfterFailoverMs' | 'isTopologyDisposable'>;

/** A program that works with a topology. No fault may begin before it is steady. */
interface WorkingProgram extends StartingProgram {
  readonly programSources: DrillProgramSources;
  /** Waits for the program's last requests, and adds its state to a result. */
  readonly addProgramRun: ProgramRunAttacher;
}

/**
 * Starts a program, calls `use` once it works with the topology, and then stops it, however that ends.
 * @throws Failure, Cancelled
 */
export async function withWorkingProgram<T>(
  app: Application,
  topology: TopologySnapshot,
  program: ProgramToDrill,
  scope: ProgramDrillScope,
  use: (program: WorkingProgram) => Promise<T>,
): Promise<T> {
  const { command, start, proxy, url, urlAdvice, frameworkTitle: builtWith } = program;
  const isEndpoint = proxy && 'endpoint' in proxy;
  const traffic = isEndpoint ? proxy.endpoint.traffic : proxy?.forwarders.traffic;
  traffic?.forgetEndedPrograms(Date.now());
  const baseline = await readProgramBaseline({ monitor: app.monitor, topology, traffic });
  throwIfCancelled(scope.signal);
  const detector = new NonClusterClientDetector(app, topology, traffic);
  await detector.start();
  const { exitSignal: exited, stop } = await start().catch((error: unknown) => {
    detector.stop();
    throw error;
  });
  let requestLoad = url && new HttpLoadGenerator(url, program.requestOptions);
  const waitForCommands = async (): Promise<StartingProgram> => {
    const scopeUntilExit = {
      ...scope,
      signal: AbortSignal.any([scope.signal, exited, detector.detectedSignal]),
    };
    if (!requestLoad) {
      const waitUnlessAborted = (ended: AbortSignal): Promise<StartingProgram> =>
        waitForProgramCommands(baseline, urlAdvice, {
          ...scope,
          signal: AbortSignal.any([scopeUntilExit.signal, ended]),
        });
      const programOrUrl = await waitForCommandsOrUrl(waitUnlessAborted, program);
      if (!(programOrUrl instanceof URL)) return programOrUrl;
      requestLoad = new HttpLoadGenerator(programOrUrl, program.requestOptions);
    }
    await requestLoad.start(
      url ? firstCommandTimeoutMs(scope.deadline) : OFFERED_URL_TIMEOUT_MS,
      scopeUntilExit,
    );
    return waitForProgramCommands(
      baseline,
      text('Choose a URL that makes your program use Redis.'),
      scopeUntilExit,
    );
  };
  let wasCanceled = false;
  const addProgramRun: ProgramRunAttacher = async (result) => {
    wasCanceled = scope.signal.aborted;
    const cancelWaitAfterEarlyDemotion = result.demotedEarly
      ? AbortSignal.any([scope.signal, exited])
      : undefined;
    const { at, lastedMs } = result;
    const hasHung = lastedMs !== undefined && result.programs?.some(({ hung }) => hung);
    const requests = wasCanceled
      ? undefined
      : await requestLoad?.finish(at, cancelWaitAfterEarlyDemotion, hasHung ? at + lastedMs : undefined);
    const exitCode = exited.aborted ? Number(exited.reason) : undefined;
    const run = { command, requests, exitCode, ...(wasCanceled && { canceled: true }) };
    const withRequests = (impact: ClientProgramImpact): ClientProgramImpact =>
      requests?.endedLimited ? withRateLimitExcused(impact, requests.summary.longestOutageMs) : impact;
    const programs = result.programs?.map((impact) =>
      impact.command || baselineConnectionCountOf(baseline, impact) === 0
        ? { ...withRequests(withProgramRunState(impact, run)), ...(builtWith && { builtWith }) }
        : impact,
    );
    return { ...result, programs, run };
  };
  let unusableState: { readonly isIdle: boolean } | undefined;
  const explainExit = async (error: unknown): Promise<never> => {
    if (scope.signal.aborted) throw error;
    const redirectionFailure = await detector.findFailure(command);
    unusableState = { isIdle: !redirectionFailure && !exited.aborted };
    if (redirectionFailure || !exited.aborted) throw redirectionFailure ?? error;
    throw new Failure(text('{0} exited with code {1} before the drill began', command, exited.reason), {
      next: text(
        'A drill needs a program that keeps running and using the topology until the program is told to stop.',
      ),
    });
  };
  try {
    const isConnected = async (): Promise<boolean> =>
      (await detector.findFailure(command)) !== undefined || hasProgramConnected(baseline);
    const firstCommandsPromise = waitForCommands().catch(explainExit);
    const startingProgram = await withConnectionHint(
      firstCommandsPromise,
      program,
      isConnected,
      scope.signal,
    );
    detector.onProgramWorking();
    const steady = startingProgram.masterOnceSteady.catch(explainExit).finally(() => detector.stop());
    // The promise may reject before `use` awaits it, or after `use` has failed for a reason of its own.
    steady.catch(() => {});
    const programSources = isEndpoint ? { ...proxy, exitSignal: exited } : { traffic, exitSignal: exited };
    const result = await use({ masterOnceSteady: steady, addProgramRun, programSources });
    // A program that was given no time to come back cannot be judged.
    if (wasCanceled) throw new Cancelled();
    return result;
  } finally {
    // This comes before the program is stopped, which would look like an exit of its own.
    if (unusableState) program.onUnusable?.(unusableState.isIdle);
    detector.stop();
    requestLoad?.stop();
    await stop();
  }
}

/** Waits for a program to work by itself, or for the user to give it a URL, and ends whichever is left. */
async function waitForCommandsOrUrl(
  wait: (ended: AbortSignal) => Promise<StartingProgram>,
  { offerUrl }: ProgramToDrill,
): Promise<StartingProgram | URL> {
  const waitController = new AbortController();
  const offerController = new AbortController();
  const firstCommandsPromise = wait(waitController.signal);
  if (!offerUrl) return firstCommandsPromise;
  const offeredUrl = offerUrl(offerController.signal).then<StartingProgram | URL>(
    (url) => url ?? firstCommandsPromise,
  );
  const programOrUrl = await Promise.race([firstCommandsPromise, offeredUrl]).finally(() =>
    offerController.abort(),
  );
  if (programOrUrl instanceof URL) {
    waitController.abort();
    await Promise.allSettled([firstCommandsPromise.then(({ masterOnceSteady: steady }) => steady)]);
  }
  return programOrUrl;
}

interface ProgramDrillOptions {
  readonly fault: string;
  readonly holdMs?: number;
  /** The master to break, whether or not the program uses it. */
  readonly victim?: string | undefined;
}

/** Starts a program, breaks a master that it uses, and stops it. @throws Failure, Cancelled */
export async function runDrillWithProgram(
  app: Application,
  topology: TopologySnapshot,
  program: ProgramToDrill,
  { fault, holdMs, victim }: ProgramDrillOptions,
  operation: ProgramDrillScope,
  report?: (line: Text) => void,
): Promise<DrillReport> {
  if (runningDrills.get(topology.id))
    throw new Failure(text('A failure drill on {0} is already running', topology.name), {
      remedies: ['retry'],
    });
  const initialState = { stage: 'starting', fault: parseFaultName(fault), command: program.command } as const;
  return runningDrills.track(topology.id, initialState, (tracker) => {
    const scope = withDrillTracker(tracker, operation);
    return withWorkingProgram(
      app,
      topology,
      program,
      scope,
      async ({ masterOnceSteady: steady, programSources, addProgramRun }) => {
        // The drill can prepare itself already, unless it has to choose a master or would sample the program's start.
        const usedMaster = onlyMaster(topology) && program.proxy ? undefined : await steady;
        const node = victim ?? usedMaster;
        const proposal = await proposeDrill(
          app,
          topology,
          { node, fault, holdMs, addProgramRun },
          programSources,
        );
        const drillScope = { ...scope, whenProgramSteady: steady };
        return proposal.run(drillScope, report);
      },
    );
  });
}

/** Consumers and subscribers wait whether or not there are requests. */
const needsNoRequest = (commandLabel: string): boolean =>
  /^[PS]?SUBSCRIBE\b/.test(commandLabel) ||
  KNOWN_BLOCKING_COMMANDS.has(commandLabel.replace(/ .*/, '').toLowerCase());

/**
 * A server that turns our requests away has no reason to do their work, so its absence proves nothing. Errors, hangs and
 * lost writes still count.
 * @param outageMs for how long the requests were not answered
 */
export function withRateLimitExcused(program: ClientProgramImpact, outageMs: number): ClientProgramImpact {
  const { ending, missingWork: missingCommands = [], hasExited, hung, stuckLocks } = program;
  const hasOtherCause = ending === 'refused' || ending === 'silent' || hasExited || hung || stuckLocks;
  if (hasOtherCause || missingCommands.length === 0 || missingCommands.some(needsNoRequest)) return program;
  const silentMs = outageMs >= MIN_NOTICEABLE_OUTAGE_MS ? outageMs : 0;
  return {
    ...program,
    ...(program.outcome === 'gone' && { outcome: silentMs > 0 ? 'back' : 'unaffected', silentMs, fromMs: 0 }),
    ending: undefined,
    missingWork: undefined,
    stoppedWork: undefined,
    changedWork: undefined,
    limitedWork: missingCommands,
  };
}
