import { text } from '../../core/model/text';
import { keyCountOf, observedRole, rootMaster } from '../../core/model/topology';
import { readableText } from './annotate';
import type { TypedCommand } from './command-line';
import { type ConsoleNote, infoNote } from './entry';
import { explainUnknownMasterName } from './explain-error';
import { isCommand } from './typed-command';

/** Returns a note with what a successful reply leaves unsaid; undefined if nothing. */
export function noteOnReply(typed: TypedCommand, reply: readonly string[]): ConsoleNote | undefined {
  const { args } = typed;
  const asksForMaster = isCommand(
    args,
    'SENTINEL GET-MASTER-ADDR-BY-NAME',
    'SENTINEL GET-PRIMARY-ADDR-BY-NAME',
  );
  if (asksForMaster && reply[0] === '(nil)') return explainUnknownMasterName(typed);
  if (seemsClusterWide(typed)) return noteOnKeysElsewhere(typed);
  const readable = readableText(reply);
  return readable ? { ...infoNote(text('As text: {0}', readable)), isReading: true } : undefined;
}

/** Whether a command looks as if it were about all keys of a cluster. */
export const seemsClusterWide = ({ args, topology }: Omit<TypedCommand, 'node'>): boolean =>
  topology.shape === 'cluster' && isCommand(args, 'KEYS', 'SCAN', 'DBSIZE');

function noteOnKeysElsewhere({ node, topology }: TypedCommand): ConsoleNote {
  const shardMaster = rootMaster(node, topology) ?? node;
  const otherMasters = topology.nodes.filter(
    (one) => one.id !== shardMaster.id && observedRole(one) === 'master' && keyCountOf(one) > 0,
  );
  const keyCount = otherMasters.reduce((sum, one) => sum + keyCountOf(one), 0);
  const [firstOther] = otherMasters;
  if (!firstOther)
    return infoNote(text('This covers only {0}: in a cluster, each master has its own keys.', node.name));
  return infoNote(
    otherMasters.length === 1
      ? text('This covers only {0}; {1} has {2} more keys.', node.name, firstOther.name, keyCount)
      : text(
          'This covers only {0}; {1} other masters have {2} more keys.',
          node.name,
          otherMasters.length,
          keyCount,
        ),
  );
}
