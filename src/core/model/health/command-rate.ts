/**
 * Commands that set up connections, or observe and administer servers. Servers count by command and not by sender, so
 * these are left out whoever sends them.
 */
const ADMINISTRATION =
  /^(?:info|role|time|auth|hello|select|quit|asking|subscribe|pubsub|client|command|config|acl|module|memory|latency|slowlog|cluster|replconf|p?sync|replicaof|slaveof|failover|migrate|restore-asking)(?:\||$)/;

/**
 * Commands by which modules pass on parts of a program's command, or find each other. Servers count the program's own
 * command as well.
 */
const BETWEEN_MODULES =
  /^(?:_ft\.|search\.cluster|timeseries\.(?:hello|innercommunication|clusterset|refreshcluster))/i;

/** How often a server has run each command that programs use, from the reply to `INFO commandstats`. */
export function programCalls(reply: string): Map<string, number> {
  const calls = new Map<string, number>();
  for (const [, name = '', count] of reply.matchAll(/^cmdstat_([^:]+):calls=(\d+)/gm))
    if (!ADMINISTRATION.test(name) && !BETWEEN_MODULES.test(name)) calls.set(name, Number(count));
  return calls;
}

export interface Reading {
  /** ms */
  readonly at: number;
  readonly calls: ReadonlyMap<string, number>;
  /** Connections accepted so far. */
  readonly accepted: number;
  readonly clients: number;
  readonly sentinels: number;
  /** On a replica, the commands that come from its master. */
  readonly replicated: ReadonlySet<string> | undefined;
}

/** Readings that are closer together are too noisy, and those further apart say nothing about the present. ms */
const INTERVAL_MS = { shortest: 500, longest: 65_000 };

/** A sentinel queues up to this many commands while it connects (SENTINEL_MAX_PENDING_COMMANDS). */
const SENTINEL_BACKLOG = 100;

/** Takes out the calls that we or other nodes make at a known average rate, but not evenly. */
class Allowance {
  #left = Number.POSITIVE_INFINITY;

  /** @param burst how many unused calls are carried over @returns the calls beyond the allowance */
  excess(calls: number, expected: number, burst: number): number {
    const available = Math.min(this.#left, burst) + expected;
    this.#left = Math.max(0, available - calls);
    return Math.max(0, calls - available);
  }
}

/** The commands per second that programs send to one server process. */
export class CommandRate {
  readonly #pings = new Allowance();
  readonly #hellos = new Allowance();
  readonly #probes = new Allowance();
  /** How many sentinels connected in the previous interval. */
  #joined = 0;
  #last: Reading | undefined;
  #rate: number | undefined;

  /** @returns undefined until there are two readings to compare */
  update(now: Reading): number | undefined {
    const last = this.#last;
    const ms = last ? now.at - last.at : -1;
    if (ms >= 0 && ms < INTERVAL_MS.shortest) return this.#rate;
    const isComparable = last && ms > 0 && ms <= INTERVAL_MS.longest;
    this.#rate = isComparable ? Math.round((this.#between(last, now) * 1000) / ms) : undefined;
    this.#last = now;
    return this.#rate;
  }

  #between(last: Reading, now: Reading): number {
    const seconds = (now.at - last.at) / 1000;
    const sentinels = Math.max(last.sentinels, now.sentinels);
    // A master that was just promoted has received commands as a replica.
    const replicated = now.replicated ?? last.replicated;
    const connected = growth(last.accepted, now.accepted);
    const joined = Math.max(0, now.sentinels - last.sentinels);
    // Connections are listed after the counters are read, so a backlog may show one reading later.
    const backlog = (joined + this.#joined) * SENTINEL_BACKLOG;
    this.#joined = joined;
    let sum = 0;
    for (const [name, total] of now.calls) {
      if (replicated?.has(name)) continue;
      const calls = growth(last.calls.get(name) ?? 0, total);
      if (name === 'publish') {
        // Each sentinel announces itself every two seconds.
        sum += this.#hellos.excess(calls, (sentinels * seconds) / 2 + backlog, sentinels * 2);
      } else if (name === 'pfcount') {
        // Diagnosis sends one over a new connection, to find out whether writes are paused.
        sum += this.#probes.excess(calls, Math.min(connected, 2), 2);
      } else if (name !== 'ping') {
        sum += calls;
      } else if (now.clients > 0) {
        // Sentinels ping at most once a second by default, a master less often, and we once per connection.
        const peers = sentinels + (replicated ? 1 : 0);
        sum += this.#pings.excess(calls, peers * seconds + connected, peers + 2);
      }
    }
    return sum;
  }
}

/** CONFIG RESETSTAT starts the counters again. */
const growth = (before: number, now: number): number => (now >= before ? now - before : now);
