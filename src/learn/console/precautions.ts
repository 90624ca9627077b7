import { myselfEntryOf } from '../../core/model/cluster-facts';
import { type Text, text } from '../../core/model/text';
import { findNodeAt, keyCountOf, observedRole, replicationOf } from '../../core/model/topology';
import { whyFollowingLosesData } from '../../diagnosis/repair-plans/discarded-data';
import { type EnteredCommand, fullSubcommandNames } from './command-line';
import { findServerCommandInfo, type ServerCommandInfo } from './command-list';
import { hasCommandOption, matchesCommandName } from './typed-command';

/** Why a command belongs in a terminal; undefined if the console can run it. */
export function whyNeedsTerminal(args: readonly string[]): Text | undefined {
  if (matchesCommandName(args, 'SYNC', 'PSYNC'))
    return text('This command keeps sending replies, so it needs a terminal.');
  if (matchesCommandName(args, 'HELLO 3', 'CLIENT REPLY', 'SCRIPT DEBUG', 'REPLCONF'))
    return text('This command changes how the server replies, so it needs a terminal.');
  return matchesCommandName(args, 'ACL GENPASS')
    ? text('The console shows no passwords, so this command needs a terminal.')
    : undefined;
}

/** Servers flag only commands that read keys as read-only. These change nothing either, beyond their own connection. */
const NON_WRITING_COMMANDS = [
  ...'PING ECHO INFO ROLE TIME LASTSAVE COMMAND PUBSUB WAIT WAITAOF AUTH HELLO SELECT RESET QUIT'.split(' '),
  ...'READONLY READWRITE ASKING MULTI EXEC DISCARD WATCH UNWATCH HELP'.split(' '),
  ...'SUBSCRIBE PSUBSCRIBE SSUBSCRIBE MONITOR'.split(' '),
  ...fullSubcommandNames(
    'CLUSTER',
    'INFO NODES SLOTS SHARDS MYID MYSHARDID KEYSLOT LINKS REPLICAS SLAVES HELP',
  ),
  ...fullSubcommandNames('CLUSTER', 'COUNTKEYSINSLOT GETKEYSINSLOT COUNT-FAILURE-REPORTS SLOT-STATS'),
  ...fullSubcommandNames(
    'SENTINEL',
    'MASTER MASTERS PRIMARY PRIMARIES REPLICAS SLAVES SENTINELS CKQUORUM MYID HELP',
  ),
  ...fullSubcommandNames('SENTINEL', 'GET-MASTER-ADDR-BY-NAME GET-PRIMARY-ADDR-BY-NAME'),
  ...fullSubcommandNames('CLIENT', 'LIST INFO ID GETNAME'),
  ...fullSubcommandNames('ACL', 'WHOAMI LIST USERS GETUSER CAT'),
  ...fullSubcommandNames('SLOWLOG', 'GET LEN'),
  ...fullSubcommandNames('LATENCY', 'LATEST HISTORY DOCTOR'),
  ...fullSubcommandNames('MEMORY', 'STATS DOCTOR'),
  'CONFIG GET',
  'MODULE LIST',
  'FUNCTION LIST',
];

/** An unlisted command may write too: it could be one that was renamed. */
export const commandMayWrite = (
  args: readonly string[],
  commandList: readonly ServerCommandInfo[],
): boolean =>
  !matchesCommandName(args, ...NON_WRITING_COMMANDS) && !findServerCommandInfo(commandList, args)?.isReadOnly;

/** Whether a command could undermine an operation that is running, such as a failover or a restore. */
export const needsTopologyLock = (args: readonly string[]): boolean =>
  (matchesCommandName(args, ...ROLE_CHANGING_COMMANDS, ...DATA_REPLACING_COMMANDS) &&
    !matchesCommandName(args, ...NON_WRITING_COMMANDS)) ||
  deletesFunctions(args) ||
  deletesKeysNotInArgs(args);

const ROLE_CHANGING_COMMANDS = ['REPLICAOF', 'SLAVEOF', 'FAILOVER', 'CLUSTER', 'SENTINEL', 'CLIENT UNPAUSE'];

const DATA_REPLACING_COMMANDS = ['FLUSHALL', 'FLUSHDB', 'SWAPDB', 'DEBUG RELOAD', 'DEBUG LOADAOF'];

