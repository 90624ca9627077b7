import type {
  ClientBehavior,
  ClientProgramIdentity,
  RefusedCommands,
} from '../../../core/model/observed/program-impact';
import { keyPrefixPatternOf } from '../../../core/model/slots/key-names';
import { getOrCreate } from '../../../core/model/util/collections';
import type { ForwardedCommand, ForwardedConnectionInfo } from '../../forwarder/exchange';
import type { ProgramWorkloadState } from '../evidence';
import { programIdentityKey, programIdentityOf } from '../program-identity';
import { type KeyPatternTracker, PatternTrackerSet } from '../workloads/pattern-trackers';
import type { Workload } from '../workloads/workload';
import type { ConnectionLostWrites, ConnectionStalledOnOldMaster } from './forwarded-losses';
import { LibraryUsageTracker } from './library-usage';
import { ProgramSilenceTracker } from './program-pace';
import { type ConnectionSubscriptions, SubscribedChannels } from './subscribed-channels';

/** The state of one program, as learned from its commands and their replies. */
export class ProgramTraffic {
  /** By command kind and shard. */
  readonly workloads = new Map<string, Workload>();
  readonly patternTrackers = new PatternTrackerSet();
  readonly channels = new SubscribedChannels();
  readonly libraryUsage = new LibraryUsageTracker();
  readonly pace = new ProgramSilenceTracker();
  /** By node and code, the most recent last. */
  readonly refusals = new Map<string, RefusedCommands>();
  /** Writes that a replaced master acknowledged. */
  readonly lostWritesByConnection = new Map<TrafficConnection, ConnectionLostWrites>();
  /** The program's state when its time to move was up, and the connections that it seemed to have abandoned by then. */
  stateAtFaultEnd: ProgramWorkloadState | undefined;
  abandonedConnections: ConnectionStalledOnOldMaster[] = [];
  behavior: ClientBehavior = {};
  /** The program's open connections that have done work, and the most at a time. */
  readonly connections = new Set<TrafficConnection>();
  peakConnections = 0;
  /** When a connection last began work that was new to it, ms since 1970. */
  lastNewWorkloadAt = 0;
  /** Whether one of its connections could not be followed. */
  hasUnparsableConnection = false;
  /** Until when the program may still read replies on a connection that it has left, ms since 1970. */
  mayReadRepliesUntil = 0;

  constructor(public identity: ClientProgramIdentity) {}
}

/** A workload, and the program that it belongs to. */
export interface ProgramWorkload {
  readonly program: ProgramTraffic;
  readonly workload: Workload;
}

export class TrafficConnection implements ForwardedConnectionInfo {
  name = '';
  library = '';
  libraryVersion = '';
  /** The workloads of the connection, by command kind and shard. */
  readonly workloadsByKey = new Map<string, ProgramWorkload>();
  /** The entry of `workloadsByKey` that was last looked up, which the reply and often the next command need again. */
  lastWorkloadLookup?:
    | (Pick<ForwardedCommand, 'name' | 'isBlocking'> & { readonly workloadsByKey: ProgramWorkload })
    | undefined;
  /** When the connection last sent each tracked command, ms since 1970. */
  readonly lastSentAtByTracker = new Map<KeyPatternTracker, number>();
  /** When it was first and last given work, ms since 1970. */
  firstUsedAt = 0;
  lastUsedAt = 0;
  database = 0;
  readonly subscriptions: ConnectionSubscriptions = new Map();
  /** The workloads in which the connection is blocked or subscribed, and those in which it has ever been. */
  readonly waitingWorkloads = new Set<Workload>();
  readonly everWaitingWorkloads = new Set<Workload>();
  /** The writes of its open transaction, by command and key. */
  queuedWrites: ForwardedCommand[] = [];
  /** The shard of each transaction that has not been answered, by its EXEC. */
  readonly shardByPendingExec = new Map<ForwardedCommand, number | undefined>();
  lastKeyedCommand?: ForwardedCommand;
  isUnparsable?: boolean;
  hasQuit?: boolean;
  /** Whether the server is no longer at its other end. */
  isServerGone?: boolean;
  serverGoneAt?: number;
  isReadingPaused?: boolean;
  abandonment?: ConnectionStalledOnOldMaster | undefined;
  /** When the client closed the connection, ms since 1970. */
  clientClosedAt?: number;

