import type { Incident, KeyOwner, Outcome, Sender } from './finding';

const BULL_STATE = /:(?:wait|stalled-check|marker|meta-paused|prioritized)$/;
const BULL_OTHER = /:(?:active|paused|delayed|meta|events|id|stalled)$/;

/** The library that these keys look like. Bull's are recognized under any prefix. */
export function ownerOf(names: readonly string[]): KeyOwner | undefined {
  const has = (pattern: RegExp): boolean => names.some((name) => pattern.test(name));
  if (has(/^\{?bq\}?:/)) return 'bee-queue';
  if (has(/^bull:/) || (has(BULL_STATE) && has(BULL_OTHER))) return 'bull';
  if (has(/^b_.*_settings$/)) return 'bottleneck';
  if (has(/^rq:/)) return 'rq';
  if (has(/^resque[\w-]*:/)) return 'resque';
  if (has(/^stat:processed$/) || (has(/^queues$/) && has(/^queue:/))) return 'sidekiq';
  return has(/\\x06\\x16\d$|^unacked_index$/) ? 'celery' : undefined;
}

/** Libraries that are known to fail unless all their keys share a slot. Their findings are grouped by prefix. */
export const needsOneSlot = (owner: KeyOwner | undefined): boolean =>
  owner === 'bull' || owner === 'bee-queue' || owner === 'bottleneck' || owner === 'celery';

/** The name of a client whose cluster client has no MULTI. */
export function clientWithoutMulti({ library }: Sender): string | undefined {
  if (/^jedis/i.test(library)) return 'Jedis';
  return /^lettuce/i.test(library) ? 'Lettuce' : undefined;
}

/** Commands that some cluster clients split by slot. */
export const isSplittable = (command: string): boolean =>
  /^(?:MGET|MSET|DEL|UNLINK|EXISTS|TOUCH)$/.test(command);

/** The commands that a client, or a common library on top of it, may send to every master. */
const FANS_OUT: readonly (readonly [library: RegExp, commands: RegExp])[] = [
  // A client without a name may be an older redis-py.
  [/^ |^(?:redis|valkey)-py/i, /^(?:SCAN|FLUSH|DBSIZE|SCRIPT|FUNCTION)/],
  [/^node-redis/i, /^(?:SCAN|FLUSHDB)/],
  [/^node-redis\S* (?![0-5]\.)/i, /^(?:KEYS|FLUSH|DBSIZE|SCRIPT|FUNCTION)/],
  [/^go-redis/i, /^(?:DBSIZE|SCRIPT)/],
  [/^(?:lettuce|redisson|jedis|glide|SE\.Redis)/i, /^(?:KEYS|SCAN|FLUSH|DBSIZE|SCRIPT|FUNCTION)/],
];

/** What becomes of an incident once the program uses the cluster client of its library. */
export function outcomeOf(incident: Incident, owner: KeyOwner | undefined): Outcome {
  const { rule, command, sender } = incident;
  switch (rule) {
    case 'cross-slot':
      if (command === 'JSON.MGET') return 'different';
      return isSplittable(command) && !/^io(?:redis|valkey)/.test(sender.library) ? 'depends' : 'refused';
    case 'transaction':
      return !needsOneSlot(owner) && mayBeBatch(incident) ? 'depends' : 'refused';
    case 'pipeline':
      return 'depends';
    case 'one-node':
    case 'loaded-code':
      return mayFanOut(incident) ? 'depends' : 'different';
    case 'one-node-script':
    case 'watch':
    case 'notifications':
      return 'different';
    case 'unsupported-transaction':
    case 'no-cluster':
    case 'all-shards':
    case 'undeclared-key':
    case 'sort-pattern':
    case 'database':
      return 'refused';
  }
}

/** The pipelines of redis-py, and the bulk writes of Keyv, are transactions only on a single server. */
function mayBeBatch({ sender: { library }, context = [] }: Incident): boolean {
  if (context.includes('WATCH')) return false;
  if (library.startsWith('node-redis')) return /^(?:SET|UNLINK|DEL|EXISTS)$/.test(context.join());
  return /^$|^(?:redis|valkey)-py|^go-redis|^redisson/i.test(library);
}

function mayFanOut({ command, keys, sender, context = [] }: Incident): boolean {
  // It loads a script when a call has failed, so it may do that on each node.
  if (command === 'SCRIPT' && context.includes('EVALSHA')) return true;
  if (command === 'PUBSUB') return keys.some((channel) => channel.startsWith('socket.io'));
  return FANS_OUT.some(
    ([library, commands]) => library.test(`${sender.library} ${sender.version}`) && commands.test(command),
  );
}
