import type { TopologyShape } from '../spec';
import type { Text } from '../text';

/** The observed impact of an event on a user's program. Operations and their results carry it. */

/** The fields that tell programs apart. Connections that have all of them in common belong to one program. */
export type ClientProgramIdentity = {
  readonly name: string;
  readonly library: string;
  readonly user: string;
  readonly host: string;
  /** The command that started it, if we did. It stands in for a missing name. */
  readonly command?: string | undefined;
  /** The framework or library that a drill has recognized. It stands in for a command such as `sh`. */
  readonly builtWith?: string | undefined;
};

/**
 * Clients treat these kinds differently: a timeout for commands mostly applies to neither blocking commands nor
 * subscriptions.
 */
export type ProgramCommandKind = 'command' | 'blocking' | 'subscription';

/** Work that was still waiting when its time to move was up, or at the end. */
export interface StalledWorkload {
  /** Its command and key pattern, such as `BRPOP jobs`. Undefined if samples did not show it. */
  readonly work?: string | undefined;
  readonly kind: ProgramCommandKind;
  /**
   * `oldMaster`: its client stayed with the master that failed. `healthyNode`: `node` works, but held the reply back, as it
   * does with a search that needs all shards. `program`: its client had moved, but the program did not send this work.
   */
  readonly on: 'oldMaster' | 'healthyNode' | 'program';
  readonly node?: string | undefined;
  /** How long a blocking command asks to wait, in ms; 0 is forever. Only known of forwarded programs. */
  readonly blockMs?: number | undefined;
  /**
   * The client library of the connection on which it waited, as in {@link ClientLibraryUsage}. Only known of forwarded
   * programs.
   */
  readonly library?: string | undefined;
}

/** What the connections of one client library did for a forwarded program, which may use several. */
export interface ClientLibraryUsage {
  /** Its name and version; empty if it does not introduce itself. */
  readonly library: string;
  /** Commands and key patterns. */
  readonly work: readonly string[];
  /** The longest time for which one of its blocking commands asked to wait, ms. */
  readonly longestWaitMs?: number | undefined;
  /** Those of its blocking commands that wait without a limit. */
  readonly endlessWork?: readonly string[] | undefined;
  /** As in {@link ClientBehavior}, but of this library alone. */
  readonly closesAfterMs?: number | undefined;
}

/** What the traffic of a forwarded program shows about the options of its client. */
export interface ClientBehavior {
  /** It closed a connection on which an ordinary command had waited this long, as a socket timeout does. ms */
  readonly closesAfterMs?: number | undefined;
  /** It sent further commands on a connection that had stopped answering, after a timeout or from another thread. */
  readonly keepsSending?: boolean | undefined;
  /** It asked for the cluster's slots again and again before the fault, or during it. */
  readonly refreshesSlots?: boolean | undefined;
  /** It subscribed to a sentinel's announcements. */
  readonly listensToSentinels?: boolean | undefined;
}

/** Regular work that never came again. */
export interface StoppedWorkload {
  readonly work: string;
  /** Its rate before the fault. */
  readonly perSecond: number;
}

/** Regular work that is served again, but far less often, only with empty replies or errors, or without its messages. */
export interface DegradedWorkload {
  readonly work: string;
  readonly change: 'slower' | 'empty' | 'errors' | 'silent';
}

/** A lock that was taken and released in turn before a fault, and is no longer released. */
export interface StuckLock {
  readonly key: string;
  /**
   * `blocked`: nobody gets it. `monopolized`: its holder takes it again and again, and others ask in vain. `held`: it was
   * taken after the fault, and its holder may still need it, or nobody else asks.
   */
  readonly state: 'blocked' | 'monopolized' | 'held';
  /** What PTTL said at the end of the drill: -1 if it never expires. Undefined if the server could not be asked. */
  readonly expiresInMs?: number | undefined;
}

/** How a program that did not come back ended. */
type ClientProgramEndState =
  /** It still sends commands, and its node refuses them. */
  | 'refused'
  /** It is connected, but sends nothing. */
  | 'silent'
  /** It no longer sends what it did before, such as a blocking command. */
  | 'stopped'
  /** It has no connection anymore. */
  | 'disconnected';

/** Refused commands of a node while a program was connected to it. */
export interface RefusedCommands {
  readonly node: string;
  /** Such as READONLY. */
  readonly code: string;
  readonly times: number;
  /** Set if they may all be those of another program. */
  readonly doubtful?: boolean;
}

