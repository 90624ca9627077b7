import { readLogTail } from '../../../core/docker/containers/logs';
import { parseMaskedLog } from '../../../core/known-passwords';
import { writeFingerprint } from '../../../core/model/copies/running-copy';
import { Failure } from '../../../core/model/failure';
import { type InfoFields, parseServerFacts } from '../../../core/model/parse/info';
import { MAX_LOG_LINES } from '../../../core/model/parse/parse-log';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { requireContainer } from '../../../core/model/topology';
import type { RedisServerAccess, ServerAndContainerAccess } from '../../../core/monitor/monitor-interfaces';
import { cancelableDelay } from '../../../core/wait';
import { compareReplicaWithMaster, type ReplicaComparison } from '../../compare-data/compare-replica';
import { queryInfo } from '../../nodes/keyspace';
import { infoShowsPositionReached, streamPositionFromInfo } from '../../nodes/master-data';
import { readNodeInfo } from '../../nodes/node-state';
import type { OperationScope } from '../../nodes/operation-scope';
import { readConfigValues } from '../../servers/node-config';

/** A replica does not have what its master has, so it must not take over. */
export class ReplicaDiffersFailure extends Failure {}

/** A replica differs because it cannot run some of its master's writes. */
export class ReplicaRejectsWritesFailure extends ReplicaDiffersFailure {}

const REJECTED_COMMANDS_FIELD = 'unexpected_error_replies';

/** Logged for each command that is counted there (networking.c, afterErrorReply). */
const REJECTED_COMMAND_PATTERN =
  /== CRITICAL == This (?:replica|server) is sending an error to its [\w-]+: (.*)/;

/**
 * How many commands of its master or its append-only file a server has failed to run since it started. It goes on after
 * each, and its offset and link look as if nothing had happened.
 * @throws Failure, NoRouteError, NoReplyError, ServerError
 */
export async function countRejectedCommands(
  monitor: RedisServerAccess,
  { id, name }: NodeSnapshot,
): Promise<number> {
  const info = await queryInfo({ name, connection: await monitor.connectionTo(id) }, 'stats');
  return Number(info.get(REJECTED_COMMANDS_FIELD) ?? 0);
}

/**
 * The server's message about the last command that it rejected; undefined if there is none. Its log still has it after
 * CONFIG RESETSTAT.
 * @param containerId by default the one in the snapshot
 * @throws Failure, NoRouteError, NoReplyError, ServerError
 */
export async function readLastRejectedCommandError(
  monitor: ServerAndContainerAccess,
  node: NodeSnapshot,
  containerId: string = requireContainer(node).id,
): Promise<string | undefined> {
  const count = await countRejectedCommands(monitor, node);
  const log = parseMaskedLog(await readLogTail(await monitor.connect(), containerId, MAX_LOG_LINES));
  const startIndex = log.findLastIndex(({ message }) => /^Server initialized/.test(message));
  const rejections = log
    .slice(startIndex + 1)
    .flatMap(({ message }) => REJECTED_COMMAND_PATTERN.exec(message)?.[1] ?? []);
  // The arguments of an unknown command are the user's data, or a password.
  const reason = rejections.at(-1)?.replace(/, with args beginning with:.*/, "'");
  return reason ?? (count > 0 ? `${REJECTED_COMMANDS_FIELD}:${count}` : undefined);
}

/** A replica that needs longer to apply what its master has just done is compared. In ms. */
const CATCH_UP_TIMEOUT_MS = 1000;

const serverBuildOf = (node: NodeSnapshot, info: InfoFields): string => {
  const { product, version } = parseServerFacts(info);
  return `${requireContainer(node).image} ${product} ${version}`;
};

