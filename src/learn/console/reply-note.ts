import { text } from '../../core/model/text';
import { keyCountOf, observedRole, rootMaster } from '../../core/model/topology';
import { decodedStringsInReply } from './annotate';
import type { EnteredCommand } from './command-line';
import { type ConsoleNote, infoNote } from './entry';
import { explainUnknownMasterName } from './explain-error';
import { matchesCommandName } from './typed-command';

/** Returns a note with what a successful reply leaves unsaid; undefined if nothing. */
export function explainSuccessfulReply(
  enteredCommand: EnteredCommand,
  reply: readonly string[],
): ConsoleNote | undefined {
  const { args } = enteredCommand;
  const asksForMaster = matchesCommandName(
    args,
    'SENTINEL GET-MASTER-ADDR-BY-NAME',
    'SENTINEL GET-PRIMARY-ADDR-BY-NAME',
  );
  if (asksForMaster && reply[0] === '(nil)') return explainUnknownMasterName(enteredCommand);
  if (isKeyListingInCluster(enteredCommand)) return explainKeysOnOtherMasters(enteredCommand);
  const decodedStrings = decodedStringsInReply(reply);
  return decodedStrings ? { ...infoNote(text('As text: {0}', decodedStrings)), isReading: true } : undefined;
}

/** Whether a command looks as if it were about all keys of a cluster. */
export const isKeyListingInCluster = ({ args, topology }: Omit<EnteredCommand, 'node'>): boolean =>
  topology.shape === 'cluster' && matchesCommandName(args, 'KEYS', 'SCAN', 'DBSIZE');

function explainKeysOnOtherMasters({ node, topology }: EnteredCommand): ConsoleNote {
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
