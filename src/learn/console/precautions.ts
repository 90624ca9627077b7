import { selfPeer } from '../../core/model/cluster-facts';
import { type Text, text } from '../../core/model/text';
import { findNodeAt, keyCountOf, observedRole, replicationOf } from '../../core/model/topology';
import { whyFollowingLosesData } from '../../diagnosis/repair-plans/discarded-data';
import { subcommandNames, type TypedCommand } from './command-line';
import { findCommand, type ListedCommand } from './command-list';
import { hasOption, isCommand } from './typed-command';

/** Why a command belongs in a terminal; undefined if the console can run it. */
export function whyNeedsTerminal(args: readonly string[]): Text | undefined {
  if (isCommand(args, 'SYNC', 'PSYNC'))
    return text('This command keeps sending replies, so it needs a terminal.');
  if (isCommand(args, 'HELLO 3', 'CLIENT REPLY', 'SCRIPT DEBUG', 'REPLCONF'))
    return text('This command changes how the server replies, so it needs a terminal.');
  return isCommand(args, 'ACL GENPASS')
    ? text('The console shows no passwords, so this command needs a terminal.')
    : undefined;
}

/** Servers flag only commands that read keys as read-only. These change nothing either, beyond their own connection. */
const HARMLESS_COMMANDS = [
  ...'PING ECHO INFO ROLE TIME LASTSAVE COMMAND PUBSUB WAIT WAITAOF AUTH HELLO SELECT RESET QUIT'.split(' '),
  ...'READONLY READWRITE ASKING MULTI EXEC DISCARD WATCH UNWATCH HELP'.split(' '),
  ...'SUBSCRIBE PSUBSCRIBE SSUBSCRIBE MONITOR'.split(' '),
  ...subcommandNames('CLUSTER', 'INFO NODES SLOTS SHARDS MYID MYSHARDID KEYSLOT LINKS REPLICAS SLAVES HELP'),
  ...subcommandNames('CLUSTER', 'COUNTKEYSINSLOT GETKEYSINSLOT COUNT-FAILURE-REPORTS SLOT-STATS'),
  ...subcommandNames(
    'SENTINEL',
    'MASTER MASTERS PRIMARY PRIMARIES REPLICAS SLAVES SENTINELS CKQUORUM MYID HELP',
  ),
  ...subcommandNames('SENTINEL', 'GET-MASTER-ADDR-BY-NAME GET-PRIMARY-ADDR-BY-NAME'),
  ...subcommandNames('CLIENT', 'LIST INFO ID GETNAME'),
  ...subcommandNames('ACL', 'WHOAMI LIST USERS GETUSER CAT'),
  ...subcommandNames('SLOWLOG', 'GET LEN'),
  ...subcommandNames('LATENCY', 'LATEST HISTORY DOCTOR'),
  ...subcommandNames('MEMORY', 'STATS DOCTOR'),
  'CONFIG GET',
  'MODULE LIST',
  'FUNCTION LIST',
];

/** An unlisted command may write too: it could be one that was renamed. */
export const commandMayWrite = (args: readonly string[], commandList: readonly ListedCommand[]): boolean =>
  !isCommand(args, ...HARMLESS_COMMANDS) && !findCommand(commandList, args)?.isReadOnly;

/** Whether a command could undermine an operation that is running, such as a failover or a restore. */
export const needsTopologyLock = (args: readonly string[]): boolean =>
  (isCommand(args, ...ROLE_CHANGING_COMMANDS, ...DATA_REPLACING_COMMANDS) &&
    !isCommand(args, ...HARMLESS_COMMANDS)) ||
  deletesFunctions(args) ||
  deletesUnnamedKeys(args);

const ROLE_CHANGING_COMMANDS = ['REPLICAOF', 'SLAVEOF', 'FAILOVER', 'CLUSTER', 'SENTINEL', 'CLIENT UNPAUSE'];

const DATA_REPLACING_COMMANDS = ['FLUSHALL', 'FLUSHDB', 'SWAPDB', 'DEBUG RELOAD', 'DEBUG LOADAOF'];

const deletesFunctions = (args: readonly string[]): boolean =>
  isCommand(args, 'FUNCTION FLUSH') || (isCommand(args, 'FUNCTION RESTORE') && hasOption(args, 'FLUSH'));

/** The name of a flushing command as a Lua string, in quotes or in long brackets. */
const FLUSH_IN_SCRIPT = /['"[](?:flushall|flushdb|sflush)['"\]]/i;

const deletesUnnamedKeys = (args: readonly string[]): boolean =>
  isCommand(args, 'SFLUSH', 'TRIMSLOTS', 'CLUSTER FLUSHSLOT', 'FT.DROP') ||
  (isCommand(args, 'FT.DROPINDEX') && hasOption(args, 'DD')) ||
  (isCommand(args, 'CLUSTER SETSLOT') && hasOption(args, 'NODE')) ||
  (isCommand(args, 'EVAL') && FLUSH_IN_SCRIPT.test(args[1] ?? ''));

const CRASHING_COMMANDS = subcommandNames(
  'DEBUG',
  'SEGFAULT PANIC OOM ASSERT RESTART CRASH-AND-RECOVER RELOAD LOADAOF',
);

/** Describes what a command may destroy beyond the keys that it names; undefined if nothing. */
export function describeCommandDataLoss(typed: TypedCommand): Text | undefined {
  const { args, node } = typed;
  const isOneOf = (...names: string[]): boolean => isCommand(args, ...names);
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
  if (deletesUnnamedKeys(args))
    return text('This command can delete keys that are not listed in its arguments.');
  if (isOneOf('CLUSTER FAILOVER', 'FAILOVER') && hasOption(args, 'FORCE', 'TAKEOVER'))
    return text('Writes that have not reached the new master are lost.');
  if (node.intended === 'sentinel' || (node.answer.kind === 'data' && keyCountOf(node) === 0))
    return undefined;
  if (isOneOf('CONFIG SET') && hasOption(args, 'MAXMEMORY', 'MAXMEMORY-POLICY'))
    return text('{0} may evict keys to stay within its memory limit.', node.name);
  if (isOneOf(...CRASHING_COMMANDS) || (isOneOf('SHUTDOWN') && hasOption(args, 'NOSAVE', 'FORCE')))
    return text('{0} may lose what it has not saved.', node.name);
  return discardsKeys(typed)
    ? text('{0} discards its own keys and copies those of its new master.', node.name)
    : undefined;
}

function discardsKeys({ args, node, topology }: TypedCommand): boolean {
  const [, host = '', portOrId = ''] = args;
  // A cluster refuses to turn a master with keys into a replica.
  if (isCommand(args, 'CLUSTER REPLICATE'))
    return observedRole(node) !== 'master' && selfPeer(node)?.masterId !== portOrId;
  if (!isCommand(args, 'REPLICAOF', 'SLAVEOF') || !/^\d+$/.test(portOrId) || topology.shape === 'cluster')
    return false;
  const master = findNodeAt(topology, host, Number(portOrId));
  return (
    !master ||
    keyCountOf(node) > keyCountOf(master) ||
    whyFollowingLosesData(node.id, master.id, topology) !== undefined
  );
}
