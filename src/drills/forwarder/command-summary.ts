import { KNOWN_WAITING, waitsOnRequest } from '../../core/model/parse/command-flags';
import type { ForwardedCommand } from '../programs/exchange';

/** Where a command has its first key. A number is its position. */
type Layout =
  | number
  | 'none'
  | 'countAt1'
  | 'script'
  | 'set'
  | 'channels'
  | 'queues'
  | 'move'
  | 'timeoutFirst'
  | 'select'
  | 'wait'
  | 'streams'
  | 'series'
  | 'client'
  | 'hello'
  | 'subcommand';

const layouts = (layout: Layout, names: string): [string, Layout][] =>
  names.split(' ').map((name) => [name, layout]);

/** All other commands, including those of modules, begin with their key. */
const LAYOUTS: ReadonlyMap<string, Layout> = new Map([
  ...layouts('none', 'acl asking auth bgrewriteaof bgsave command commandlog config dbsize debug'),
  ...layouts('none', 'discard echo exec failover flushall flushdb function info keys lastsave latency'),
  ...layouts('none', 'lolwut migrate module monitor multi ping psync pubsub quit randomkey readonly'),
  ...layouts('none', 'readwrite replconf replicaof reset role save scan script sentinel shutdown'),
  ...layouts('none', 'slaveof slowlog swapdb sync time unwatch'),
  ...layouts(2, 'bitop memory object xgroup xinfo'),
  ...layouts('countAt1', 'lmpop msetex sintercard zdiff zinter zintercard zmpop zunion'),
  ...layouts('set', 'set'),
  ...layouts('script', 'eval eval_ro evalsha evalsha_ro fcall fcall_ro'),
  ...layouts('channels', 'psubscribe punsubscribe ssubscribe subscribe sunsubscribe unsubscribe'),
  ...layouts('queues', 'blpop brpop bzpopmax bzpopmin'),
  ...layouts('move', 'blmove brpoplpush'),
  ...layouts('timeoutFirst', 'blmpop bzmpop'),
  ...layouts('select', 'select'),
  ...layouts('wait', 'wait waitaof'),
  ...layouts('streams', 'xread xreadgroup'),
  ...layouts('series', 'ts.read'),
  ...layouts('client', 'client'),
  ...layouts('hello', 'hello'),
  ...layouts('subcommand', 'cluster'),
]);

/** A script's text may contain values, so only a hash of it is kept. */
function hashOf(word: string): number {
  let hash = 0;
  for (let i = 0; i < word.length; i++) hash = (Math.imul(hash, 31) + word.charCodeAt(i)) | 0;
  return hash;
}

interface CommandType {
  readonly name: string;
  readonly blocks: boolean;
  readonly layout: Layout;
}

/** A client can make up any number of names. */
const MAX_TYPES = 2000;

/** By the name as the client has spelled it. */
const types = new Map<string, CommandType>();

function newType(spelled: string): CommandType {
  const name = spelled.toLowerCase();
  const type = {
    name,
    blocks: KNOWN_WAITING.has(name) && !waitsOnRequest(name),
    layout: LAYOUTS.get(name) ?? 1,
  };
  if (types.size < MAX_TYPES) types.set(spelled, type);
  return type;
}

/** Collects what is kept of a command while its arguments pass by. */
export class CommandSummary implements ForwardedCommand {
  readonly name: string;
  key: string | undefined;
  blocks: boolean;
  blockMs: number | undefined;
  channels: string[] | undefined;
  database: number | undefined;
  replicas: number | undefined;
  clientName: string | undefined;
  library: string | undefined;
  libraryVersion: string | undefined;
  subcommand: string | undefined;
  condition: 'nx' | 'xx' | undefined;
  script: number | undefined;
  sentAt = 0;
  /** The argument of CLIENT REPLY. */
  replyMode: string | undefined;
  readonly #layout: Layout;
  /** The position of the next argument that matters; 0 if none does. */
  #next: number;
  /** The keyword to which that argument belongs. */
  #keyword = '';

