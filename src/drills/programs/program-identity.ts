import type { ClientProgramIdentity } from '../../core/model/observed/program-impact';
import type { ClientListEntry } from '../../core/model/parse/client-list';
import {
  type Guard,
  isNumber,
  listOf,
  objectWith,
  optional,
  recordWithValues,
} from '../../core/model/util/guards';
import { PROGRAM_IDENTITY_GUARDS } from '../../core/stored/program-reports';
import { bullQueueOf } from './bullmq';

/** A program that is connected now, or was until a failure. */
export interface ConnectedProgram extends ClientProgramIdentity {
  /** The number of its connections by the name of the node. */
  readonly connectionCountByNode: Readonly<Record<string, number>>;
  /** Since when no responding node has listed it, ms since 1970. */
  readonly goneAt?: number;
  /** Set if it has left although none of its nodes had failed, so it was probably ended on purpose. */
  readonly hasQuit?: boolean;
  /** Set if one of its nodes lists no client libraries. */
  readonly isLibraryUnknown?: true;
}

/** The program that a connection belongs to. The workers and listeners of a BullMQ queue count as one. */
export const programIdentityOf = ({
  name,
  library,
  user,
  host,
}: ClientProgramIdentity): ClientProgramIdentity => ({
  name: bullQueueOf(name)?.connectionNamePrefix ?? name,
  library,
  user,
  host,
});

/** Equal for the connections of one program. */
export const programIdentityKey = ({ name, library, user, host }: ClientProgramIdentity): string =>
  JSON.stringify([name, library, user, host]);

/** Turns the connections of each node into programs. */
export function groupByProgram(
  nodes: Iterable<{ readonly node: string; readonly clients: readonly ClientListEntry[] }>,
): ConnectedProgram[] {
  const programs = new Map<string, ConnectedProgram & { connectionCountByNode: Record<string, number> }>();
  for (const { node, clients } of nodes)
    for (const client of clients) {
      const identity = programIdentityOf(client);
      const key = programIdentityKey(identity);
      const program = programs.get(key) ?? { ...identity, connectionCountByNode: {} };
      program.connectionCountByNode[node] = (program.connectionCountByNode[node] ?? 0) + 1;
      programs.set(key, client.isLibraryUnknown ? { ...program, isLibraryUnknown: true } : program);
    }
  return [...programs.values()];
}

/** Equal for programs that an old server cannot tell apart. */
export const programKeyWithoutLibrary = (program: ClientProgramIdentity): string =>
  programIdentityKey({ ...program, library: '' });

/** Whether two identities are equal, or differ only in that one of them has no library. */
export const mayBeSameProgram = (a: ClientProgramIdentity, b: ClientProgramIdentity): boolean =>
  programKeyWithoutLibrary(a) === programKeyWithoutLibrary(b) &&
  (a.library === b.library || a.library === '' || b.library === '');

/** Whether a value read from a message is a list of connected programs. */
export const isConnectedProgramList: Guard = listOf(
  objectWith<ConnectedProgram>({
    ...PROGRAM_IDENTITY_GUARDS,
    goneAt: optional(isNumber),
    connectionCountByNode: recordWithValues(isNumber),
  }),
);
