import { text } from '../../core/model/text';
import { drillProgram, type ProgramToDrill, withWorkingProgram } from '../../drills/drill/drill-program';
import { drillFailover } from '../../drills/drill/failover-drill';
import { connectionHint } from '../../drills/drill/with-programs/connection-hint';
import { SPRING_BOOT } from '../../drills/programs/advice/spring-boot-advice';
import { commandLabel } from '../../drills/programs/child-program';
import type { ForwardedAccess } from '../../drills/programs/forward-nodes';
import type { OpenEndpoint } from '../../drills/programs/master-endpoint';
import { openTopology } from '../../topologies/find-topologies';
import type { TemporaryTopology } from '../../topologies/runs/temporary-topology';
import type { CliInvocation } from '../core/invocation';
import type { RequestFlags } from '../topologies/arguments/request-options';
import { type ProgramOutputOptions, startInBackground } from '../user-program/run-program';
import { type SpringOptions, withSpringVariables } from '../user-program/spring-variables';
import { composeHint } from './compose-hint';
import { programRunExpectations } from './drill-expectations';
import {
  drillOperationContext,
  faultDurationMsOf,
  reportDrillVerdict,
  reportFailoverVerdict,
} from './drill-verdict';
import { PLANNED_FAILOVER, type VerdictOptions } from './verdict-options';

export type RunDrillOptions = VerdictOptions & SpringOptions & RequestFlags & ProgramOutputOptions;

/**
 * Starts a program, runs a drill once it works with the topology, stops it, and prints the verdict.
 * @param proxy what the program is to connect to instead of the nodes, if anything
 * @returns whether everything was as expected
 * @throws Failure, Cancelled
 */
export async function runWithDrill(
  invocation: CliInvocation,
  { id, access }: TemporaryTopology,
  programArgs: readonly string[],
  fault: string,
  options: RunDrillOptions,
  proxy: OpenEndpoint | ForwardedAccess | undefined,
): Promise<boolean> {
  const { app, out, operation } = invocation;
  const [file = '', ...args] = programArgs;
  const topology = await openTopology(app, id, operation);
  const limits = { maxProgramOutage: Number.POSITIVE_INFINITY, ...options, beganAt: Date.now() };
  const holdMs = faultDurationMsOf(options);
  const drillContext = { ...drillOperationContext(invocation, limits), isDisposable: true };
  const command = commandLabel(programArgs);
  const variables = withSpringVariables((proxy ?? access).variables, options);
  const program: ProgramToDrill = {
    command,
    start: () => startInBackground(file, args, variables, options.outputFd),
    hint: async () =>
      (await composeHint(process.argv.slice(2), programArgs, variables, app.log)) ??
      connectionHint(command, variables),
    warn: (message) => out.warn(message),
    proxy,
    builtWith: options.spring && SPRING_BOOT.title,
    url: options.request,
    requestOptions: {
      headers: options.requestHeader,
      perSecond: options.requestRate,
      accepted: options.requestStatus,
    },
    urlAdvice: text(
      'If your program is a web server, add --request with a URL that makes your program use Redis.',
    ),
  };
  if (fault !== PLANNED_FAILOVER || !proxy || !('endpoint' in proxy)) {
    const report = await drillProgram(
      app,
      topology,
      program,
      { fault, holdMs },
      drillContext,
      operation.step,
    );
    const extraExpectations = report.run
      ? programRunExpectations(file, report.run, limits.maxProgramOutage)
      : [];
    return reportDrillVerdict(invocation, topology, report, limits, extraExpectations);
  }
  const report = await withWorkingProgram(app, topology, program, drillContext, async (runningProgram) => {
    await runningProgram.steady;
    const route = { ...runningProgram.through, endpoint: proxy.endpoint };
    return runningProgram.finish(await drillFailover(app, topology, route, holdMs, drillContext));
  });
  const more = programRunExpectations(file, report.run, limits.maxProgramOutage);
  return reportFailoverVerdict(invocation, topology.name, report, limits, more);
}