  constructor(
    spelled: string,
    readonly argumentCount: number,
  ) {
    const { name, blocks, layout } = types.get(spelled) ?? newType(spelled);
    this.name = name;
    this.blocks = blocks;
    this.#layout = layout;
    if (typeof layout === 'number') this.#next = layout;
    else if (layout === 'none') this.#next = 0;
    else this.#next = layout === 'hello' || this.name === 'waitaof' ? 2 : 1;
  }

  /** Other arguments are not even decoded. */
  wants(position: number): boolean {
    return position === this.#next;
  }

  /** Takes the argument that it {@link wants}. */
  take(word: string): void {
    const distance = this.#read(word);
    this.#next = distance === 0 ? 0 : this.#next + distance;
  }

  /** @returns how far away the next argument that matters is; 0 if none does */
  #read(word: string): number {
    const layout = this.#layout;
    if (typeof layout === 'number' || this.#keyword === 'key') {
      this.key = word;
      return 0;
    }
    if (layout === 'set') return this.#readSetOption(word);
    if (layout === 'script' && this.script === undefined) {
      this.script = hashOf(word);
      return 1;
    }
    if (layout === 'subcommand') {
      this.subcommand = word.toLowerCase();
      return 0;
    }
    if (layout === 'channels') {
      this.key ??= word;
      this.channels ??= [];
      this.channels.push(word);
      return 1;
    }
    if (layout === 'select' || layout === 'wait') {
      this[layout === 'select' ? 'database' : 'replicas'] = Number(word) || 0;
      return 0;
    }
    if (layout === 'queues' || layout === 'move' || layout === 'timeoutFirst') return this.#readQueue(word);
    if (layout === 'series') return this.#readSeriesOption(word);
    if (layout === 'streams') return this.#readStreamOption(word.toLowerCase());
    if (layout === 'client' || layout === 'hello') return this.#readClientOption(word);
    this.#keyword = 'key';
    return Number(word) > 0 ? 1 : 0;
  }

  #readSetOption(word: string): number {
    if (this.key === undefined) {
      this.key = word;
      // We take four arguments for `SET key value EX 60`, as caches send it, and do not look for NX or XX in them.
      return this.argumentCount === 4 ? 0 : 2;
    }
    const option = word.toLowerCase();
    if (option === 'nx' || option === 'xx') this.condition = option;
    else if (option === 'get') {
      // The reply is then the old value, and no longer says yes or no.
      this.condition = undefined;
      return 0;
    } else if (option !== 'keepttl') return 2;
    return 1;
  }

  /** Workers change the order of their queues, so the first in the alphabet stands for all. */
  #readQueue(word: string): number {
    const left = this.argumentCount - this.#next;
    if (this.#layout === 'timeoutFirst' || left === 0) {
      this.blockMs = Number(word) * 1000 || 0;
      this.#keyword = 'key';
      return left === 0 ? 0 : 2;
    }
    if (this.key === undefined || word < this.key) this.key = word;
    return this.#layout === 'move' ? left : 1;
  }

  #readStreamOption(option: string): number {
    if (this.blocks) this.blockMs ??= Number(option) || 0;
    if (option === 'streams') this.#keyword = 'key';
    if (option === 'block') this.blocks = true;
    return option === 'group' ? 3 : 1;
  }

  /** The key is followed by a timestamp, and MAX_COUNT by a number. */
  #readSeriesOption(word: string): number {
    if (this.key === undefined) this.key = word;
    else this.blocks = word.toLowerCase() === 'block';
    return this.blocks ? 0 : 2;
  }

  #readClientOption(word: string): number {
    const lower = word.toLowerCase();
    if (this.#keyword === 'setname') this.clientName = word;
    else if (this.#keyword === 'lib-name') this.library = word;
    else if (this.#keyword === 'lib-ver') this.libraryVersion = word;
    else if (this.#keyword === 'reply') this.replyMode = this.argumentCount === 2 ? lower : undefined;
    else if (lower === 'auth') return 3;
    else if (['setname', 'setinfo', 'lib-name', 'lib-ver', 'reply'].includes(lower)) {
      this.#keyword = lower;
      return 1;
    }
    return 0;
  }
}
