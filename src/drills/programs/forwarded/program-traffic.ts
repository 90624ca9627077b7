import type {
  ClientBehavior,
  ProgramIdentity,
  RefusedCommands,
} from '../../../core/model/observed/program-impact';
import { keyPrefixPatternOf } from '../../../core/model/slots/key-names';
import { getOrCreate } from '../../../core/model/util/collections';
import type { ForwardedCommand, NewConnection } from '../../forwarder/exchange';
import type { ProgramState } from '../evidence';
import { programIdentityOf, programKey } from '../program-identity';
import { type PatternTracker, PatternTrackers } from '../work/pattern-trackers';
import type { Workload } from '../work/workload';
import { ClientWorkTracker } from './client-work';
import type { AbandonedConnection, ConnectionLosses } from './forwarded-losses';
import { ProgramPace } from './program-pace';
import { SubscribedChannels, type Subscriptions } from './subscribed-channels';

/** The state of one program, as learned from its commands and their replies. */
export class ProgramTraffic {
  /** By kind of work and shard. */
  readonly workloads = new Map<string, Workload>();
  readonly trackers = new PatternTrackers();
  readonly channels = new SubscribedChannels();
  readonly clients = new ClientWorkTracker();
  readonly pace = new ProgramPace();
  /** By node and code, the most recent last. */
  readonly refusals = new Map<string, RefusedCommands>();
  /** Writes that a replaced master acknowledged. */
  readonly losses = new Map<TrafficConnection, ConnectionLosses>();
  /** The program's state when its time to move was up, and the connections that it seemed to have abandoned by then. */
  atRelease: ProgramState | undefined;
  abandonedConnections: AbandonedConnection[] = [];
  behavior: ClientBehavior = {};
  /** The program's open connections that have done work, and the most at a time. */
  readonly connections = new Set<TrafficConnection>();
  peakConnections = 0;
  /** When a connection last began work that was new to it, ms since 1970. */
  lastNewWorkAt = 0;
  /** Whether one of its connections could not be followed. */
  isUnreadable = false;
  /** Until when the program may still read replies on a connection that it has left, ms since 1970. */
  lingersUntil = 0;

  constructor(public identity: ProgramIdentity) {}
}

/** A workload, and the program that it belongs to. */
export interface ProgramWorkload {
  readonly program: ProgramTraffic;
  readonly workload: Workload;
}

export class TrafficConnection implements NewConnection {
  name = '';
  library = '';
  libraryVersion = '';
  /** The work that the connection has done, by kind of work and shard. */
  readonly work = new Map<string, ProgramWorkload>();
  /** The entry of `work` that was last looked up, which the reply and often the next command need again. */
  lastWork?: (Pick<ForwardedCommand, 'name' | 'blocks'> & { readonly work: ProgramWorkload }) | undefined;
  /** When the connection last sent each tracked command, ms since 1970. */
  readonly trackers = new Map<PatternTracker, number>();
  /** When it was first and last given work, ms since 1970. */
  firstUsedAt = 0;
  usedAt = 0;
  database = 0;
  readonly subscriptions: Subscriptions = new Map();
  /** The workloads in which the connection is blocked or subscribed, and those in which it has ever been. */
  readonly waitingWorkloads = new Set<Workload>();
  readonly everWaitingWorkloads = new Set<Workload>();
  /** The writes of its open transaction, by command and key. */
  queuedWrites: ForwardedCommand[] = [];
  /** The shard of each transaction that has not been answered, by its EXEC. */
  readonly transactions = new Map<ForwardedCommand, number | undefined>();
  lastKeyedCommand?: ForwardedCommand;
  isUnreadable?: boolean;
  hasQuit?: boolean;
  /** Whether the server is no longer at its other end. */
  isCutOff?: boolean;
  cutOffAt?: number;
  isPaused?: boolean;
  abandoned?: AbandonedConnection | undefined;
  /** When the client closed the connection, ms since 1970. */
  clientClosedAt?: number;

  constructor(
    readonly node: string,
    readonly host: string,
    readonly unanswered: NewConnection['unanswered'],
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
export class ProgramRoster {
  readonly #programs = new Map<string, ProgramTraffic>();

  constructor(private readonly naming: ProgramNaming) {}

  get all(): ProgramTraffic[] {
    return [...this.#programs.values()];
  }

  forget(isOver: (program: ProgramTraffic) => boolean): void {
    for (const [key, program] of this.#programs) if (isOver(program)) this.#programs.delete(key);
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
  assign(
    connection: TrafficConnection,
    key: string,
    command: ForwardedCommand,
    create: () => Workload,
  ): ProgramWorkload {
    const program = this.#findNamedPredecessor(connection, key, command) ?? this.getOrAdd(connection);
    const workload = getOrCreate(program.workloads, key, create);
    if (connection.clientClosedAt === undefined) program.connections.add(connection);
    program.peakConnections = Math.max(program.peakConnections, program.connections.size);
    program.lastNewWorkAt = command.sentAt;
    return { program, workload };
  }

  /** Forgets whose work a connection has done, because it is closed or has another name. */
  release(connection: TrafficConnection): void {
    for (const { program } of connection.work.values()) program.connections.delete(connection);
  }

  /**
   * Some programs, such as RQ, name only their first connection. So a connection without a name continues the commands
   * and keys of a named program that has lost all its connections, unless programs without a name were doing that work
   * too.
   */
  #findNamedPredecessor(
    connection: TrafficConnection,
    key: string,
    { name, key: usedKey = '' }: ForwardedCommand,
  ): ProgramTraffic | undefined {
    if (connection.name !== '' || this.find(connection)?.workloads.get(key)?.isExpected) return undefined;
    return this.all.find(({ identity, workloads, connections }) => {
      const workload = workloads.get(key);
      return (
        workload?.isExpected &&
        workload.lastKeyByCommand.has(name) &&
        keyPrefixPatternOf(workload.lastKeyByCommand.get(name) ?? '') === keyPrefixPatternOf(usedKey) &&
        identity.host === connection.host &&
        identity.library.split(' ', 1)[0] === connection.library &&
        [...connections].every((one) => one.name === '' || one.isCutOff)
      );
    });
  }

  #identityOf({ name, library, host }: TrafficConnection): ProgramIdentity {
    const { command, isOneProgram, user = '' } = this.naming;
    return {
      ...programIdentityOf({ name: isOneProgram ? '' : name, library, user, host }),
      ...(command && { command }),
    };
  }

  #keyOf(connection: TrafficConnection): string {
    return this.naming.isOneProgram ? '' : programKey(this.#identityOf(connection));
  }
}
