import { blocksOnlyWithOption } from '../../../core/model/parse/command-flags';
import type { SlotRange } from '../../../core/model/slot-ranges';
import { slotOfByteString } from '../../../core/model/slots/key-names';
import { getOrCreate } from '../../../core/model/util/collections';
import type { ForwardedCommand } from '../../forwarder/exchange';
import { isSetupOrHealthCommand } from './node-sample';

/** Commands that only accompany work. */
const AUXILIARY_COMMAND_PATTERN =
  /^(?:multi|discard|watch|unwatch|script|function|time|wait|waitaof|asking|readwrite|sentinel|[ps]?unsubscribe)$/;

const SCRIPT_COMMAND_PATTERN = /^(?:eval|evalsha|fcall)(?:_ro)?$/;

const SUBSCRIBE_COMMAND_PATTERN = /^[ps]?subscribe$/;

/** Every node of a cluster serves these, whatever their channel. */
const ANY_NODE_COMMANDS = new Set(['subscribe', 'psubscribe', 'publish']);

export const SUBSCRIBE_COMMAND_KIND = 'subscribe';

/** Whether a command does something for a program, rather than set up, check or accompany that. */
export const isApplicationCommand = (command: string): boolean =>
  !isSetupOrHealthCommand(command) && !AUXILIARY_COMMAND_PATTERN.test(command);

export const isScriptCommand = (command: string): boolean => SCRIPT_COMMAND_PATTERN.test(command);

/** Sorts commands into kinds that fail separately. */
export class CommandClassifier {
  readonly #kindByCommand = new Map<string, string | undefined>();
  /** For each slot, the first slot of its master. That stays the same in a failover. Undefined outside a cluster. */
  #shardBySlot: Uint16Array | undefined;

  /** Takes the names of the commands that write, and of those that can wait for data. */
  constructor(
    private readonly writeCommands: ReadonlySet<string>,
    private readonly blockingCommands: ReadonlySet<string>,
  ) {}

  /** Notes that one master of a cluster serves these slots. */
  registerShardSlots(slots: readonly SlotRange[]): void {
    for (const [first, last] of slots) {
      this.#shardBySlot ??= new Uint16Array(16_384);
      this.#shardBySlot.fill(slots[0]?.[0] ?? 0, first, last + 1);
    }
  }

  /**
   * The kind of a command. Keys play no part: workers change the order of their queues, and clients
   * subscribe again with one command for all channels.
   * @returns undefined if the command is no work
   */
  kindOf(command: ForwardedCommand): string | undefined {
    const { name } = command;
    return this.isBlockingCommand(command)
      ? name
      : getOrCreate(this.#kindByCommand, name, () => this.#classify(name));
  }

  /** Whether the server may hold the reply back until there is data. */
  isBlockingCommand({ name, isBlocking }: ForwardedCommand): boolean {
    return isBlocking || (this.blockingCommands.has(name) && !blocksOnlyWithOption(name));
  }

  /**
   * A command's shard, by its key rather than by the node that it was sent to: a client without a master tries any
   * node.
   */
  shardOf({ name, key }: ForwardedCommand): number | undefined {
    return !this.#shardBySlot || key === undefined || ANY_NODE_COMMANDS.has(name)
      ? undefined
      : this.#shardBySlot[slotOfByteString(key)];
  }

  isWrite({ name }: Pick<ForwardedCommand, 'name'>): boolean {
    return this.writeCommands.has(name);
  }

  mayWrite({ name }: ForwardedCommand): boolean {
    return this.writeCommands.has(name) || (SCRIPT_COMMAND_PATTERN.test(name) && !name.endsWith('_ro'));
  }

  #classify(command: string): string | undefined {
    if (!isApplicationCommand(command)) return undefined;
    if (SUBSCRIBE_COMMAND_PATTERN.test(command)) return SUBSCRIBE_COMMAND_KIND;
    if (SCRIPT_COMMAND_PATTERN.test(command)) return 'script';
    if (command === 'exec') return 'transaction';
    return this.writeCommands.has(command) ? 'write' : 'read';
  }
}
