import { setTimeout as sleep } from 'node:timers/promises';
import { requireTopologyExists, warnOnError } from '../../core/model/failure';
import { parseClientList, TOPOLOGY_LAB_CLIENT_NAME } from '../../core/model/parse/client-list';
import { parseInfo } from '../../core/model/parse/info';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { observedRole, rootMaster } from '../../core/model/topology';
import type { EngineMonitor } from '../../core/monitor/engine-monitor';
import { ConnectionPool, type NodeConnection } from '../../core/redis/connection';
import { ServerError } from '../../core/redis/reply';
import type { EnteredCommand } from './command-line';
import { findServerCommandInfo, parseCommandList, type ServerCommandInfo } from './command-list';
import { effectCheckFor, mustWaitForClusterGossip } from './effect-checks';
import { type ConsoleNote, type KeyRouteStop, warningNote } from './entry';
import { decodeUtf8 } from './typed-command';

/** How long a replica gets to catch up with a command. */
const CATCH_UP_TIMEOUT_MS = 1000;

/** How long a pasted command waits for the nodes of a cluster to learn what the commands before it did. */
const GOSSIP_TIMEOUT_MS = 10_000;

interface KeyReplicationState {
  readonly exists: boolean;
  readonly replicationId: string | undefined;
  readonly offset: number;
}

/** Finds out what a console's commands are and did. It only reads, and never on the user's own connections. */
export class CommandInspector {
  /** By node id. The monitor's connections must stay in database 0. */
  readonly #connections = new ConnectionPool();
  /** By the server's run id. */
  readonly #commandLists = new Map<string, readonly ServerCommandInfo[]>();
  #isClosed = false;

  constructor(private readonly monitor: EngineMonitor) {}

