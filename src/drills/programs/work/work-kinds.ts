import { waitsOnRequest } from '../../../core/model/parse/command-flags';
import type { SlotRange } from '../../../core/model/slot-ranges';
import { slotOf } from '../../../core/model/slots/key-names';
import { getOrCreate } from '../../../core/model/util/collections';
import type { ForwardedCommand } from '../exchange';
import { isUpkeep } from '../sampled/node-sample';

/** Commands that only accompany work. */
const ACCOMPANYING =
  /^(?:multi|discard|watch|unwatch|script|function|time|wait|waitaof|asking|readwrite|sentinel|[ps]?unsubscribe)$/;

const SCRIPT = /^(?:eval|evalsha|fcall)(?:_ro)?$/;

const SUBSCRIBE = /^[ps]?subscribe$/;

/** Every node of a cluster serves these, whatever their channel. */
const ON_ANY_NODE = new Set(['subscribe', 'psubscribe', 'publish']);

export const SUBSCRIPTIONS = 'subscribe';

/** Whether a command does something for a program, rather than set up, check or accompany that. */
export const isWork = (command: string): boolean => !isUpkeep(command) && !ACCOMPANYING.test(command);

export const isScript = (command: string): boolean => SCRIPT.test(command);

/** Sorts commands into kinds of work, which fail separately. */
export class WorkKinds {
  readonly #kinds = new Map<string, string | undefined>();
  /** For each slot, the first slot of its master. That stays the same in a failover. Undefined outside a cluster. */
  #shards: Uint16Array | undefined;

  /** Takes the names of the commands that write, and of those that can wait for data. */
  constructor(
    private readonly writing: ReadonlySet<string>,
    private readonly waiting: ReadonlySet<string>,
  ) {}

  /** Notes that one master of a cluster serves these slots. */
  assignSlots(slots: readonly SlotRange[]): void {
    for (const [first, last] of slots) {
      this.#shards ??= new Uint16Array(16_384);
      this.#shards.fill(slots[0]?.[0] ?? 0, first, last + 1);
    }
  }

  /**
   * The kind of work that a command is. Keys play no part: workers change the order of their queues, and clients
   * subscribe again with one command for all channels.
   * @returns undefined if the command is no work
   */
  kindOf(command: ForwardedCommand): string | undefined {
    const { name } = command;
    return this.blocks(command) ? name : getOrCreate(this.#kinds, name, () => this.#kindOf(name));
  }

  /** Whether the server may hold the reply back until there is data. */
  blocks({ name, blocks }: ForwardedCommand): boolean {
    return blocks || (this.waiting.has(name) && !waitsOnRequest(name));
  }

  /**
   * A command's shard, by its key rather than by the node that it was sent to: a client without a master tries any
   * node.
   */
  shardOf({ name, key }: ForwardedCommand): number | undefined {
    return !this.#shards || key === undefined || ON_ANY_NODE.has(name)
      ? undefined
      : this.#shards[slotOf(key)];
  }

  isWrite({ name }: Pick<ForwardedCommand, 'name'>): boolean {
    return this.writing.has(name);
  }

  mayWrite({ name }: ForwardedCommand): boolean {
    return this.writing.has(name) || (SCRIPT.test(name) && !name.endsWith('_ro'));
  }

  #kindOf(command: string): string | undefined {
    if (!isWork(command)) return undefined;
    if (SUBSCRIBE.test(command)) return SUBSCRIPTIONS;
    if (SCRIPT.test(command)) return 'script';
    if (command === 'exec') return 'transaction';
    return this.writing.has(command) ? 'write' : 'read';
  }
}
