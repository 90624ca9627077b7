import {
  type ByteString,
  findCrossSlotKey,
  keyPrefixPatternOf,
  printableKey,
} from '../../core/model/slots/key-names';
import type { KeyPositionTable } from '../../core/model/slots/key-positions';
import type { ForwardedCommand, ForwardedConnectionListener, ForwardedReply } from '../forwarder/exchange';
import type { ClusterIncident, CommandSender, RefusedCommand } from './finding';
import { isConnectionUpkeepCommand } from './server-traffic';

/** Errors with which a server answers instead of executing a command. MONITOR does not show such a command. */
const REFUSAL_CODE_PATTERN =
  /^(?:NOAUTH|NOPERM|OOM|READONLY|BUSY|LOADING|MISCONF|NOREPLICAS|MASTERDOWN|EXECABORT)$/;

/** The clients whose pipelines must stay on one node. Older versions of ioredis do not send their name. */
const SINGLE_NODE_PIPELINE_CLIENTS = /^$|^io(?:redis|valkey)/;

const MAX_REFUSED_COMMANDS = 20;
const MAX_NAME_LENGTH = 40;
const MAX_KEYS = 1000;

/** A connection that always has unanswered commands is judged after this many batches. */
const MAX_BATCHES = 50;

/** The facts that the forwarder adds to MONITOR: which commands were sent together, and which the server refused. */
export class ForwardedTraffic {
  /** How many commands of programs have passed through, including refused ones. */
  commandCount = 0;
  readonly #refusedCommands = new Map<string, RefusedCommand>();

  constructor(
    private readonly keyPositions: KeyPositionTable,
    private readonly reportIncident: (incident: ClusterIncident) => void,
  ) {}

  get refusedCommands(): RefusedCommand[] {
    return [...this.#refusedCommands.values()];
  }

  /** @returns the listener for a new connection */
  createListener(): ForwardedConnectionListener {
    const detector = new PipelineDetector(this.keyPositions, this.reportIncident);
    return {
      onCommand: (command) => {
        const name = command.name.toUpperCase();
        if (!isConnectionUpkeepCommand(name) && name !== 'SELECT') this.commandCount++;
        detector.add(name, command);
      },
      onBatchEnd: () => detector.endBatch(),
      onReply: (command, reply) => {
        if (reply.kind === 'error') this.#noteError(command.name.toUpperCase(), reply);
        detector.onReply();
      },
      onUnparsableStream: () => detector.end(),
      onClientEnd: () => detector.end(),
      onServerEnd: () => detector.end(),
    };
  }

  #noteError(name: string, { errorCode: code = '' }: ForwardedReply): void {
    const reason = this.keyPositions.has(name) ? REFUSAL_CODE_PATTERN.exec(code)?.[0] : 'unknown command';
    if (reason === undefined || isConnectionUpkeepCommand(name)) return;
    const command = printableKey(name.slice(0, MAX_NAME_LENGTH));
    const id = `${command} ${reason}`;
    const count = this.#refusedCommands.get(id)?.count ?? 0;
    if (count > 0 || this.#refusedCommands.size < MAX_REFUSED_COMMANDS)
      this.#refusedCommands.set(id, { command, reason, count: count + 1 });
  }
}

/** A command with its first key, by which ioredis chooses the node; or a whole transaction. */
interface KeyedRequest {
  readonly name: string;
  readonly key: ByteString;
}

const requestShapeOf = ({ name, key }: KeyedRequest): string =>
  `${name} ${keyPrefixPatternOf(printableKey(key))}`;

/**
 * Picks two keys in different slots, and one of each set of keys that differ only in numbers. Grouping every key is
 * slow.
 */
function sampleKeys(keys: readonly ByteString[]): ByteString[] {
  const byShape = new Map(keys.map((key) => [key.replace(/\d+/g, '0'), key]));
  return [keys[0], findCrossSlotKey(keys), ...byShape.values()].filter((key) => key !== undefined);
}

/**
 * Finds possible pipelines on one connection. ioredis sends a pipeline in one write, and other commands in one each.
 * But TCP joins writes that follow each other closely, so a batch that arrives together may be either. A batch is taken
 * for concurrent commands only if similar commands also arrived alone in the same burst, that is, before all had been
 * answered.
 */
class PipelineDetector {
  #sender: CommandSender = { name: '', library: '' };
  #batch: KeyedRequest[] = [];
  /** The batches since the connection was last idle. */
  #burst: KeyedRequest[][] = [];
  #unansweredCount = 0;
  #transactionState: 'none' | 'begun' | 'keyed' = 'none';

  constructor(
    private readonly keyPositions: KeyPositionTable,
    private readonly reportIncident: (incident: ClusterIncident) => void,
  ) {}

  add(name: string, { key, clientName, library }: ForwardedCommand): void {
    this.#unansweredCount++;
    if (clientName !== undefined) this.#sender = { ...this.#sender, name: clientName };
    if (library !== undefined) this.#sender = { ...this.#sender, library };
    if (name === 'MULTI') this.#transactionState = 'begun';
    if (name === 'EXEC' || name === 'DISCARD') this.#transactionState = 'none';
    if (key === undefined || this.#transactionState === 'keyed' || !this.#takesKeys(name)) return;
    const isTransaction = this.#transactionState === 'begun';
    if (isTransaction) this.#transactionState = 'keyed';
    // In a full batch, a key of another slot replaces the last one, so that we still see that the batch spans slots.
    if (this.#batch.length === MAX_KEYS) {
      if (findCrossSlotKey([this.#batch[0]?.key ?? key, key]) === undefined) return;
      this.#batch.pop();
    }
    this.#batch.push({ name: isTransaction ? 'MULTI' : name, key });
  }

  endBatch(): void {
    if (this.#batch.length > 0) this.#burst.push(this.#batch);
    this.#batch = [];
    if (this.#unansweredCount === 0 || this.#burst.length >= MAX_BATCHES) this.#judgeBurst();
  }

  onReply(): void {
    if (--this.#unansweredCount === 0) this.#judgeBurst();
  }

  end(): void {
    this.endBatch();
    this.#judgeBurst();
  }

  /** The first argument of PUBLISH, for example, is no key. */
  #takesKeys(name: string): boolean {
    const keyPosition = this.keyPositions.get(name);
    return keyPosition !== undefined && (typeof keyPosition !== 'object' || keyPosition.first > 0);
  }

  #judgeBurst(): void {
    const burst = this.#burst;
    this.#burst = [];
    if (!SINGLE_NODE_PIPELINE_CLIENTS.test(this.#sender.library)) return;
    const crossSlotBatches = burst.filter(
      (batch) => findCrossSlotKey(batch.map(({ key }) => key)) !== undefined,
    );
    if (crossSlotBatches.length === 0) return;
    const shapesSentAlone = new Set(
      burst.flatMap((batch) => (batch.length === 1 ? batch.map(requestShapeOf) : [])),
    );
    for (const batch of crossSlotBatches) {
      if (batch.every((request) => shapesSentAlone.has(requestShapeOf(request)))) continue;
      this.reportIncident({
        rule: 'pipeline',
        command: 'PIPELINE',
        keys: sampleKeys(batch.map(({ key }) => key)),
        sender: this.#sender,
      });
    }
  }
}
