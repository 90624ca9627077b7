import { blocksOnlyWithOption, KNOWN_BLOCKING_COMMANDS } from '../../core/model/parse/command-flags';
import type { ForwardedCommand } from './exchange';

/** Where a command has its first key. A number is its position. */
type ArgumentLayout =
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

const layoutEntries = (layout: ArgumentLayout, names: string): [string, ArgumentLayout][] =>
  names.split(' ').map((name) => [name, layout]);

/** All other commands, including those of modules, begin with their key. */
const ARGUMENT_LAYOUTS: ReadonlyMap<string, ArgumentLayout> = new Map([
  ...layoutEntries('none', 'acl asking auth bgrewriteaof bgsave command commandlog config dbsize debug'),
  ...layoutEntries('none', 'discard echo exec failover flushall flushdb function info keys lastsave latency'),
  ...layoutEntries('none', 'lolwut migrate module monitor multi ping psync pubsub quit randomkey readonly'),
  ...layoutEntries('none', 'readwrite replconf replicaof reset role save scan script sentinel shutdown'),
  ...layoutEntries('none', 'slaveof slowlog swapdb sync time unwatch'),
  ...layoutEntries(2, 'bitop memory object xgroup xinfo'),
  ...layoutEntries('countAt1', 'lmpop msetex sintercard zdiff zinter zintercard zmpop zunion'),
  ...layoutEntries('set', 'set'),
  ...layoutEntries('script', 'eval eval_ro evalsha evalsha_ro fcall fcall_ro'),
  ...layoutEntries('channels', 'psubscribe punsubscribe ssubscribe subscribe sunsubscribe unsubscribe'),
  ...layoutEntries('queues', 'blpop brpop bzpopmax bzpopmin'),
  ...layoutEntries('move', 'blmove brpoplpush'),
  ...layoutEntries('timeoutFirst', 'blmpop bzmpop'),
  ...layoutEntries('select', 'select'),
  ...layoutEntries('wait', 'wait waitaof'),
  ...layoutEntries('streams', 'xread xreadgroup'),
  ...layoutEntries('series', 'ts.read'),
  ...layoutEntries('client', 'client'),
  ...layoutEntries('hello', 'hello'),
  ...layoutEntries('subcommand', 'cluster'),
]);

/** A script's text may contain values, so only a hash of it is kept. */
function hashOf(script: string): number {
  let hash = 0;
  for (let i = 0; i < script.length; i++) hash = (Math.imul(hash, 31) + script.charCodeAt(i)) | 0;
  return hash;
}

interface CommandType {
  readonly name: string;
  readonly isBlocking: boolean;
  readonly layout: ArgumentLayout;
}

/** A client can make up any number of names. */
const MAX_COMMAND_TYPES = 2000;

/** By the name as the client has spelled it. */
const commandTypes = new Map<string, CommandType>();

function createCommandType(rawName: string): CommandType {
  const name = rawName.toLowerCase();
  const type = {
    name,
    isBlocking: KNOWN_BLOCKING_COMMANDS.has(name) && !blocksOnlyWithOption(name),
    layout: ARGUMENT_LAYOUTS.get(name) ?? 1,
  };
  if (commandTypes.size < MAX_COMMAND_TYPES) commandTypes.set(rawName, type);
  return type;
}

/** Collects what is kept of a command while its arguments pass by. */
export class CommandSummary implements ForwardedCommand {
  readonly name: string;
  key: string | undefined;
  isBlocking: boolean;
  blockMs: number | undefined;
  channels: string[] | undefined;
  database: number | undefined;
  requestedReplicaCount: number | undefined;
  clientName: string | undefined;
  library: string | undefined;
  libraryVersion: string | undefined;
  subcommand: string | undefined;
  setCondition: 'nx' | 'xx' | undefined;
  scriptHash: number | undefined;
  sentAt = 0;
  /** The argument of CLIENT REPLY. */
  replyMode: string | undefined;
  readonly #layout: ArgumentLayout;
  /** The position of the next argument that matters; 0 if none does. */
  #nextPosition: number;
  /** The keyword to which that argument belongs. */
  #keyword = '';

