import type { ClientLibraryWork, ProgramImpact } from '../../../core/model/observed/program-impact';
import type { TopologyShape } from '../../../core/model/spec';
import type { ClientLibrary } from '../../../topologies/connection-code/libraries/client-library';

/** The subject of advice: a program with the work of one of its clients, on a topology of some shape. */
export interface ClientAdviceContext {
  readonly program: ProgramImpact;
  readonly library: ClientLibrary | undefined;
  readonly shape: TopologyShape;
}

/**
 * A process may use several client libraries, of which only one has failed.
 * @returns a copy of the program for each library that failed, with only that library's work
 */
export function splitByFailedClient(program: ProgramImpact): ProgramImpact[] {
  const { clients = [] } = program;
  if (clients.length < 2) return [program];
  const perClient = clients.map((client) => narrowToClient(client, program));
  const stuckOrLossy = perClient.filter(({ waited = [], lostWrites }) => waited.length > 0 || lostWrites);
  // Work is also missing if its task waits for another client.
  const failed =
    stuckOrLossy.length > 0 ? stuckOrLossy : perClient.filter(({ missingWork = [] }) => missingWork[0]);
  return failed.length > 0 ? failed : [program];
}

function narrowToClient(client: ClientLibraryWork, program: ProgramImpact): ProgramImpact {
  const { library, work, closesAfterMs } = client;
  const lostCommands = program.lostCommands?.filter(({ command }) =>
    work.some((one) => one === command || one.startsWith(`${command} (database`)),
  );
  return {
    ...program,
    library,
    work,
    clients: [client],
    behavior: { ...program.behavior, closesAfterMs },
    waited: program.waited?.filter((one) =>
      one.library === undefined ? work.includes(one.work ?? '') : one.library === library,
    ),
    missingWork: program.missingWork?.filter((one) => work.includes(one)),
    lostCommands,
    lostWrites: lostCommands?.reduce((sum, { certain }) => sum + certain, 0),
  };
}

/** The longest time for which one of a program's blocking commands asked to wait; 0 if none has a limit. */
export function longestBlockingSeconds({ clients = [], waited = [] }: ProgramImpact): number {
  const waits = [
    ...clients.map(({ longestWaitMs }) => longestWaitMs),
    ...waited.map(({ blockMs }) => blockMs),
  ];
  return Math.ceil(Math.max(0, ...waits.filter((ms) => ms !== undefined)) / 1000);
}

/** A program's blocking commands that wait without a limit. No timeout can outlast them. */
export const commandsBlockingForever = ({ clients = [], waited = [] }: ProgramImpact): string[] => [
  ...new Set([
    ...waited.flatMap(({ work, blockMs }) => (blockMs === 0 && work) || []),
    ...clients.flatMap(({ endlessWork = [] }) => endlessWork),
  ]),
];
