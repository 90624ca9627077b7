import { isCommand } from '../../core/model/parse/typed-command';
import { text } from '../../core/model/text';
import { keysOf, observedRole, rootMaster } from '../../core/model/topology';
import { readableText } from './annotate';
import type { Typed } from './command-line';
import { info, type Note } from './entry';
import { unknownMasterName } from './explain-error';

/** What a reply that is no error leaves unsaid; undefined if nothing. */
export function noteOnReply(typed: Typed, reply: readonly string[]): Note | undefined {
  const { words } = typed;
  const asksForMaster = isCommand(
    words,
    'SENTINEL GET-MASTER-ADDR-BY-NAME',
    'SENTINEL GET-PRIMARY-ADDR-BY-NAME',
  );
  if (asksForMaster && reply[0] === '(nil)') return unknownMasterName(typed);
  if (coversOneNode(typed)) return otherKeys(typed);
  const readable = readableText(reply);
  return readable ? { ...info(text('As text: {0}', readable)), isReading: true } : undefined;
}

/** Whether a command looks as if it were about all keys of a cluster. */
export const coversOneNode = ({ words, topology }: Omit<Typed, 'node'>): boolean =>
  topology.shape === 'cluster' && isCommand(words, 'KEYS', 'SCAN', 'DBSIZE');

function otherKeys({ node, topology }: Typed): Note {
  const own = rootMaster(node, topology) ?? node;
  const others = topology.nodes.filter(
    (one) => one.id !== own.id && observedRole(one) === 'master' && keysOf(one) > 0,
  );
  const count = others.reduce((sum, one) => sum + keysOf(one), 0);
  const [other] = others;
  if (!other)
    return info(text('This covers only {0}: in a cluster, each master has its own keys.', node.name));
  return info(
    others.length === 1
      ? text('This covers only {0}; {1} has {2} more keys.', node.name, other.name, count)
      : text('This covers only {0}; {1} other masters have {2} more keys.', node.name, others.length, count),
  );
}