  constructor(
    rawName: string,
    readonly argumentCount: number,
  ) {
    const { name, isBlocking: blocks, layout } = commandTypes.get(rawName) ?? createCommandType(rawName);
    this.name = name;
    this.isBlocking = blocks;
    this.#layout = layout;
    if (typeof layout === 'number') this.#nextPosition = layout;
    else if (layout === 'none') this.#nextPosition = 0;
    else this.#nextPosition = layout === 'hello' || this.name === 'waitaof' ? 2 : 1;
  }

  /** Other arguments are not even decoded. */
  needsArgument(position: number): boolean {
    return position === this.#nextPosition;
  }

  /** Takes the argument for which {@link needsArgument} was true. */
  takeArgument(arg: string): void {
    const distance = this.#readArgument(arg);
    this.#nextPosition = distance === 0 ? 0 : this.#nextPosition + distance;
  }

  /** @returns how far away the next argument that matters is; 0 if none does */
  #readArgument(arg: string): number {
    const layout = this.#layout;
    if (typeof layout === 'number' || this.#keyword === 'key') {
      this.key = arg;
      return 0;
    }
    if (layout === 'set') return this.#readSetOption(arg);
    if (layout === 'script' && this.scriptHash === undefined) {
      this.scriptHash = hashOf(arg);
      return 1;
    }
    if (layout === 'subcommand') {
      this.subcommand = arg.toLowerCase();
      return 0;
    }
    if (layout === 'channels') {
      this.key ??= arg;
      this.channels ??= [];
      this.channels.push(arg);
      return 1;
    }
    if (layout === 'select' || layout === 'wait') {
      this[layout === 'select' ? 'database' : 'requestedReplicaCount'] = Number(arg) || 0;
      return 0;
    }
    if (layout === 'queues' || layout === 'move' || layout === 'timeoutFirst') return this.#readQueue(arg);
    if (layout === 'series') return this.#readSeriesOption(arg);
    if (layout === 'streams') return this.#readStreamOption(arg.toLowerCase());
    if (layout === 'client' || layout === 'hello') return this.#readClientOption(arg);
    this.#keyword = 'key';
    return Number(arg) > 0 ? 1 : 0;
  }

  #readSetOption(arg: string): number {
    if (this.key === undefined) {
      this.key = arg;
      // We take four arguments for `SET key value EX 60`, as caches send it, and do not look for NX or XX in them.
      return this.argumentCount === 4 ? 0 : 2;
    }
    const option = arg.toLowerCase();
    if (option === 'nx' || option === 'xx') this.setCondition = option;
    else if (option === 'get') {
      // The reply is then the old value, and no longer says yes or no.
      this.setCondition = undefined;
      return 0;
    } else if (option !== 'keepttl') return 2;
    return 1;
  }

  /** Workers change the order of their queues, so the first in the alphabet stands for all. */
  #readQueue(arg: string): number {
    const remainingCount = this.argumentCount - this.#nextPosition;
    if (this.#layout === 'timeoutFirst' || remainingCount === 0) {
      this.blockMs = Number(arg) * 1000 || 0;
      this.#keyword = 'key';
      return remainingCount === 0 ? 0 : 2;
    }
    if (this.key === undefined || arg < this.key) this.key = arg;
    return this.#layout === 'move' ? remainingCount : 1;
  }

  #readStreamOption(option: string): number {
    if (this.isBlocking) this.blockMs ??= Number(option) || 0;
    if (option === 'streams') this.#keyword = 'key';
    if (option === 'block') this.isBlocking = true;
    return option === 'group' ? 3 : 1;
  }

  /** The key is followed by a timestamp, and MAX_COUNT by a number. */
  #readSeriesOption(arg: string): number {
    if (this.key === undefined) this.key = arg;
    else this.isBlocking = arg.toLowerCase() === 'block';
    return this.isBlocking ? 0 : 2;
  }

  #readClientOption(arg: string): number {
    const lowerCaseArg = arg.toLowerCase();
    if (this.#keyword === 'setname') this.clientName = arg;
    else if (this.#keyword === 'lib-name') this.library = arg;
    else if (this.#keyword === 'lib-ver') this.libraryVersion = arg;
    else if (this.#keyword === 'reply') this.replyMode = this.argumentCount === 2 ? lowerCaseArg : undefined;
    else if (lowerCaseArg === 'auth') return 3;
    else if (['setname', 'setinfo', 'lib-name', 'lib-ver', 'reply'].includes(lowerCaseArg)) {
      this.#keyword = lowerCaseArg;
      return 1;
    }
    return 0;
  }
}
