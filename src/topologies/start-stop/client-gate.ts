import { isBuiltInEngine } from '../../core/docker/engine';
import { writeContainerFiles } from '../../core/docker/files/files';
import {
  type PausedContainerRecord,
  removeStalePauseAndIsolationRecords,
} from '../../core/docker/records/absence-records';
import type { ServerStartup } from '../../core/docker/servers/read-startup';
import { warnOnError } from '../../core/model/failure';
import { isPaused, isRunningOrPaused } from '../../core/model/node-presence';
import type { OperationContext } from '../../core/model/operation-context';
import { parseInfo } from '../../core/model/parse/info';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { otherNodesInContainer, requireContainer } from '../../core/model/topology';
import type { ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { readNodeStartup, readPausedContainerRecord } from '../newest-copy/read-member';
import { CLIENT_UNPAUSE_COMMAND, writePauseCommands } from '../nodes/pause-commands';
import { isServerRequestError } from '../nodes/server-errors';
import { awaitAllThenThrow, ConditionNotMet, waitUntil } from '../nodes/wait';
import { endContainerIsolation, isolateContainer } from './isolation';

/** A cluster node hears of its successor with the first message from any other node. */
const DEMOTION_TIMEOUT_MS = 15_000;

/** The built-in engine's substitute for a start without networks (built-in-engine/server-address.ts). */
const READ_ONLY_MARKER_FILE = { path: 'server-read-only-next', content: '', mode: 0o644, uid: 0, gid: 0 };

/** Without a network, a script could wait for ever or compute other settings, and a server could not bind to its address. */
const canStartWithoutNetwork = ({
  runsOnlyServer = false,
  isConfiguredByScript,
  directives,
}: ServerStartup): boolean =>
  runsOnlyServer &&
  !isConfiguredByScript &&
  directives.every(
    ([name, ...addresses]) =>
      name !== 'bind' || addresses.every((one) => /^(-.*|\*|0\.0\.0\.0|127\.0\.0\.1|::\*?|::1)$/.test(one)),
  );

/**
 * Keeps clients from writing to nodes that come back, until these have their roles. A paused master wakes up with its writes
 * paused (freeze.ts). A hand-made container, whose command we do not edit, starts without its networks.
 */
export class ClientWriteGate {
  /** By node id. */
  readonly #freezeRecords = new Map<string, PausedContainerRecord>();
  readonly #isolatedIds = new Set<string>();

  constructor(
    private readonly monitor: ServerAndContainerAccess,
    private readonly topology: TopologySnapshot,
    private readonly nodes: readonly NodeSnapshot[],
  ) {}

  /**
   * Reads the records of the nodes that we have paused, and ends the isolation that an interrupted start has left.
   * @throws Failure
   */
  async prepare(): Promise<void> {
    const engine = await this.monitor.connect();
    const stoppedNodes =
      this.topology.origin === 'discovered' ? this.nodes.filter((node) => !isRunningOrPaused(node)) : [];
    await endContainerIsolation(
      engine,
      stoppedNodes.flatMap(({ container }) => container?.id ?? []),
    );
    await awaitAllThenThrow(
      this.nodes.map(async (node) => {
        const record = await readPausedContainerRecord(engine, node);
        if (record) this.#freezeRecords.set(node.id, record);
      }),
    );
  }

  blocksClientsOf(nodeId: string): boolean {
    return this.#freezeRecords.has(nodeId) || this.#isolatedIds.has(nodeId);
  }

  /** Isolates a stopped node that would wrongly start as a master. Call it before the start. @throws Failure */
  async isolateBeforeStart(node: NodeSnapshot): Promise<void> {
    const { monitor, topology } = this;
    const engine = await monitor.connect();
    if ((await isBuiltInEngine(engine)) && otherNodesInContainer(node, topology.nodes).length === 0)
      return writeContainerFiles(engine, requireContainer(node).id, '/etc', [READ_ONLY_MARKER_FILE]);
    if (!canStartWithoutNetwork(await readNodeStartup(monitor, node))) return;
    // Recorded first, so that a failure halfway is undone too.
    this.#isolatedIds.add(node.id);
    if (!(await isolateContainer(engine, { node, topology }))) this.#isolatedIds.delete(node.id);
  }

  /** Replaces the pause that a server has woken up with by one of ours. @throws NoRouteError, NoReplyError */
  async renewWritePause({ id }: NodeSnapshot): Promise<void> {
    const record = this.#freezeRecords.get(id);
    if (!record) return;
    const connection = await this.monitor.connectionTo(id);
    await connection.runAllSettled([
      ['CLIENT', 'KILL', 'ID', record.client],
      CLIENT_UNPAUSE_COMMAND,
      ...writePauseCommands('pause'),
    ]);
  }

  /** Holds the writes of a replaced cluster master until it has made itself a replica. @throws Failure, Cancelled */
  async waitUntilDemoted(
    { id, name }: NodeSnapshot,
    { signal, reportStep: step }: OperationContext,
  ): Promise<void> {
    const check = async (): Promise<true | ConditionNotMet> => {
      const connection = await this.monitor.connectionTo(id);
      const [, reply] = await connection.runAllSettled([
        ...writePauseCommands('pause'),
        ['INFO', 'replication'],
      ]);
      return parseInfo(String(reply)).get('role') === 'slave' || new ConditionNotMet('role:master');
    };
    const stepText = text('Waiting for {0} to learn that it was replaced', name);
    await waitUntil(stepText, check, { signal, reportStep: step, timeoutMs: DEMOTION_TIMEOUT_MS });
  }

  /** Lets clients in. @throws Failure */
  async admitClients(node: NodeSnapshot): Promise<void> {
    const { monitor } = this;
    if (this.#isolatedIds.delete(node.id)) {
      await endContainerIsolation(await monitor.connect(), [requireContainer(node).id]);
      await monitor.relistTopologies();
    }
    if (!this.#freezeRecords.delete(node.id)) return;
    const warnOnFailure = warnOnError(
      monitor.log,
      `${node.name} resumes its writes by itself`,
      isServerRequestError,
    );
    await (await monitor.connectionTo(node.id)).run(CLIENT_UNPAUSE_COMMAND).catch(warnOnFailure);
  }

  /** Runs at the end, whatever happened. @throws Failure */
  async end(): Promise<void> {
    for (const node of this.nodes) if (this.#isolatedIds.has(node.id)) await this.admitClients(node);
    if (this.nodes.some(isPaused)) await removeStalePauseAndIsolationRecords(await this.monitor.connect());
  }
}
