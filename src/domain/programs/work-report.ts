import { isRecord } from '../json';

/** Clients treat these differently: a timeout for commands mostly applies to neither of the other two. */
export type WorkKind = 'command' | 'blocking' | 'subscription';

/** Work that was still waiting when its time to move was up, or at the end. */
export interface WaitedWork {
  /** Its command and key pattern, such as `BRPOP jobs`. Undefined if samples did not show it. */
  readonly work?: string | undefined;
  readonly kind: WorkKind;
  /**
   * `oldMaster`: its client stayed with the master that failed. `healthyNode`: `node` works, but held the reply back, as it
   * does with a search that needs all shards. `program`: its client had moved, but the program did not send this work.
   */
  readonly on: 'oldMaster' | 'healthyNode' | 'program';
  readonly node?: string | undefined;
  /** How long a blocking command asks to wait, in ms; 0 is forever. Only known of forwarded programs. */
  readonly blockMs?: number | undefined;
}

/** What the traffic of a forwarded program shows about the options of its client. */
export interface ClientBehavior {
  /** It closed a connection on which an ordinary command had waited this long, as a socket timeout does. ms */
  readonly closesAfterMs?: number | undefined;
  /** It sent further commands on a connection that had stopped answering, as a client does whose timeout only fails them. */
  readonly keepsSending?: boolean | undefined;
  /** It asked for the cluster's slots again and again before the fault, or during it. */
  readonly refreshesSlots?: boolean | undefined;
  /** It subscribed to a sentinel's announcements. */
  readonly listensToSentinels?: boolean | undefined;
}

/** Whether a value read from storage or a message is work that waited. */
export const isWaitedWork = (v: unknown): v is WaitedWork =>
  isRecord(v) && typeof v.kind === 'string' && typeof v.on === 'string';
