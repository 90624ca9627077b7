import { setTimeout as sleep } from 'node:timers/promises';
import { existing, warnOf } from '../../core/model/failure';
import { OWN_CLIENT_NAME, parseClientList } from '../../core/model/parse/client-list';
import { parseInfo } from '../../core/model/parse/info';
import { decode } from '../../core/model/parse/typed-command';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { observedRole, rootMaster } from '../../core/model/topology';
import type { EngineMonitor } from '../../core/monitor/engine-monitor';
import { Connections, type NodeConnection } from '../../core/redis/connection';
import { ServerError } from '../../core/redis/reply';
import type { Typed } from './command-line';
import { findCommand, type ListedCommand, parseCommandList } from './command-list';
import { type KeyStop, type Note, warning } from './entry';
import { awaitsGossip, followUpOf } from './follow-up';

/** How long a replica gets to catch up with a command, ms. */
const CATCH_UP_MS = 1000;

/** How long a pasted command waits for the nodes of a cluster to learn what the commands before it did, ms. */
const GOSSIP_MS = 10_000;

interface KeyState {
  readonly exists: boolean;
  readonly history: string | undefined;
  readonly offset: number;
}

/** Finds out what a console's commands are and did. It only reads, and never on the user's own connections. */
export class Observer {
  /** By node id. The monitor's connections must stay in database 0. */
  readonly #connections = new Connections();
  /** By the server's run id. */
  readonly #lists = new Map<string, readonly ListedCommand[]>();
  #isClosed = false;

  constructor(private readonly monitor: EngineMonitor) {}

  /** The commands that a node has; none if it does not tell, in which case the user's command will show why. */
  async commands(node: NodeSnapshot): Promise<readonly ListedCommand[]> {
    if (!('server' in node.answer)) return [];
    const { runId } = node.answer.server;
    const known = this.#lists.get(runId);
    if (known) return known;
    const replies = await this.#ask(node, (connection) =>
      connection.batch([['COMMAND'], ['COMMAND', 'DOCS']]),
    );
    const list = parseCommandList(replies?.[0], replies?.[1]);
    if (list.length > 0) this.#lists.set(runId, list);
    return list;
  }

  /** Which words of a command are keys, according to the server. */
  async keys(node: NodeSnapshot, command: readonly Uint8Array[]): Promise<Buffer[]> {
    if (!findCommand(await this.commands(node), command.slice(0, 2).map(decode))?.hasKeys) return [];
    const question = ['COMMAND', 'GETKEYS', ...command.map((word) => Buffer.from(word))];
    const [keys] = (await this.#ask(node, (connection) => connection.batchBytes([question]))) ?? [];
    return Array.isArray(keys) ? keys.filter((key) => Buffer.isBuffer(key)) : [];
  }

  /** Whether a node and its replicas have a key. A replica counts only once it has applied all that the node had. */
  async locate(
    topology: TopologySnapshot,
    node: NodeSnapshot,
    database: number,
    key: Buffer,
  ): Promise<KeyStop[]> {
    const stateAt = (at: NodeSnapshot): Promise<KeyState | undefined> =>
      this.#stateOf(at, topology.shape === 'cluster', database, key);
    const source = await stateAt(node);
    if (!source) return [{ node: node.name, seen: 'unknown' }];
    const until = this.monitor.now() + CATCH_UP_MS;
    const seenOn = async (replica: NodeSnapshot): Promise<KeyStop['seen']> => {
      for (; ; await sleep(100)) {
        const copy = await stateAt(replica);
        if (!copy) return 'unknown';
        if (copy.history === source.history && copy.offset >= source.offset)
          return copy.exists ? 'copied' : 'absent';
        if (this.monitor.now() > until) return 'behind';
      }
    };
    const replicas = topology.nodes.filter(
      (one) =>
        observedRole(one) === 'replica' && one.id !== node.id && rootMaster(one, topology)?.id === node.id,
    );
    return [
      { node: node.name, seen: source.exists ? 'stored' : 'absent' },
      ...(await Promise.all(
        replicas.map(async (replica) => ({ node: replica.name, seen: await seenOn(replica) })),
      )),
    ];
  }

  /** The addresses from which the extension polls a node; none if it does not tell. */
  async pollers(node: NodeSnapshot): Promise<string[]> {
    const [list] = (await this.#ask(node, (connection) => connection.batch([['CLIENT', 'LIST']]))) ?? [];
    return parseClientList(typeof list === 'string' ? list : '')
      .filter(({ name }) => name === OWN_CLIENT_NAME)
      .map(({ id }) => id.slice(id.indexOf(' ') + 1));
  }

  /** Takes the time that a person would take between two commands, where a cluster needs it. @throws Failure */
  async awaitGossip(typed: Typed, signal: AbortSignal): Promise<void> {
    const until = this.monitor.now() + GOSSIP_MS;
    for (let now = typed; awaitsGossip(now) && !signal.aborted && this.monitor.now() < until;) {
      await sleep(200);
      const topology = await this.monitor.query(typed.topology.id);
      now = { ...typed, topology, node: existing(topology.nodes.find(({ id }) => id === typed.node.id)) };
    }
  }

  /** Waits for the effect of a command whose OK is only a promise. @throws Failure */
  async effect(typed: Typed): Promise<Note | undefined> {
    const { words, node: before } = typed;
    const followUp = followUpOf(typed);
    for (const began = this.monitor.now(); followUp && !this.#isClosed; await sleep(400)) {
      const topology = await this.monitor.query(typed.topology.id);
      const node = existing(topology.nodes.find((one) => one.id === before.id));
      const { note, patienceMs } = followUp({ words, node, topology }, before);
      if (this.monitor.now() - began < patienceMs) continue;
      return observedRole(node)
        ? note
        : warning(text('The effect was not checked: {0}', text('{0} is not responding', node.name)));
    }
    return undefined;
  }

  close(): void {
    this.#isClosed = true;
    this.#connections.closeAll();
  }

  async #stateOf(
    node: NodeSnapshot,
    inCluster: boolean,
    database: number,
    key: Buffer,
  ): Promise<KeyState | undefined> {
    const commands = [
      ['SELECT', `${database}`],
      ['INFO', 'replication'],
      ...(inCluster ? [['READONLY'], ['ASKING']] : []),
      ['EXISTS', key],
    ];
    const replies = await this.#ask(node, (connection) => connection.batchBytes(commands));
    if (!replies || replies.some((reply) => reply instanceof ServerError)) return undefined;
    const info = parseInfo(String(replies[1]));
    const offset = Number(info.get('slave_repl_offset') ?? info.get('master_repl_offset'));
    return { exists: replies.at(-1) === 1, history: info.get('master_replid'), offset };
  }

  /** Undefined if the node does not answer, which callers show as unknown. */
  async #ask<T>(node: NodeSnapshot, ask: (connection: NodeConnection) => Promise<T>): Promise<T | undefined> {
    const target = this.monitor.targetTo(node.id);
    if (!target || this.#isClosed) return undefined;
    return ask(this.#connections.to(node.id, target)).catch(
      warnOf(this.monitor.log, `console, asking ${node.name}`),
    );
  }
}
