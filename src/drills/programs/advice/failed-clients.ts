import type { ClientLibraryUsage, ClientProgramImpact } from '../../../core/model/observed/program-impact';
import type { TopologyShape } from '../../../core/model/spec';
import type { ClientLibrary } from '../../../topologies/connection-code/libraries/client-library';

/** The subject of advice: a program with the work of one of its clients, on a topology of some shape. */
export interface ClientAdviceContext {
  readonly program: ClientProgramImpact;
  readonly library: ClientLibrary | undefined;
  readonly shape: TopologyShape;
}

/**
 * A process may use several client libraries, of which only one has failed.
 * @returns a copy of the program for each library that failed, with only that library's work
 */
export function splitByFailedClient(program: ClientProgramImpact): ClientProgramImpact[] {
  const { clients = [] } = program;
  if (clients.length < 2) return [program];
  const perClient = clients.map((client) => narrowToClient(client, program));
  const stuckOrLossy = perClient.filter(
    ({ waited: stalledWorkloads = [], lostWrites }) => stalledWorkloads.length > 0 || lostWrites,
  );
  // Work is also missing if its task waits for another client.
  const failed =
    stuckOrLossy.length > 0
      ? stuckOrLossy
      : perClient.filter(({ missingWork: missingCommands = [] }) => missingCommands[0]);
  return failed.length > 0 ? failed : [program];
}

function narrowToClient(client: ClientLibraryUsage, program: ClientProgramImpact): ClientProgramImpact {
  const { library, work: commandLabels, closesAfterMs } = client;
  const lostCommands = program.lostCommands?.filter(({ command }) =>
    commandLabels.some((one) => one === command || one.startsWith(`${command} (database`)),
  );
  return {
    ...program,
    library,
    work: commandLabels,
    clients: [client],
    behavior: { ...program.behavior, closesAfterMs },
    waited: program.waited?.filter((one) =>
      one.library === undefined ? commandLabels.includes(one.work ?? '') : one.library === library,
    ),
    missingWork: program.missingWork?.filter((one) => commandLabels.includes(one)),
    lostCommands,
    lostWrites: lostCommands?.reduce((sum, { certain }) => sum + certain, 0),
  };
}

/** The longest time for which one of a program's blocking commands asked to wait; 0 if none has a limit. */
export function longestBlockingSeconds({
  clients = [],
  waited: stalledWorkloads = [],
}: ClientProgramImpact): number {
  const waits = [
    ...clients.map(({ longestWaitMs }) => longestWaitMs),
    ...stalledWorkloads.map(({ blockMs }) => blockMs),
  ];
  return Math.ceil(Math.max(0, ...waits.filter((ms) => ms !== undefined)) / 1000);
}

/** A program's blocking commands that wait without a limit. No timeout can outlast them. */
export const commandsBlockingForever = ({
  clients = [],
  waited: stalledWorkloads = [],
}: ClientProgramImpact): string[] => [
  ...new Set([
    ...stalledWorkloads.flatMap(({ work: commandLabels, blockMs }) => (blockMs === 0 && commandLabels) || []),
    ...clients.flatMap(({ endlessWork: foreverBlockingCommands = [] }) => foreverBlockingCommands),
  ]),
];