const deletesFunctions = (args: readonly string[]): boolean =>
  matchesCommandName(args, 'FUNCTION FLUSH') ||
  (matchesCommandName(args, 'FUNCTION RESTORE') && hasCommandOption(args, 'FLUSH'));

/** The name of a flushing command as a Lua string, in quotes or in long brackets. */
const FLUSH_IN_SCRIPT = /['"[](?:flushall|flushdb|sflush)['"\]]/i;

const deletesKeysNotInArgs = (args: readonly string[]): boolean =>
  matchesCommandName(args, 'SFLUSH', 'TRIMSLOTS', 'CLUSTER FLUSHSLOT', 'FT.DROP') ||
  (matchesCommandName(args, 'FT.DROPINDEX') && hasCommandOption(args, 'DD')) ||
  (matchesCommandName(args, 'CLUSTER SETSLOT') && hasCommandOption(args, 'NODE')) ||
  (matchesCommandName(args, 'EVAL') && FLUSH_IN_SCRIPT.test(args[1] ?? ''));

const CRASHING_COMMANDS = fullSubcommandNames(
  'DEBUG',
  'SEGFAULT PANIC OOM ASSERT RESTART CRASH-AND-RECOVER RELOAD LOADAOF',
);

/** Describes what a command may destroy beyond the keys that it names; undefined if nothing. */
export function describeCommandDataLoss(enteredCommand: EnteredCommand): Text | undefined {
  const { args, node } = enteredCommand;
  const isOneOf = (...names: string[]): boolean => matchesCommandName(args, ...names);
  const replication = replicationOf(node);
  if (isOneOf('FLUSHALL', 'FLUSHDB') && replication?.role === 'replica' && replication.readOnly)
    return text(
      '{0} is a replica, so it refuses this command. But if it becomes master in the meantime, the command deletes its keys.',
      node.name,
    );
  if (isOneOf('FLUSHALL')) return text('It deletes all keys on {0} and its replicas.', node.name);
  if (isOneOf('FLUSHDB'))
    return text('It deletes all keys of the selected database on {0} and its replicas.', node.name);
  if (deletesFunctions(args)) return text('It deletes all functions on {0} and its replicas.', node.name);
  if (isOneOf('CLUSTER RESET'))
    return text('{0} forgets its cluster. If it is a replica, it also deletes its keys.', node.name);
  if (deletesKeysNotInArgs(args))
    return text('This command can delete keys that are not listed in its arguments.');
  if (isOneOf('CLUSTER FAILOVER', 'FAILOVER') && hasCommandOption(args, 'FORCE', 'TAKEOVER'))
    return text('Writes that have not reached the new master are lost.');
  if (node.intendedRole === 'sentinel' || (node.pollResult.kind === 'data' && keyCountOf(node) === 0))
    return undefined;
  if (isOneOf('CONFIG SET') && hasCommandOption(args, 'MAXMEMORY', 'MAXMEMORY-POLICY'))
    return text('{0} may evict keys to stay within its memory limit.', node.name);
  if (isOneOf(...CRASHING_COMMANDS) || (isOneOf('SHUTDOWN') && hasCommandOption(args, 'NOSAVE', 'FORCE')))
    return text('{0} may lose what it has not saved.', node.name);
  return wouldResyncDiscardKeys(enteredCommand)
    ? text('{0} discards its own keys and copies those of its new master.', node.name)
    : undefined;
}

function wouldResyncDiscardKeys({ args, node, topology }: EnteredCommand): boolean {
  const [, host = '', portOrId = ''] = args;
  // A cluster refuses to turn a master with keys into a replica.
  if (matchesCommandName(args, 'CLUSTER REPLICATE'))
    return observedRole(node) !== 'master' && myselfEntryOf(node)?.masterId !== portOrId;
  if (
    !matchesCommandName(args, 'REPLICAOF', 'SLAVEOF') ||
    !/^\d+$/.test(portOrId) ||
    topology.shape === 'cluster'
  )
    return false;
  const master = findNodeAt(topology, host, Number(portOrId));
  return (
    !master ||
    keyCountOf(node) > keyCountOf(master) ||
    whyFollowingLosesData(node.id, master.id, topology) !== undefined
  );
}