/** Compares restarted replicas with their masters, unless it is proven that they are the same. */
export class ReplicaComparer {
  /** By the id of a replica: the writes that its master had run before it restarted. */
  readonly #writeFingerprintsBeforeRestart = new Map<string, string | undefined>();
  /**
   * Each entry is a server build that has loaded the result of some writes, and was then found to have the same data as
   * its master.
   */
  readonly #verifiedLoadKeys = new Set<string>();

  constructor(private readonly scope: OperationScope) {}

  /** @throws Failure, and connection errors */
  async recordWritesBeforeRestart(master: NodeSnapshot, replica: NodeSnapshot): Promise<void> {
    this.#writeFingerprintsBeforeRestart.set(
      replica.id,
      writeFingerprint(await readNodeInfo(this.scope.monitor, master, 'all')),
    );
  }

  /**
   * Compares a replica with its master. A replica that has only what it loaded from its master needs no comparison if
   * it runs the master's build, or if its build has loaded this very data correctly before. The caller checks that it
   * has rejected no command.
   * @throws Failure, Cancelled, and connection errors
   */
  async compare(master: NodeSnapshot, replica: NodeSnapshot): Promise<ReplicaComparison> {
    const { monitor, operation } = this.scope;
    const masterInfo = await readNodeInfo(monitor, master, 'all');
    const build = serverBuildOf(replica, await readNodeInfo(monitor, replica, 'server'));
    const hasOnlyLoadedData = await this.#hasOnlyLoadedData(master, replica, masterInfo);
    if (hasOnlyLoadedData && build === serverBuildOf(master, masterInfo)) return { kind: 'same' };
    const fingerprint = writeFingerprint(masterInfo);
    const isDataUnchanged =
      hasOnlyLoadedData &&
      fingerprint !== undefined &&
      fingerprint === this.#writeFingerprintsBeforeRestart.get(replica.id);
    const loadKey = `${build} ${fingerprint}`;
    if (isDataUnchanged && this.#verifiedLoadKeys.has(loadKey)) return { kind: 'same' };
    const comparison = await compareReplicaWithMaster({ monitor, operation }, master, replica);
    if (isDataUnchanged && comparison.kind === 'same') this.#verifiedLoadKeys.add(loadKey);
    return comparison;
  }

  /** Whether nothing in a replica stems from its own files or from clients, and it has verified the snapshot's checksum. */
  async #hasOnlyLoadedData(
    master: NodeSnapshot,
    replica: NodeSnapshot,
    masterInfo: InfoFields,
  ): Promise<boolean> {
    const { monitor, operation } = this.scope;
    let replicaInfo = await readNodeInfo(monitor, replica, 'all');
    if (replicaInfo.get('slave_read_only') !== '1') return false;
    for (const { id } of [master, replica]) {
      const values = await readConfigValues(await monitor.connectionTo(id), ['rdbchecksum']);
      if (values.get('rdbchecksum') !== 'yes') return false;
    }
    const position = streamPositionFromInfo(masterInfo);
    const log = await readLogTail(await monitor.connect(), requireContainer(replica).id, MAX_LOG_LINES);
    if (lastFullSyncId(log) !== position.replicationId) return false;
    for (
      const deadline = performance.now() + CATCH_UP_TIMEOUT_MS;
      !infoShowsPositionReached(replicaInfo, position);
      await cancelableDelay(5, operation.signal)
    ) {
      if (performance.now() > deadline) return false;
      replicaInfo = await readNodeInfo(monitor, replica, 'all');
    }
    return replicaInfo.get('master_link_status') === 'up';
  }
}

/** The replication id of the last full synchronization since the server started, if that has succeeded. */
function lastFullSyncId(log: string): string | undefined {
  const sinceStart = log.slice(log.lastIndexOf('Server initialized') + 1);
  const lastResync = [...sinceStart.matchAll(/ \* Full resync from (?:master|primary): (\w+):/g)].at(-1);
  return lastResync && sinceStart.includes('REPLICA sync: Finished with success', lastResync.index)
    ? lastResync[1]
    : undefined;
}
