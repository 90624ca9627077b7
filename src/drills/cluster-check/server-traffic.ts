import {
  type ClientListEntry,
  clientAddressOf,
  isInternalClient,
  TOPOLOGY_LAB_CLIENT_NAME,
} from '../../core/model/parse/client-list';
import { isSentinelHello, type MonitorFeedCommand } from '../../core/model/parse/monitor';
import { type ByteString, findCrossSlotKey, slotOfByteString } from '../../core/model/slots/key-names';
import { isScriptOrFunctionCall, sliceArgs } from '../../core/model/slots/key-positions';
import { type ClusterIncident, type CommandSender, isFlushCommand } from './finding';
import { nameOfClientWithoutMulti } from './libraries';
import { clusterViolationsOf, normalizeCommandName, violationsInTransactionOrScript } from './rules';

/**
 * The commands that clients send to connect and to stay connected. A recording of nothing else says nothing about a
 * program.
 */
const HOUSEKEEPING_COMMANDS = new Set(
  'AUTH CLIENT CLUSTER COMMAND ECHO HELLO INFO PING QUIT READONLY RESET ROLE TIME'.split(' '),
);

export const isConnectionUpkeepCommand = (name: string): boolean => HOUSEKEEPING_COMMANDS.has(name);

/** This many flushes look like one for each test, wherever they are. */
const MIN_REPEATED_FLUSHES = 3;

const MAX_KEYS = 1000;

/** Closed connections are forgotten whenever the server lists its clients. This limit holds in between. */
const MAX_CONNECTIONS = 50_000;

/** The keys of a transaction or script. Beyond a limit, only one that shows a second slot is kept. */
class KeySet {
  readonly keys: ByteString[] = [];
  spansSlots = false;
  #slot: number | undefined;

  add(keys: readonly ByteString[]): this {
    for (const key of keys) {
      this.#slot ??= slotOfByteString(key);
      const isInNewSlot = !this.spansSlots && slotOfByteString(key) !== this.#slot;
      if (isInNewSlot || this.keys.length < MAX_KEYS) this.keys.push(key);
      this.spansSlots ||= isInNewSlot;
    }
    return this;
  }
}

interface ConnectionState {
  sender: CommandSender;
  isInternal: boolean;
  /** The database that was last reported for the connection. */
  database: number;
  /**
   * A database that the connection has selected, and that is not reported yet: the name of the client may still follow.
   */
  unreportedDatabase?: number | undefined;
  previousCommand: string;
  watchedKeys?: KeySet | undefined;
  transaction?: { readonly usedKeys: KeySet; readonly commands: Set<string> } | undefined;
}

interface RunningScript {
  readonly command: string;
  readonly sender: CommandSender;
  readonly declaresKeys: boolean;
  /** Undefined if another finding covers its keys. */
  usedKeys: KeySet | undefined;
}

/** Follows the connections, transactions and scripts of one server, and reports what a cluster would not do alike. */
export class ServerTrafficAnalyzer {
  /** How many commands the user's programs have sent. */
  commandCount = 0;
  #connections = new Map<string, ConnectionState>();
  #script: RunningScript | undefined;
  #flushCount = 0;
  #beganWithFlush = false;
  #endedWithFlush = false;

  constructor(
    private readonly reportIncident: (incident: ClusterIncident) => void,
    private readonly allowsTaggedSortPatterns: boolean,
  ) {}

  /** Whether its flushes came before or after all other commands, or again and again. */
  get flushesLookLikeCleanup(): boolean {
    return this.#beganWithFlush || this.#endedWithFlush || this.#flushCount >= MIN_REPEATED_FLUSHES;
  }

  /** Takes the server's clients, in order with its commands. No script is running at that point. */
  onClientList(clients: readonly ClientListEntry[]): void {
    this.#endScript();
    for (const connection of this.#connections.values()) this.#reportSelectedDatabase(connection);
    this.#connections = new Map(
      clients.map((client) => [
        clientAddressOf(client),
        {
          ...this.#connectionAt(clientAddressOf(client)),
          sender: {
            name: client.name,
            library: client.library.split(' ')[0] ?? '',
            version: client.library.split(' ')[1],
          },
          // Outside a cluster, RESTORE comes from a program.
          isInternal: isInternalClient({ ...client, command: '' }),
        },
      ]),
    );
  }

  add(command: MonitorFeedCommand, keys: readonly ByteString[]): void {
    if (command.source === 'lua') this.#addToScript(command, keys);
    else {
      this.#endScript();
      const connection = this.#connectionAt(command.source);
      updateSender(connection, command);
      if (connection.isInternal || HOUSEKEEPING_COMMANDS.has(command.name) || isSentinelHello(command))
        return;
      if (command.name !== 'SELECT') this.#countCommand(command.name);
      this.#judgeCommand(connection, command, keys);
      this.#followTransaction(connection, command.name, keys);
    }
  }

  #countCommand(name: string): void {
    this.#endedWithFlush = isFlushCommand(name);
    if (this.#endedWithFlush) this.#flushCount++;
    if (++this.commandCount === 1) this.#beganWithFlush = this.#endedWithFlush;
  }

