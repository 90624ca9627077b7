import { text } from '../../core/model/text';
import {
  type ProgramToDrill,
  runDrillWithProgram,
  withWorkingProgram,
} from '../../drills/drill/drill-program';
import { runFailoverDrill } from '../../drills/drill/failover-drill';
import { describeWhereToConnect } from '../../drills/drill/with-programs/connection-hint';
import { SPRING_BOOT } from '../../drills/programs/advice/spring-boot-advice';
import { programLabelOf } from '../../drills/programs/child-program';
import type { ForwardedConnectionSettings } from '../../drills/programs/forward-nodes';
import type { ListeningEndpoint } from '../../drills/programs/master-endpoint';
import { undoInterruptedChangesAndReadTopology } from '../../topologies/find-topologies';
import type { TemporaryTopology } from '../../topologies/runs/temporary-topology';
import type { CliInvocation } from '../core/invocation';
import type { HttpRequestFlags } from '../topologies/arguments/request-options';
import { type ProgramOutputOptions, startProgramInBackground } from '../user-program/run-program';
import { type SpringOptions, withSpringVariables } from '../user-program/spring-variables';
import { composeOverrideHint } from './compose-hint';
import { programRunExpectations } from './drill-expectations';
import {
  drillOperationContext,
  holdLimitMsOf,
  reportDrillVerdict,
  reportFailoverVerdict,
} from './drill-verdict';
import { type DrillVerdictOptions, PLANNED_FAILOVER_DRILL } from './verdict-options';

export type RunDrillOptions = DrillVerdictOptions & SpringOptions & HttpRequestFlags & ProgramOutputOptions;

/**
 * Starts a program, runs a drill once it works with the topology, stops it, and prints the verdict.
 * @param proxy what the program is to connect to instead of the nodes, if anything
 * @returns whether everything was as expected
 * @throws Failure, Cancelled
 */
export async function runWithDrill(
  invocation: CliInvocation,
  { id, connectionSettings: access }: TemporaryTopology,
  programArgs: readonly string[],
  fault: string,
  options: RunDrillOptions,
  proxy: ListeningEndpoint | ForwardedConnectionSettings | undefined,
): Promise<boolean> {
  const { app, out, operation } = invocation;
  const [file = '', ...args] = programArgs;
  const topology = await undoInterruptedChangesAndReadTopology(app, id, operation);
  const verdictOptions = { maxProgramOutage: Number.POSITIVE_INFINITY, ...options, beganAt: Date.now() };
  const holdMs = holdLimitMsOf(options);
  const drillContext = { ...drillOperationContext(invocation, verdictOptions), isTopologyDisposable: true };
  const command = programLabelOf(programArgs);
  const variables = withSpringVariables(
    proxy && 'envVariables' in proxy ? proxy.envVariables : (proxy ?? access).variables,
    options,
  );
  const program: ProgramToDrill = {
    command,
    start: () => startProgramInBackground(file, args, variables, options.outputFd),
    getConnectionHint: async () =>
      (await composeOverrideHint(process.argv.slice(2), programArgs, variables, app.log)) ??
      describeWhereToConnect(command, variables),
    warn: (message) => out.warn(message),
    proxy,
    frameworkTitle: options.spring && SPRING_BOOT.title,
    url: options.request,
    requestOptions: {
      headers: options.requestHeader,
      perSecond: options.requestRate,
      acceptedStatuses: options.requestStatus,
    },
    urlAdvice: text(
      'If your program is a web server, add --request with a URL that makes your program use Redis.',
    ),
  };
  if (fault !== PLANNED_FAILOVER_DRILL || !proxy || !('endpoint' in proxy)) {
    const report = await runDrillWithProgram(
      app,
      topology,
      program,
      { fault, holdMs },
      drillContext,
      operation.reportStep,
    );
    const extraExpectations = report.run
      ? programRunExpectations(file, report.run, verdictOptions.maxProgramOutage)
      : [];
    return reportDrillVerdict(invocation, topology, report, verdictOptions, extraExpectations);
  }
  const report = await withWorkingProgram(app, topology, program, drillContext, async (runningProgram) => {
    await runningProgram.masterOnceSteady;
    const route = { ...runningProgram.programSources, endpoint: proxy.endpoint };
    return runningProgram.addProgramRun(await runFailoverDrill(app, topology, route, holdMs, drillContext));
  });
  const more = programRunExpectations(file, report.run, verdictOptions.maxProgramOutage);
  return reportFailoverVerdict(invocation, topology.name, report, verdictOptions, more);
}