  /** The commands that a node has; none if it does not tell, in which case the user's command will show why. */
  async listCommands(node: NodeSnapshot): Promise<readonly ServerCommandInfo[]> {
    if (!('server' in node.pollResult)) return [];
    const { runId } = node.pollResult.server;
    const cached = this.#commandLists.get(runId);
    if (cached) return cached;
    const replies = await this.#query(node, (connection) =>
      connection.runAllSettled([['COMMAND'], ['COMMAND', 'DOCS']]),
    );
    const list = parseCommandList(replies?.[0], replies?.[1]);
    if (list.length > 0) this.#commandLists.set(runId, list);
    return list;
  }

  /** The arguments of a command that are keys, according to the server. */
  async findKeys(node: NodeSnapshot, command: readonly Uint8Array[]): Promise<Buffer[]> {
    if (!findServerCommandInfo(await this.listCommands(node), command.slice(0, 2).map(decodeUtf8))?.hasKeys)
      return [];
    const getKeysCommand = ['COMMAND', 'GETKEYS', ...command.map((word) => Buffer.from(word))];
    const [keys] =
      (await this.#query(node, (connection) => connection.runAllSettledAsBytes([getKeysCommand]))) ?? [];
    return Array.isArray(keys) ? keys.filter((key) => Buffer.isBuffer(key)) : [];
  }

  /** Whether a node and its replicas have a key. A replica counts only once it has applied all that the node had. */
  async traceKeyToReplicas(
    topology: TopologySnapshot,
    node: NodeSnapshot,
    database: number,
    key: Buffer,
  ): Promise<KeyRouteStop[]> {
    const readKeyStateOn = (target: NodeSnapshot): Promise<KeyReplicationState | undefined> =>
      this.#readKeyState(target, topology.shape === 'cluster', database, key);
    const sourceState = await readKeyStateOn(node);
    if (!sourceState) return [{ node: node.name, seen: 'unknown' }];
    const deadline = this.monitor.now() + CATCH_UP_TIMEOUT_MS;
    const waitForReplica = async (replica: NodeSnapshot): Promise<KeyRouteStop['seen']> => {
      for (; ; await sleep(100)) {
        const replicaState = await readKeyStateOn(replica);
        if (!replicaState) return 'unknown';
        if (
          replicaState.replicationId === sourceState.replicationId &&
          replicaState.offset >= sourceState.offset
        )
          return replicaState.exists ? 'copied' : 'absent';
        if (this.monitor.now() > deadline) return 'behind';
      }
    };
    const replicasIn = (snapshot: TopologySnapshot): NodeSnapshot[] =>
      snapshot.nodes.filter(
        (one) =>
          observedRole(one) === 'replica' && one.id !== node.id && rootMaster(one, snapshot)?.id === node.id,
      );
    const replicaStops = await Promise.all(
      replicasIn(topology).map(async (replica) => ({
        node: replica.name,
        seen: await waitForReplica(replica),
      })),
    );
    // A replica that has turned to another master meanwhile is not behind: it will never get the key.
    const remainingNames = replicasIn(this.monitor.store.get(topology.id) ?? topology).map(
      ({ name }) => name,
    );
    return [
      { node: node.name, seen: sourceState.exists ? 'stored' : 'absent' },
      ...replicaStops.filter((stop) => stop.seen !== 'behind' || remainingNames.includes(stop.node)),
    ];
  }

  /** The addresses from which the extension polls a node; none if it does not tell. */
  async listPollerAddresses(node: NodeSnapshot): Promise<string[]> {
    const [list] =
      (await this.#query(node, (connection) => connection.runAllSettled([['CLIENT', 'LIST']]))) ?? [];
    return parseClientList(typeof list === 'string' ? list : '')
      .filter(({ name }) => name === TOPOLOGY_LAB_CLIENT_NAME)
      .map(({ id }) => id.slice(id.indexOf(' ') + 1));
  }

  /** Takes the time that a person would take between two commands, where a cluster needs it. @throws Failure */
  async waitForGossip(enteredCommand: EnteredCommand, signal: AbortSignal): Promise<void> {
    const deadline = this.monitor.now() + GOSSIP_TIMEOUT_MS;
    for (
      let refreshedCommand = enteredCommand;
      mustWaitForClusterGossip(refreshedCommand) && !signal.aborted && this.monitor.now() < deadline;
    ) {
      await sleep(200);
      const topology = await this.monitor.queryNodesOrThrow(enteredCommand.topology.id);
      refreshedCommand = {
        ...enteredCommand,
        topology,
        node: requireTopologyExists(topology.nodes.find(({ id }) => id === enteredCommand.node.id)),
      };
    }
  }

  /** Waits for the effect of a command whose OK is only a promise. @throws Failure */
  async waitForEffect(enteredCommand: EnteredCommand): Promise<ConsoleNote | undefined> {
    const { args, node: nodeBefore } = enteredCommand;
    const check = effectCheckFor(enteredCommand);
    for (const startedAt = this.monitor.now(); check && !this.#isClosed; await sleep(400)) {
      const topology = await this.monitor.queryNodesOrThrow(enteredCommand.topology.id);
      const node = requireTopologyExists(topology.nodes.find((one) => one.id === nodeBefore.id));
      const { note, waitBeforeShowingMs } = check({ args, node, topology }, nodeBefore);
      if (this.monitor.now() - startedAt < waitBeforeShowingMs) continue;
      return observedRole(node)
        ? note
        : warningNote(text('The effect was not checked: {0}', text('{0} is not responding', node.name)));
    }
    return undefined;
  }

  close(): void {
    this.#isClosed = true;
    this.#connections.closeAll();
  }

  async #readKeyState(
    node: NodeSnapshot,
    inCluster: boolean,
    database: number,
    key: Buffer,
  ): Promise<KeyReplicationState | undefined> {
    const commands = [
      ['SELECT', `${database}`],
      ['INFO', 'replication'],
      ...(inCluster ? [['READONLY'], ['ASKING']] : []),
      ['EXISTS', key],
    ];
    const replies = await this.#query(node, (connection) => connection.runAllSettledAsBytes(commands));
    if (!replies || replies.some((reply) => reply instanceof ServerError)) return undefined;
    const info = parseInfo(String(replies[1]));
    const offset = Number(info.get('slave_repl_offset') ?? info.get('master_repl_offset'));
    return { exists: replies.at(-1) === 1, replicationId: info.get('master_replid'), offset };
  }

  /** Undefined if the node does not answer, which callers show as unknown. */
  async #query<T>(
    node: NodeSnapshot,
    send: (connection: NodeConnection) => Promise<T>,
  ): Promise<T | undefined> {
    const target = this.monitor.targetTo(node.id);
    if (!target || this.#isClosed) return undefined;
    return send(this.#connections.connectionTo(node.id, target)).catch(
      warnOnError(this.monitor.log, `console, asking ${node.name}`),
    );
  }
}