/** Writes of one kind that a replaced master acknowledged. */
interface LostCommand {
  /** Its name and key pattern, such as `RPUSH jobs:*`. */
  readonly command: string;
  readonly certain: number;
  /** Those that may have changed nothing, or whose reply may have come too late for the program. */
  readonly possible: number;
}

/** The impact of a failure, a failover or a migration on one program. */
export interface ClientProgramImpact extends ClientProgramIdentity {
  readonly connections: number;
  /** Commands per second before; undefined if the servers do not count them for each connection. */
  readonly perSecond: number | undefined;
  /** `idle`: it sent too little for an interruption to show. */
  readonly outcome: 'unaffected' | 'back' | 'gone' | 'idle';
  /** The longest time in which the program was not served, or got errors, in ms; 0 if it was not interrupted. */
  readonly silentMs: number;
  /** A longer pause, which is usual for the program or has no known reason, in ms. An interruption may hide in it. */
  readonly pauseMs?: number | undefined;
  /** When the interruption began and, unless it is gone, ended: ms after the event. */
  readonly fromMs: number;
  /** The node that served it afterwards; if it is gone, the one that it is still connected to. */
  readonly node: string | undefined;
  readonly ending: ClientProgramEndState | undefined;
  readonly refusals: readonly RefusedCommands[];
  /** Writes that a replaced master acknowledged and then dropped. Undefined if unknown. */
  readonly lostWrites?: number | undefined;
  /** Further dropped writes that may be those of other programs, or whose acknowledgment it may not have received. */
  readonly possiblyLostWrites?: number | undefined;
  /** Set if it did not move to the new master for as long as a drill kept the old one away. */
  readonly hung?: boolean | undefined;
  /** Set if a drill ran out of time, or was canceled, before it could tell whether the program moves or comes back. */
  readonly cutShort?: boolean | undefined;
  /** Set if it was missed, but may be another program of the report, as a node of another version lists it. */
  readonly isAmbiguous?: boolean | undefined;
  /** The command that started it for a drill, if that was still running at the end. */
  readonly stillRunning?: string | undefined;
  /** Set if that command ended by itself. */
  readonly hasExited?: boolean | undefined;
  /** How many fewer connections it used afterwards than before. */
  readonly missingConnections?: number | undefined;
  /** How many fewer of its connections were seen to wait for data. */
  readonly missingConsumers?: number | undefined;
  /** Commands and key patterns of the work that it was not seen to do again as before, the worst first. */
  readonly missingWork?: readonly string[] | undefined;
  readonly stoppedWork?: readonly StoppedWorkload[] | undefined;
  readonly changedWork?: readonly DegradedWorkload[] | undefined;
  /** Work that was too rare to judge and did not come again, or that has finished. */
  readonly unjudgedWork?: readonly string[] | undefined;
  /** Work that was missing while a rate limit turned the drill's own requests away. */
  readonly limitedWork?: readonly string[] | undefined;
  readonly stuckLocks?: readonly StuckLock[] | undefined;
  /** Set if a drill saw the names of its commands, but not their keys. */
  readonly withoutKeys?: boolean | undefined;
  readonly waited?: readonly StalledWorkload[] | undefined;
  readonly behavior?: ClientBehavior | undefined;
  /** Only in stored reports without `waited`, if a subscription hung: whether its commands did too. */
  readonly stuckSubscriptions?: 'only' | 'also' | undefined;
  /** An error that a node still returned in the end, to this program or to another one. */
  readonly suspectedError?: string | undefined;
  /**
   * Set if it was judged by the commands and replies that passed an endpoint, or the forwarders of the nodes. Only then
   * are the next fields known.
   */
  readonly via?: 'endpoint' | 'forwarder' | undefined;
  /** The most frequent first. */
  readonly lostCommands?: readonly LostCommand[] | undefined;
  /** A command and key pattern for each kind of its work, by which a framework can be recognized. */
  readonly work?: readonly string[] | undefined;
  readonly clients?: readonly ClientLibraryUsage[] | undefined;
  /** Writes that the old master answered on connections that the program had left. They do not count as lost. */
  readonly abandonedWrites?: number | undefined;
  /** Set if one of its connections could not be followed. */
  readonly unreadable?: boolean | undefined;
}

/** The impact of an event on the user's programs, as stored in its activity entry. */
export interface ClientImpactReport {
  /** When it happened, ms since 1970. Identifies the report. */
  readonly at: number;
  /** What happened, such as a failover. */
  readonly cause: Text;
  readonly shape: TopologyShape;
  readonly programs: readonly ClientProgramImpact[];
}

export const PROGRAM_OUTCOMES: readonly ClientProgramImpact['outcome'][] = [
  'gone',
  'back',
  'unaffected',
  'idle',
];