  constructor(
    readonly node: string,
    readonly host: string,
    readonly getUnansweredCommands: ForwardedConnectionInfo['getUnansweredCommands'],
  ) {}
}

/** The name and version of a connection's library; empty if it has not introduced itself. */
export const connectionLibraryOf = ({ library, libraryVersion }: TrafficConnection): string =>
  library && `${library} ${libraryVersion}`.trim();

/** The facts that identify programs, and are known before they connect. */
export interface ProgramNaming {
  /** The command that started them. A program without a client name is called by it. */
  readonly command?: string | undefined;
  /** Whether all connections count as that one program, whatever their names. */
  readonly isOneProgram?: boolean | undefined;
  /** The user that they are told to log in as. */
  readonly user?: string | undefined;
}

/** Decides which program a connection and its work belong to. */
export class ProgramRegistry {
  readonly #programs = new Map<string, ProgramTraffic>();

  constructor(private readonly naming: ProgramNaming) {}

  get all(): ProgramTraffic[] {
    return [...this.#programs.values()];
  }

  removeWhere(hasEnded: (program: ProgramTraffic) => boolean): void {
    for (const [key, program] of this.#programs) if (hasEnded(program)) this.#programs.delete(key);
  }

  /** The program whose name a connection has, if that has done any work. */
  find(connection: TrafficConnection): ProgramTraffic | undefined {
    return this.#programs.get(this.#keyOf(connection));
  }

  /** The program that a connection belongs to. Unlike `find`, this adds the program if it is new. */
  getOrAdd(connection: TrafficConnection): ProgramTraffic {
    const identity = { ...this.#identityOf(connection), library: connectionLibraryOf(connection) };
    const program = getOrCreate(this.#programs, this.#keyOf(connection), () => new ProgramTraffic(identity));
    if (program.identity.library === '') program.identity = identity;
    return program;
  }

  /** Finds the workload for work that is new to a connection. */
  assignWorkload(
    connection: TrafficConnection,
    workloadKey: string,
    command: ForwardedCommand,
    create: () => Workload,
  ): ProgramWorkload {
    const program = this.#findNamedPredecessor(connection, workloadKey, command) ?? this.getOrAdd(connection);
    const workload = getOrCreate(program.workloads, workloadKey, create);
    if (connection.clientClosedAt === undefined) program.connections.add(connection);
    program.peakConnections = Math.max(program.peakConnections, program.connections.size);
    program.lastNewWorkloadAt = command.sentAt;
    return { program, workload };
  }

  /** Forgets whose work a connection has done, because it is closed or has another name. */
  release(connection: TrafficConnection): void {
    for (const { program } of connection.workloadsByKey.values()) program.connections.delete(connection);
  }

  /**
   * Some programs, such as RQ, name only their first connection. So a connection without a name continues the commands
   * and keys of a named program that has lost all its connections, unless programs without a name were doing that work
   * too.
   */
  #findNamedPredecessor(
    connection: TrafficConnection,
    workloadKey: string,
    { name, key: usedKey = '' }: ForwardedCommand,
  ): ProgramTraffic | undefined {
    if (connection.name !== '' || this.find(connection)?.workloads.get(workloadKey)?.mustResumeAfterFault)
      return undefined;
    return this.all.find(({ identity, workloads, connections }) => {
      const workload = workloads.get(workloadKey);
      return (
        workload?.mustResumeAfterFault &&
        workload.lastKeyByCommand.has(name) &&
        keyPrefixPatternOf(workload.lastKeyByCommand.get(name) ?? '') === keyPrefixPatternOf(usedKey) &&
        identity.host === connection.host &&
        identity.library.split(' ', 1)[0] === connection.library &&
        [...connections].every((one) => one.name === '' || one.isServerGone)
      );
    });
  }

  #identityOf({ name, library, host }: TrafficConnection): ClientProgramIdentity {
    const { command, isOneProgram, user = '' } = this.naming;
    return {
      ...programIdentityOf({ name: isOneProgram ? '' : name, library, user, host }),
      ...(command && { command }),
    };
  }

  #keyOf(connection: TrafficConnection): string {
    return this.naming.isOneProgram ? '' : programIdentityKey(this.#identityOf(connection));
  }
}
