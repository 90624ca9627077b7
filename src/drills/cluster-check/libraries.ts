import type { ClusterIncident, CommandSender, KeyNamingLibrary, OutcomeOnCluster } from './finding';

const BULL_STATE_KEY_PATTERN = /:(?:wait|stalled-check|marker|meta-paused|prioritized)$/;
const BULL_OTHER_KEY_PATTERN = /:(?:active|paused|delayed|meta|events|id|stalled)$/;

/** The library that these keys look like. Bull's are recognized under any prefix. */
export function detectKeyLibrary(keyNames: readonly string[]): KeyNamingLibrary | undefined {
  const hasKeyLike = (pattern: RegExp): boolean => keyNames.some((name) => pattern.test(name));
  if (hasKeyLike(/^\{?bq\}?:/)) return 'bee-queue';
  if (hasKeyLike(/^bull:/) || (hasKeyLike(BULL_STATE_KEY_PATTERN) && hasKeyLike(BULL_OTHER_KEY_PATTERN)))
    return 'bull';
  if (hasKeyLike(/^b_.*_settings$/)) return 'bottleneck';
  if (hasKeyLike(/^rq:/)) return 'rq';
  if (hasKeyLike(/^resque[\w-]*:/)) return 'resque';
  if (hasKeyLike(/^stat:processed$/) || (hasKeyLike(/^queues$/) && hasKeyLike(/^queue:/))) return 'sidekiq';
  return hasKeyLike(/\\x06\\x16\d$|^unacked_index$/) ? 'celery' : undefined;
}

/** Libraries that are known to fail unless all their keys share a slot. Their findings are grouped by prefix. */
export const libraryNeedsOneSlot = (keyLibrary: KeyNamingLibrary | undefined): boolean =>
  keyLibrary === 'bull' ||
  keyLibrary === 'bee-queue' ||
  keyLibrary === 'bottleneck' ||
  keyLibrary === 'celery';

/** The name of a client whose cluster client has no MULTI. */
export function nameOfClientWithoutMulti({ library }: CommandSender): string | undefined {
  if (/^jedis/i.test(library)) return 'Jedis';
  return /^lettuce/i.test(library) ? 'Lettuce' : undefined;
}

/** Commands that some cluster clients split by slot. */
export const isSplittableBySlot = (command: string): boolean =>
  /^(?:MGET|MSET|DEL|UNLINK|EXISTS|TOUCH)$/.test(command);

/** The commands that a client, or a common library on top of it, may send to every master. */
const FAN_OUT_COMMANDS: readonly (readonly [library: RegExp, commands: RegExp])[] = [
  // A client without a name may be an older redis-py.
  [/^ |^(?:redis|valkey)-py/i, /^(?:SCAN|FLUSH|DBSIZE|SCRIPT|FUNCTION)/],
  [/^node-redis/i, /^(?:SCAN|FLUSHDB)/],
  [/^node-redis\S* (?![0-5]\.)/i, /^(?:KEYS|FLUSH|DBSIZE|SCRIPT|FUNCTION)/],
  [/^go-redis/i, /^(?:DBSIZE|SCRIPT)/],
  [/^(?:lettuce|redisson|jedis|glide|SE\.Redis)/i, /^(?:KEYS|SCAN|FLUSH|DBSIZE|SCRIPT|FUNCTION)/],
];

/** The outcome of an incident once the program uses the cluster client of its library. */
export function clusterOutcomeOf(
  incident: ClusterIncident,
  keyLibrary: KeyNamingLibrary | undefined,
): OutcomeOnCluster {
  const { rule, command, sender } = incident;
  switch (rule) {
    case 'cross-slot':
      if (command === 'JSON.MGET') return 'different';
      return isSplittableBySlot(command) && !/^io(?:redis|valkey)/.test(sender.library)
        ? 'depends'
        : 'refused';
    case 'transaction':
      return !libraryNeedsOneSlot(keyLibrary) && mayBeNonAtomicOnCluster(incident) ? 'depends' : 'refused';
    case 'pipeline':
      return 'depends';
    case 'one-node':
    case 'loaded-code':
      return mayBeSentToAllMasters(incident) ? 'depends' : 'different';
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
function mayBeNonAtomicOnCluster({
  sender: { library },
  relatedCommands: context = [],
}: ClusterIncident): boolean {
  if (context.includes('WATCH')) return false;
  if (library.startsWith('node-redis')) return /^(?:SET|UNLINK|DEL|EXISTS)$/.test(context.join());
  return /^$|^(?:redis|valkey)-py|^go-redis|^redisson/i.test(library);
}

function mayBeSentToAllMasters({
  command,
  keys,
  sender,
  relatedCommands: context = [],
}: ClusterIncident): boolean {
  // The client loads a script when a call has failed, so it may do that on each node.
  if (command === 'SCRIPT' && context.includes('EVALSHA')) return true;
  if (command === 'PUBSUB') return keys.some((channel) => channel.startsWith('socket.io'));
  return FAN_OUT_COMMANDS.some(
    ([library, commands]) => library.test(`${sender.library} ${sender.version}`) && commands.test(command),
  );
}
