import { readLogTail } from '../../../core/docker/containers/logs';
import { maskedEntries } from '../../../core/known-passwords';
import { MAX_LOG_LINES } from '../../../core/logs/parse-log';
import { writesRunBy } from '../../../core/model/copies/running-copy';
import { Failure } from '../../../core/model/failure';
import type { OperationContext } from '../../../core/model/operation-context';
import { type Info, serverFacts } from '../../../core/model/parse/info';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { containerOf } from '../../../core/model/topology';
import type { NodeControl, ServerAccess } from '../../../core/monitor/roles';
import { rest } from '../../../core/wait';
import { type Comparison, compareReplica } from '../../compare-data/compare-replica';
import { infoOf } from '../../compare-data/keyspace';
import { readInfo } from '../../nodes/node-state';
import { reportedValues } from '../../servers/node-config';
import { hasReached, positionIn } from '../../start-stop/master-data';

/** A replica does not have what its master has, so it must not take over. */
export class ReplicaDiffers extends Failure {}

/** A replica differs because it cannot run some of its master's writes. */
export class ReplicaRejects extends ReplicaDiffers {}

const COUNTER = 'unexpected_error_replies';

/** Logged for each command that is counted there (networking.c, afterErrorReply). */
const REJECTED = /== CRITICAL == This (?:replica|server) is sending an error to its [\w-]+: (.*)/;

/**
 * How many commands of its master or its append-only file a server has failed to run since it started. It goes on after
 * each, and its offset and link look as if nothing had happened.
 * @throws Failure, NoRoute, NoReply, ServerError
 */
export async function countRejected(monitor: ServerAccess, { id, name }: NodeSnapshot): Promise<number> {
  const info = await infoOf({ name, connection: await monitor.connectionTo(id) }, 'stats');
  return Number(info.get(COUNTER) ?? 0);
}

/**
 * The last such command in the server's words; undefined if there is none. Its log still has it after CONFIG RESETSTAT.
 * @param containerId by default the one in the snapshot
 * @throws Failure, NoRoute, NoReply, ServerError
 */
export async function lastRejected(
  monitor: NodeControl,
  node: NodeSnapshot,
  containerId: string = containerOf(node).id,
): Promise<string | undefined> {
  const count = await countRejected(monitor, node);
  const log = maskedEntries(await readLogTail(await monitor.connect(), containerId, MAX_LOG_LINES));
  const start = log.findLastIndex(({ message }) => /^Server initialized/.test(message));
  const said = log.slice(start + 1).flatMap(({ message }) => REJECTED.exec(message)?.[1] ?? []);
  // The arguments of an unknown command are the user's data, or a password.
  const reason = said.at(-1)?.replace(/, with args beginning with:.*/, "'");
  return reason ?? (count > 0 ? `${COUNTER}:${count}` : undefined);
}

/** A replica that needs longer to apply what its master has just done is compared. In ms. */
const CAUGHT_UP_MS = 1000;

const programOf = (node: NodeSnapshot, info: Info): string => {
  const { product, version } = serverFacts(info);
  return `${containerOf(node).image} ${product} ${version}`;
};

/** Compares restarted replicas with their masters, unless it is proven that they are the same. */
export class CopyChecks {
  /** By the id of a replica: the writes that its master had run before it restarted. */
  readonly #writesBefore = new Map<string, string | undefined>();
  /** Each is a program that has loaded the result of some writes, and was then found to have the same data. */
  readonly #comparedLoads = new Set<string>();

  constructor(
    private readonly monitor: NodeControl,
    private readonly operation: OperationContext,
  ) {}

  /** @throws Failure, and connection errors */
  async beforeRestart(master: NodeSnapshot, replica: NodeSnapshot): Promise<void> {
    this.#writesBefore.set(replica.id, writesRunBy(await readInfo(this.monitor, master, 'all')));
  }

  /**
   * A replica that has only what it loaded from its master is proven if it runs the master's program, or if its program has
   * loaded this very data correctly before. The caller checks that it has rejected no command.
   * @throws Failure, Cancelled, and connection errors
   */
  async compare(master: NodeSnapshot, replica: NodeSnapshot): Promise<Comparison> {
    const { monitor, operation } = this;
    const goal = await readInfo(monitor, master, 'all');
    const program = programOf(replica, await readInfo(monitor, replica, 'server'));
    const isLoaded = await this.#hasOnlyLoadedData(master, replica, goal);
    if (isLoaded && program === programOf(master, goal)) return { kind: 'same' };
    const writes = writesRunBy(goal);
    const isUnchanged = isLoaded && writes !== undefined && writes === this.#writesBefore.get(replica.id);
    const load = `${program} ${writes}`;
    if (isUnchanged && this.#comparedLoads.has(load)) return { kind: 'same' };
    const comparison = await compareReplica(monitor, master, replica, operation);
    if (isUnchanged && comparison.kind === 'same') this.#comparedLoads.add(load);
    return comparison;
  }

  /** Whether nothing in a replica stems from its own files or from clients, and it has verified the snapshot's checksum. */
  async #hasOnlyLoadedData(master: NodeSnapshot, replica: NodeSnapshot, goal: Info): Promise<boolean> {
    const { monitor, operation } = this;
    let own = await readInfo(monitor, replica, 'all');
    if (own.get('slave_read_only') !== '1') return false;
    for (const { id } of [master, replica]) {
      const values = await reportedValues(await monitor.connectionTo(id), ['rdbchecksum']);
      if (values.get('rdbchecksum') !== 'yes') return false;
    }
    const position = positionIn(goal);
    const log = await readLogTail(await monitor.connect(), containerOf(replica).id, MAX_LOG_LINES);
    if (streamLoadedIn(log) !== position.replicationId) return false;
    for (
      const end = performance.now() + CAUGHT_UP_MS;
      !hasReached(own, position);
      await rest(5, operation.signal)
    ) {
      if (performance.now() > end) return false;
      own = await readInfo(monitor, replica, 'all');
    }
    return own.get('master_link_status') === 'up';
  }
}

/** The replication id of the last full synchronization since the server started, if that has succeeded. */
function streamLoadedIn(log: string): string | undefined {
  const run = log.slice(log.lastIndexOf('Server initialized') + 1);
  const last = [...run.matchAll(/ \* Full resync from (?:master|primary): (\w+):/g)].at(-1);
  return last && run.includes('REPLICA sync: Finished with success', last.index) ? last[1] : undefined;
}
