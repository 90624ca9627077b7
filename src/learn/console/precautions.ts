import { selfPeer } from '../../core/model/cluster-facts';
import { hasOption, isCommand } from '../../core/model/parse/typed-command';
import { type Text, text } from '../../core/model/text';
import { keysOf, nodeAt, observedRole, replicationOf } from '../../core/model/topology';
import { lossByFollowing } from '../../diagnosis/repair/plans/discarded-data';
import { subcommands, type Typed } from './command-line';
import { findCommand, type ListedCommand } from './command-list';

/** Why a command belongs in a terminal; undefined if the console can run it. */
export function whyTerminal(words: readonly string[]): Text | undefined {
  if (isCommand(words, 'SYNC', 'PSYNC'))
    return text('This command keeps sending replies, so it needs a terminal.');
  if (isCommand(words, 'HELLO 3', 'CLIENT REPLY', 'SCRIPT DEBUG', 'REPLCONF'))
    return text('This command changes how the server replies, so it needs a terminal.');
  return isCommand(words, 'ACL GENPASS')
    ? text('The console shows no passwords, so this command needs a terminal.')
    : undefined;
}

/** Servers flag only commands that read keys as read-only. These change nothing either, beyond their own connection. */
const HARMLESS = [
  ...'PING ECHO INFO ROLE TIME LASTSAVE COMMAND PUBSUB WAIT WAITAOF AUTH HELLO SELECT RESET QUIT'.split(' '),
  ...'READONLY READWRITE ASKING MULTI EXEC DISCARD WATCH UNWATCH HELP'.split(' '),
  ...'SUBSCRIBE PSUBSCRIBE SSUBSCRIBE MONITOR'.split(' '),
  ...subcommands('CLUSTER', 'INFO NODES SLOTS SHARDS MYID MYSHARDID KEYSLOT LINKS REPLICAS SLAVES HELP'),
  ...subcommands('CLUSTER', 'COUNTKEYSINSLOT GETKEYSINSLOT COUNT-FAILURE-REPORTS SLOT-STATS'),
  ...subcommands('SENTINEL', 'MASTER MASTERS PRIMARY PRIMARIES REPLICAS SLAVES SENTINELS CKQUORUM MYID HELP'),
  ...subcommands('SENTINEL', 'GET-MASTER-ADDR-BY-NAME GET-PRIMARY-ADDR-BY-NAME'),
  ...subcommands('CLIENT', 'LIST INFO ID GETNAME'),
  ...subcommands('ACL', 'WHOAMI LIST USERS GETUSER CAT'),
  ...subcommands('SLOWLOG', 'GET LEN'),
  ...subcommands('LATENCY', 'LATEST HISTORY DOCTOR'),
  ...subcommands('MEMORY', 'STATS DOCTOR'),
  'CONFIG GET',
  'MODULE LIST',
  'FUNCTION LIST',
];

/** An unlisted command may write too: it could be one that was renamed. */
export const mayWrite = (words: readonly string[], list: readonly ListedCommand[]): boolean =>
  !isCommand(words, ...HARMLESS) && !findCommand(list, words)?.isReadOnly;

/** Whether a command could undermine an operation that is running, such as a failover or a restore. */
export const needsLock = (words: readonly string[]): boolean =>
  (isCommand(words, ...CHANGES_ROLES, ...REPLACES_DATA) && !isCommand(words, ...HARMLESS)) ||
  deletesFunctions(words) ||
  deletesUnnamedKeys(words);

const CHANGES_ROLES = ['REPLICAOF', 'SLAVEOF', 'FAILOVER', 'CLUSTER', 'SENTINEL', 'CLIENT UNPAUSE'];

const REPLACES_DATA = ['FLUSHALL', 'FLUSHDB', 'SWAPDB', 'DEBUG RELOAD', 'DEBUG LOADAOF'];

const deletesFunctions = (words: readonly string[]): boolean =>
  isCommand(words, 'FUNCTION FLUSH') || (isCommand(words, 'FUNCTION RESTORE') && hasOption(words, 'FLUSH'));

/** The name of a flushing command as a Lua string, in quotes or in long brackets. */
const FLUSH_IN_SCRIPT = /['"[](?:flushall|flushdb|sflush)['"\]]/i;

const deletesUnnamedKeys = (words: readonly string[]): boolean =>
  isCommand(words, 'SFLUSH', 'TRIMSLOTS', 'CLUSTER FLUSHSLOT', 'FT.DROP') ||
  (isCommand(words, 'FT.DROPINDEX') && hasOption(words, 'DD')) ||
  (isCommand(words, 'CLUSTER SETSLOT') && hasOption(words, 'NODE')) ||
  (isCommand(words, 'EVAL') && FLUSH_IN_SCRIPT.test(words[1] ?? ''));

const CRASHES = subcommands('DEBUG', 'SEGFAULT PANIC OOM ASSERT RESTART CRASH-AND-RECOVER RELOAD LOADAOF');

/** What a command may destroy beyond the keys that it names; undefined if nothing. */
export function lossBy(typed: Typed): Text | undefined {
  const { words, node } = typed;
  const is = (...names: string[]): boolean => isCommand(words, ...names);
  const facts = replicationOf(node);
  if (is('FLUSHALL', 'FLUSHDB') && facts?.role === 'replica' && facts.readOnly)
    return text(
      '{0} is a replica, so it refuses this command. But if it becomes master in the meantime, the command deletes its keys.',
      node.name,
    );
  if (is('FLUSHALL')) return text('It deletes all keys on {0} and its replicas.', node.name);
  if (is('FLUSHDB'))
    return text('It deletes all keys of the selected database on {0} and its replicas.', node.name);
  if (deletesFunctions(words)) return text('It deletes all functions on {0} and its replicas.', node.name);
  if (is('CLUSTER RESET'))
    return text('{0} forgets its cluster. If it is a replica, it also deletes its keys.', node.name);
  if (deletesUnnamedKeys(words))
    return text('This command can delete keys that are not listed in its arguments.');
  if (is('CLUSTER FAILOVER', 'FAILOVER') && hasOption(words, 'FORCE', 'TAKEOVER'))
    return text('Writes that have not reached the new master are lost.');
  if (node.intended === 'sentinel' || (node.answer.kind === 'data' && keysOf(node) === 0)) return undefined;
  if (is('CONFIG SET') && hasOption(words, 'MAXMEMORY', 'MAXMEMORY-POLICY'))
    return text('{0} may evict keys to stay within its memory limit.', node.name);
  if (is(...CRASHES) || (is('SHUTDOWN') && hasOption(words, 'NOSAVE', 'FORCE')))
    return text('{0} may lose what it has not saved.', node.name);
  return discardsKeys(typed)
    ? text('{0} discards its own keys and copies those of its new master.', node.name)
    : undefined;
}

function discardsKeys({ words, node, topology }: Typed): boolean {
  const [, host = '', last = ''] = words;
  // A cluster refuses to turn a master with keys into a replica.
  if (isCommand(words, 'CLUSTER REPLICATE'))
    return observedRole(node) !== 'master' && selfPeer(node)?.masterId !== last;
  if (!isCommand(words, 'REPLICAOF', 'SLAVEOF') || !/^\d+$/.test(last) || topology.shape === 'cluster')
    return false;
  const master = nodeAt(topology, host, Number(last));
  return (
    !master || keysOf(node) > keysOf(master) || lossByFollowing(node.id, master.id, topology) !== undefined
  );
}