  #reportSelectedDatabase(connection: ConnectionState): void {
    const { unreportedDatabase, sender, isInternal } = connection;
    if (unreportedDatabase === undefined) return;
    if (!isInternal)
      this.reportIncident({
        rule: 'database',
        command: 'SELECT',
        keys: [String(unreportedDatabase)],
        sender,
      });
    connection.database = unreportedDatabase;
    connection.unreportedDatabase = undefined;
  }

  #connectionAt(address: string): ConnectionState {
    const existingConnection = this.#connections.get(address);
    if (existingConnection) return existingConnection;
    const newConnection = {
      sender: { name: '', library: '' },
      isInternal: false,
      database: 0,
      previousCommand: '',
    };
    const [oldest] = this.#connections.size < MAX_CONNECTIONS ? [] : this.#connections.keys();
    if (oldest !== undefined) this.#connections.delete(oldest);
    this.#connections.set(address, newConnection);
    return newConnection;
  }

  #judgeCommand(connection: ConnectionState, command: MonitorFeedCommand, keys: readonly ByteString[]): void {
    const { sender, previousCommand } = connection;
    const { name, database } = command;
    this.#reportSelectedDatabase(connection);
    // MONITOR shows SELECT with the database that it has led to. For other commands, it may precede the recording.
    if (database !== 0 && database !== connection.database) connection.unreportedDatabase = database;
    if (name === 'SELECT') return;
    this.#reportSelectedDatabase(connection);
    const atomicViolations = connection.transaction ? violationsInTransactionOrScript(command) : [];
    for (const violation of [
      ...clusterViolationsOf(command, keys, this.allowsTaggedSortPatterns),
      ...atomicViolations,
    ])
      this.reportIncident({ ...violation, sender, relatedCommands: [previousCommand] });
    connection.database = database;
    connection.previousCommand = name;
    if (!isScriptOrFunctionCall(name)) return;
    const usedKeys = new KeySet().add(keys);
    this.#script = {
      command: normalizeCommandName(name),
      sender,
      declaresKeys: keys.length > 0,
      usedKeys: usedKeys.spansSlots ? undefined : usedKeys,
    };
  }

  #followTransaction(connection: ConnectionState, name: string, keys: readonly ByteString[]): void {
    const { transaction, watchedKeys } = connection;
    if (name === 'MULTI')
      connection.transaction = { usedKeys: new KeySet(), commands: new Set(watchedKeys && ['WATCH']) };
    else if (name === 'EXEC' || name === 'DISCARD') {
      this.#judgeTransaction(connection);
      connection.transaction = undefined;
      connection.watchedKeys = undefined;
    } else if (transaction) {
      transaction.usedKeys.add(keys);
      transaction.commands.add(name);
    } else if (name === 'WATCH') connection.watchedKeys = (watchedKeys ?? new KeySet()).add(keys);
    else if (name === 'UNWATCH') connection.watchedKeys = undefined;
  }

  #judgeTransaction({ transaction, watchedKeys, sender }: ConnectionState): void {
    if (!transaction) return;
    const { usedKeys: used, commands } = transaction;
    const keys = [...(watchedKeys?.keys ?? []), ...used.keys];
    if (used.spansSlots)
      this.reportIncident({
        rule: 'transaction',
        command: 'MULTI',
        keys,
        sender,
        relatedCommands: [...commands],
      });
    else if (nameOfClientWithoutMulti(sender))
      this.reportIncident({ rule: 'unsupported-transaction', command: 'MULTI', keys, sender });
    if (!used.spansSlots && watchedKeys && findCrossSlotKey(keys) !== undefined)
      this.reportIncident({ rule: 'watch', command: 'WATCH', keys, sender });
  }

  #addToScript(command: MonitorFeedCommand, keys: readonly ByteString[]): void {
    const script = this.#script;
    if (!script) return;
    script.usedKeys?.add(keys);
    for (const violation of [
      ...clusterViolationsOf(command, [], this.allowsTaggedSortPatterns),
      ...violationsInTransactionOrScript(command),
    ]) {
      this.reportIncident({
        ...violation,
        rule: violation.rule === 'one-node' ? 'one-node-script' : violation.rule,
        sender: script.sender,
      });
      // Say a script runs KEYS and deletes what it finds. Those keys are on its own node, so they get no second finding.
      if (/^(?:KEYS|SCAN|RANDOMKEY)$/.test(violation.command) && !script.usedKeys?.spansSlots)
        script.usedKeys = undefined;
    }
  }

  #endScript(): void {
    if (!this.#script) return;
    const { command, sender, declaresKeys, usedKeys: used } = this.#script;
    this.#script = undefined;
    // Without a declared key, a client sends the script to any node.
    if (used && (declaresKeys ? used.spansSlots : used.keys.length > 0))
      this.reportIncident({ rule: 'undeclared-key', command, keys: used.keys, sender });
  }
}

/**
 * Takes the name and library from a connection's own commands, because it may be gone before the server next lists its
 * clients.
 */
function updateSender(connection: ConnectionState, command: MonitorFeedCommand): void {
  if (command.name !== 'CLIENT' && command.name !== 'HELLO') return;
  const [option = '', value = ''] = sliceArgs(command, Math.max(command.argCount - 2, 1));
  if (/^lib-name$/i.test(option)) connection.sender = { ...connection.sender, library: value };
  if (/^lib-ver$/i.test(option)) connection.sender = { ...connection.sender, version: value };
  if (!/^setname$/i.test(option)) return;
  connection.sender = { ...connection.sender, name: value };
  connection.isInternal = value.split(':', 1)[0] === TOPOLOGY_LAB_CLIENT_NAME;
}
