import { InvalidArgumentError } from 'commander';
import { commandLabel } from '../app/child-program';
import { drillProgram, type ProgramToDrill, withWorkingProgram } from '../app/drill-program';
import { drillFailover } from '../app/failover-drill';
import type { ForwardedNodes } from '../app/forward-nodes';
import type { OpenEndpoint } from '../app/master-endpoint';
import { parseRequestUrl } from '../app/request-load';
import type { TemporaryTopology } from '../app/temporary-topology';
import { openTopology } from '../app/topologies';
import { text } from '../domain/text';
import { runExpectations } from './drill-expectations';
import { drillOperation, giveVerdict, holdOf, type VerdictOptions } from './drill-verdict';
import { giveFailoverVerdict } from './failover-verdict';
import type { Invocation } from './invocation';
import { startInBackground } from './run-program';

/** What `--drill` takes beside the faults. It needs an endpoint. */
export const PLANNED_FAILOVER = 'failover';

export interface DrillOptions extends VerdictOptions {
  readonly request?: URL;
}

/** Parses the value of `--request`. */
export function requestUrl(given: string): URL {
  const url = parseRequestUrl(given);
  if (url) return url;
  throw new InvalidArgumentError('Use an http or https URL without a login, such as http://localhost:3000/.');
}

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
  const { app, operation } = invocation;
  const [file = '', ...args] = words;
  const topology = await openTopology(app, id, operation);
  const limits = { maxProgramOutage: Number.POSITIVE_INFINITY, ...options };
  const [holdMs, work] = [holdOf(options), drillOperation(invocation, limits)];
  const program: ProgramToDrill = {
    command: commandLabel(words),
    start: () => startInBackground(file, args, (front ?? access).variables),
    front,
    url: options.request,
    urlAdvice: text(
      'If your program is a web server, add --request with a URL that makes your program use Redis.',
    ),
  };
  if (fault !== PLANNED_FAILOVER || !front || !('endpoint' in front)) {
    const report = await drillProgram(app, topology, program, { fault, holdMs }, work);
    const more = report.run ? runExpectations(file, report.run, limits.maxProgramOutage) : [];
    return giveVerdict(invocation, topology, report, limits, more);
  }
  const { run, ...report } = await withWorkingProgram(
    app,
    topology,
    program,
    work,
    async ({ through, finish }) => {
      const found = await drillFailover(
        app,
        topology,
        { ...through, endpoint: front.endpoint },
        holdMs,
        work,
      );
      return finish(found);
    },
  );
  const more = runExpectations(file, run, limits.maxProgramOutage);
  return giveFailoverVerdict(invocation, topology.name, report, limits, more, run);
}
