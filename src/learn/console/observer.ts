import { setTimeout as sleep } from 'node:timers/promises';
import { requireExisting, warnOnError } from '../../core/model/failure';
import { OWN_CLIENT_NAME, parseClientList } from '../../core/model/parse/client-list';
import { parseInfo } from '../../core/model/parse/info';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { observedRole, rootMaster } from '../../core/model/topology';
import type { EngineMonitor } from '../../core/monitor/engine-monitor';
import { ConnectionPool, type NodeConnection } from '../../core/redis/connection';
import { ServerError } from '../../core/redis/reply';
import type { TypedCommand } from './command-line';
import { findCommand, type ListedCommand, parseCommandList } from './command-list';
import { type ConsoleNote, type KeyPathStop, warningNote } from './entry';
import { effectCheckFor, needsGossipFirst } from './follow-up';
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
  readonly #commandLists = new Map<string, readonly ListedCommand[]>();
  #isClosed = false;

  constructor(private readonly monitor: EngineMonitor) {}

  /** The commands that a node has; none if it does not tell, in which case the user's command will show why. */
  async listCommands(node: NodeSnapshot): Promise<readonly ListedCommand[]> {
    if (!('server' in node.answer)) return [];
    const { runId } = node.answer.server;
    const cached = this.#commandLists.get(runId);
    if (cached) return cached;
    const replies = await this.#query(node, (connection) =>
      connection.batch([['COMMAND'], ['COMMAND', 'DOCS']]),
    );
    const list = parseCommandList(replies?.[0], replies?.[1]);
    if (list.length > 0) this.#commandLists.set(runId, list);
    return list;
  }

  /** The arguments of a command that are keys, according to the server. */
  async findKeys(node: NodeSnapshot, command: readonly Uint8Array[]): Promise<Buffer[]> {
    if (!findCommand(await this.listCommands(node), command.slice(0, 2).map(decodeUtf8))?.hasKeys) return [];
    const getKeysCommand = ['COMMAND', 'GETKEYS', ...command.map((word) => Buffer.from(word))];
    const [keys] = (await this.#query(node, (connection) => connection.batchBytes([getKeysCommand]))) ?? [];
    return Array.isArray(keys) ? keys.filter((key) => Buffer.isBuffer(key)) : [];
  }

  /** Whether a node and its replicas have a key. A replica counts only once it has applied all that the node had. */
  async locateKey(
    topology: TopologySnapshot,
    node: NodeSnapshot,
    database: number,
    key: Buffer,
  ): Promise<KeyPathStop[]> {
    const stateOn = (target: NodeSnapshot): Promise<KeyReplicationState | undefined> =>
      this.#readKeyState(target, topology.shape === 'cluster', database, key);
    const sourceState = await stateOn(node);
    if (!sourceState) return [{ node: node.name, seen: 'unknown' }];
    const deadline = this.monitor.now() + CATCH_UP_TIMEOUT_MS;
    const waitForReplica = async (replica: NodeSnapshot): Promise<KeyPathStop['seen']> => {
      for (; ; await sleep(100)) {
        const replicaState = await stateOn(replica);
        if (!replicaState) return 'unknown';
        if (
          replicaState.replicationId === sourceState.replicationId &&
          replicaState.offset >= sourceState.offset
        )
          return replicaState.exists ? 'copied' : 'absent';
        if (this.monitor.now() > deadline) return 'behind';
      }
    };
    const replicas = topology.nodes.filter(
      (one) =>
        observedRole(one) === 'replica' && one.id !== node.id && rootMaster(one, topology)?.id === node.id,
    );
    return [
      { node: node.name, seen: sourceState.exists ? 'stored' : 'absent' },
      ...(await Promise.all(
        replicas.map(async (replica) => ({ node: replica.name, seen: await waitForReplica(replica) })),
      )),
    ];
  }

  /** The addresses from which the extension polls a node; none if it does not tell. */
  async listPollerAddresses(node: NodeSnapshot): Promise<string[]> {
    const [list] = (await this.#query(node, (connection) => connection.batch([['CLIENT', 'LIST']]))) ?? [];
    return parseClientList(typeof list === 'string' ? list : '')
      .filter(({ name }) => name === OWN_CLIENT_NAME)
      .map(({ id }) => id.slice(id.indexOf(' ') + 1));
  }

  /** Takes the time that a person would take between two commands, where a cluster needs it. @throws Failure */
  async waitForGossip(typed: TypedCommand, signal: AbortSignal): Promise<void> {
    const deadline = this.monitor.now() + GOSSIP_TIMEOUT_MS;
    for (
      let current = typed;
      needsGossipFirst(current) && !signal.aborted && this.monitor.now() < deadline;
    ) {
      await sleep(200);
      const topology = await this.monitor.query(typed.topology.id);
      current = {
        ...typed,
        topology,
        node: requireExisting(topology.nodes.find(({ id }) => id === typed.node.id)),
      };
    }
  }

  /** Waits for the effect of a command whose OK is only a promise. @throws Failure */
  async waitForEffect(typed: TypedCommand): Promise<ConsoleNote | undefined> {
    const { args, node: nodeBefore } = typed;
    const check = effectCheckFor(typed);
    for (const startedAt = this.monitor.now(); check && !this.#isClosed; await sleep(400)) {
      const topology = await this.monitor.query(typed.topology.id);
      const node = requireExisting(topology.nodes.find((one) => one.id === nodeBefore.id));
      const { note, graceMs } = check({ args, node, topology }, nodeBefore);
      if (this.monitor.now() - startedAt < graceMs) continue;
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
    const replies = await this.#query(node, (connection) => connection.batchBytes(commands));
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
    return send(this.#connections.to(node.id, target)).catch(
      warnOnError(this.monitor.log, `console, asking ${node.name}`),
    );
  }
}
