import { text } from '../../core/model/text';
import { drillFailover } from '../../drills/drill/failover-drill';
import { connectionHint } from '../../drills/drill/with-programs/connection-hint';
import {
  drillProgram,
  type ProgramToDrill,
  withWorkingProgram,
} from '../../drills/drill/with-programs/drill-program';
import { SPRING_BOOT } from '../../drills/programs/advice/spring-boot-advice';
import { commandLabel } from '../../drills/programs/child-program';
import type { ForwardedNodes } from '../../drills/programs/forward-nodes';
import type { OpenEndpoint } from '../../drills/programs/master-endpoint';
import { openTopology } from '../../topologies/find-topologies';
import type { TemporaryTopology } from '../../topologies/temporary/temporary-topology';
import type { Invocation } from '../core/invocation';
import type { RequestFlags } from '../topologies/arguments/request-options';
import { type OutputOptions, startInBackground } from '../topologies/run/run-program';
import { type SpringOptions, withSpring } from '../topologies/run/spring-variables';
import { composeHint } from './compose-hint';
import { runExpectations } from './drill-expectations';
import { drillOperation, faultMsOf, giveFailoverVerdict, giveVerdict } from './drill-verdict';
import { PLANNED_FAILOVER, type VerdictOptions } from './verdict-options';

export type DrillOptions = VerdictOptions & SpringOptions & RequestFlags & OutputOptions;

/**
 * Starts a program, runs a drill once it works with the topology, stops it, and prints the verdict.
 * @param front what the program is to connect to instead of the nodes, if anything
 * @returns whether everything was as expected
 * @throws Failure, Cancelled
 */
export async function runWithDrill(
  invocation: Invocation,
  { id, access }: TemporaryTopology,
  words: readonly string[],
  fault: string,
  options: DrillOptions,
  front: OpenEndpoint | ForwardedNodes | undefined,
): Promise<boolean> {
  const { app, out, operation } = invocation;
  const [file = '', ...args] = words;
  const topology = await openTopology(app, id, operation);
  const limits = { maxProgramOutage: Number.POSITIVE_INFINITY, ...options, beganAt: Date.now() };
  const holdMs = faultMsOf(options);
  const work = { ...drillOperation(invocation, limits), isDisposable: true };
  const command = commandLabel(words);
  const variables = withSpring((front ?? access).variables, options);
  const program: ProgramToDrill = {
    command,
    start: () => startInBackground(file, args, variables, options.outputFd),
    hint: async () =>
      (await composeHint(process.argv.slice(2), words, variables, app.log)) ??
      connectionHint(command, variables),
    warn: (what) => out.warn(what),
    front,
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
  if (fault !== PLANNED_FAILOVER || !front || !('endpoint' in front)) {
    const report = await drillProgram(app, topology, program, { fault, holdMs }, work, operation.step);
    const more = report.run ? runExpectations(file, report.run, limits.maxProgramOutage) : [];
    return giveVerdict(invocation, topology, report, limits, more);
  }
  const report = await withWorkingProgram(app, topology, program, work, async (working) => {
    await working.steady;
    const through = { ...working.through, endpoint: front.endpoint };
    return working.finish(await drillFailover(app, topology, through, holdMs, work));
  });
  const more = runExpectations(file, report.run, limits.maxProgramOutage);
  return giveFailoverVerdict(invocation, topology.name, report, limits, more);
}
