/**
 * Commands that set up connections, or observe and administer servers. Servers count by command and not by sender, so
 * these are left out whoever sends them.
 */
const ADMIN_COMMAND =
  /^(?:info|role|time|auth|hello|select|quit|asking|subscribe|pubsub|client|command|config|acl|module|memory|latency|slowlog|cluster|replconf|p?sync|replicaof|slaveof|failover|migrate|restore-asking)(?:\||$)/;

/**
 * Commands by which modules pass on parts of a program's command, or find each other. Servers count the program's own
 * command as well.
 */
const MODULE_INTERNAL_COMMAND =
  /^(?:_ft\.|search\.cluster|timeseries\.(?:hello|innercommunication|clusterset|refreshcluster))/i;

/** How often a server has run each command that programs use, from the reply to `INFO commandstats`. */
export function parseProgramCallCounts(reply: string): Map<string, number> {
  const calls = new Map<string, number>();
  for (const [, name = '', count] of reply.matchAll(/^cmdstat_([^:]+):calls=(\d+)/gm))
    if (!ADMIN_COMMAND.test(name) && !MODULE_INTERNAL_COMMAND.test(name)) calls.set(name, Number(count));
  return calls;
}

export interface CommandStatsSample {
  /** ms */
  readonly at: number;
  readonly callCounts: ReadonlyMap<string, number>;
  /** Connections accepted so far. */
  readonly acceptedConnections: number;
  readonly clients: number;
  readonly sentinels: number;
  /** On a replica, the commands that come from its master. */
  readonly replicatedCommands: ReadonlySet<string> | undefined;
}

/** Readings that are closer together are too noisy, and those further apart say nothing about the present. */
const SAMPLE_INTERVAL_MS = { shortest: 500, longest: 65_000 };

/** A sentinel queues up to this many commands while it connects. */
const SENTINEL_MAX_PENDING_COMMANDS = 100;

/** Takes out the calls that we or other nodes make at a known average rate, but not evenly. */
class CallAllowance {
  #remaining = Number.POSITIVE_INFINITY;

  /** @param burst how many unused calls are carried over @returns the calls beyond the allowance */
  takeExcessCalls(calls: number, expected: number, burst: number): number {
    const available = Math.min(this.#remaining, burst) + expected;
    this.#remaining = Math.max(0, available - calls);
    return Math.max(0, calls - available);
  }
}

/** The commands per second that programs send to one server process. */
export class CommandRateMeter {
  readonly #pingAllowance = new CallAllowance();
  readonly #helloAllowance = new CallAllowance();
  readonly #probeAllowance = new CallAllowance();
  /** How many sentinels connected in the previous interval. */
  #newSentinels = 0;
  #lastSample: CommandStatsSample | undefined;
  #rate: number | undefined;

  /** @returns undefined until there are two readings to compare */
  update(sample: CommandStatsSample): number | undefined {
    const last = this.#lastSample;
    const elapsedMs = last ? sample.at - last.at : -1;
    if (elapsedMs >= 0 && elapsedMs < SAMPLE_INTERVAL_MS.shortest) return this.#rate;
    const isComparable = last && elapsedMs > 0 && elapsedMs <= SAMPLE_INTERVAL_MS.longest;
    this.#rate = isComparable
      ? Math.round((this.#countProgramCalls(last, sample) * 1000) / elapsedMs)
      : undefined;
    this.#lastSample = sample;
    return this.#rate;
  }

  #countProgramCalls(last: CommandStatsSample, sample: CommandStatsSample): number {
    const seconds = (sample.at - last.at) / 1000;
    const sentinels = Math.max(last.sentinels, sample.sentinels);
    // A master that was just promoted has received commands as a replica.
    const replicatedCommands = sample.replicatedCommands ?? last.replicatedCommands;
    const newConnections = counterIncrease(last.acceptedConnections, sample.acceptedConnections);
    const newSentinels = Math.max(0, sample.sentinels - last.sentinels);
    // Connections are listed after the counters are read, so a backlog may show one reading later.
    const backlog = (newSentinels + this.#newSentinels) * SENTINEL_MAX_PENDING_COMMANDS;
    this.#newSentinels = newSentinels;
    let sum = 0;
    for (const [name, total] of sample.callCounts) {
      if (replicatedCommands?.has(name)) continue;
      const calls = counterIncrease(last.callCounts.get(name) ?? 0, total);
      if (name === 'publish') {
        // Each sentinel announces itself every two seconds.
        sum += this.#helloAllowance.takeExcessCalls(
          calls,
          (sentinels * seconds) / 2 + backlog,
          sentinels * 2,
        );
      } else if (name === 'pfcount') {
        // Diagnosis sends one over a new connection, to find out whether writes are paused.
        sum += this.#probeAllowance.takeExcessCalls(calls, Math.min(newConnections, 2), 2);
      } else if (name !== 'ping') {
        sum += calls;
      } else if (sample.clients > 0) {
        // Sentinels ping at most once a second by default, a master less often, and we once per connection.
        const peers = sentinels + (replicatedCommands ? 1 : 0);
        sum += this.#pingAllowance.takeExcessCalls(calls, peers * seconds + newConnections, peers + 2);
      }
    }
    return sum;
  }
}

/** CONFIG RESETSTAT starts the counters again. */
const counterIncrease = (before: number, now: number): number => (now >= before ? now - before : now);
