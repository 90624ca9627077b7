import { clusterOf, knows, ownSlots } from '../../core/model/cluster-facts';
import { currentStep, hidesFindings, MASTER_NAME } from '../../core/model/exercise-steps';
import { isCommand } from '../../core/model/parse/typed-command';
import { SLOT_COUNT } from '../../core/model/slot-ranges';
import { keySlot } from '../../core/model/slots/key-slot';
import { slotOwners } from '../../core/model/slots/slot-owners';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import {
  dataNodes,
  masterOf,
  nodeAt,
  observedRole,
  rightfulMaster,
  rootMaster,
  sentinelNodes,
  viewsOf,
} from '../../core/model/topology';
import { userAction } from '../../core/model/user-actions';
import { closestWord } from '../../core/model/util/closest-word';
import { monitorsRightly } from '../exercises/goals/sentinel-goals';
import { addressAt, addressWords, clusterIdOf, meantNode, nodeWithId, redirectionIn } from './addresses';
import { joinWords, type Typed, toAscii } from './command-line';
import { findCommand, type ListedCommand } from './command-list';
import { type Note, warning } from './entry';
import { asSentinelSet, slotRangesIn } from './rewrite';
import { isMistake, withSoundAdvice } from './suggestions';

/** A command that a server has rejected, without its passwords. */
export interface Rejected extends Typed {
  readonly line: string;
  readonly error: string;
  readonly keys: readonly string[];
  readonly list: readonly ListedCommand[];
  /** If a sentinel has rejected it: the commands of a data node. */
  readonly dataCommands?: readonly ListedCommand[] | undefined;
}

type Explanation = (rejected: Rejected) => Note | undefined;

/** Why a command was rejected, and what to type instead; undefined if we know no more than the server says. */
export function explainError(rejected: Rejected): Note | undefined {
  // The others read the state of the servers, in which a learner is meant to find the fault.
  const aboutTheLine = [migrateLogin, debug, punctuation, notACommand, wrongKindOfNode, spelling];
  const all = [
    byCode,
    migrateLogin,
    debug,
    punctuation,
    notACommand,
    slots,
    replicate,
    address,
    wrongKindOfNode,
    sentinel,
    spelling,
  ];
  for (const explain of hidesFindings(rejected.topology) ? aboutTheLine : all) {
    const note = explain(rejected);
    if (note) return withSoundAdvice(note, rejected.topology, rejected.list);
  }
  return undefined;
}

const debug: Explanation = ({ words, error }) =>
  isCommand(words, 'DEBUG SLEEP', 'DEBUG SEGFAULT') && error.includes('not allowed')
    ? warning(
        text(
          'This server does not allow DEBUG. To freeze or crash it, right-click the node, and choose Pause Node or Kill Node.',
        ),
      )
    : undefined;

const byCode: Explanation = (rejected) => {
  const { error, node, topology, line } = rejected;
  const moved = redirectionIn(error, node, topology);
  if (moved) {
    const { kind, slot, to } = moved;
    const there = to?.name ?? moved.address;
    const what =
      kind === 'ASK'
        ? text('Slot {0} is moving to {1}: send ASKING there, and then this command.', slot, there)
        : text('The key is in slot {0}, which belongs to {1}. Send the command to that node.', slot, there);
    return warning(what, to, kind === 'ASK' ? 'ASKING' : line);
  }
  const [code = ''] = error.split(' ', 1);
  if (code === 'CROSSSLOT') return crossSlot(rejected);
  if (code === 'CLUSTERDOWN') return clusterDown(rejected);
  if (code === 'READONLY') return readOnly(rejected);
  const [what, instead] = new Map(Object.entries(plainAdvice(rejected))).get(code) ?? [];
  return what && warning(what, node, instead);
};

/** For the codes that have a single cause: what it is, and what to type on the same node. */
const plainAdvice = ({ node, line, keys }: Rejected): Record<string, [what: Text, instead?: string]> => ({
  NOAUTH: [text('{0} requires a password: type AUTH and the password.', node.name), 'AUTH '],
  WRONGPASS: [
    text(
      'The password is wrong, or it belongs to a named user. In that case, type the user name before the password.',
    ),
  ],
  NOPERM: [text('The user of this connection lacks a permission.'), 'ACL WHOAMI'],
  WRONGTYPE: [
    text('This command does not work on the type of value that the key holds.'),
    keys[0] && joinWords(['TYPE', keys[0]]),
  ],
  OOM: [text('{0} has reached its memory limit: delete keys, or raise maxmemory.', node.name), 'INFO memory'],
  NOREPLICAS: [text('Fewer replicas are in sync than min-replicas-to-write demands.'), 'INFO replication'],
  MASTERDOWN: [
    text('{0} has lost the connection to its master, and is configured not to serve stale data.', node.name),
    'INFO replication',
  ],
  TRYAGAIN: [
    text(
      'The slot is being migrated, and only some of these keys have been moved so far. Try again shortly.',
    ),
    line,
  ],
  EXECABORT: [
    text(
      'A command after MULTI was rejected, so no command of the transaction was executed. Begin again with MULTI.',
    ),
    'MULTI',
  ],
});

function readOnly({ node, topology, line }: Rejected): Note {
  const own = masterOf(node, topology);
  if (own && !observedRole(own))
    return warning(
      text(
        '{0} is a replica, and its master {1} is not responding. Start the master, or wait for a failover.',
        node.name,
        own.name,
      ),
    );
  const master = rootMaster(node, topology);
  const what = text('{0} is a replica, and only its master accepts writes.', node.name);
  return warning(what, master === node ? undefined : master, line);
}

function crossSlot({ keys, words, node }: Rejected): Note {
  const found = [...new Set(keys.map(keySlot))];
  if (found.length < 2)
    return warning(
      text('All keys of a command or transaction must be in one slot: give their names the same {tag}.'),
    );
  const tagged = words.map((word, i) => (i > 0 && keys.includes(word) ? `{tag}${word}` : word));
  // If a value equals a key, we cannot tell which of the two to change.
  const isCertain = tagged.filter((word, i) => word !== words[i]).length === keys.length;
  return warning(
    text(
      'These keys are in different slots ({0}). Use one command for each key, or put the same {tag} in all key names, so that only the tag determines the slot.',
      [...found.slice(0, 4), ...(found.length > 4 ? ['…'] : [])].join(', '),
    ),
    node,
    isCertain ? joinWords(tagged) : undefined,
  );
}

function clusterDown({ node, topology }: Rejected): Note {
  const assigned = clusterOf(node)?.slotsAssigned;
  if (assigned !== undefined && assigned < SLOT_COUNT)
    return warning(
      topology.nodes.every((other) => other.id === node.id || knows(node, other))
        ? text(
            '{0} sees only {1} of 16384 slots assigned. Assign the rest with CLUSTER ADDSLOTSRANGE.',
            node.name,
            assigned,
          )
        : text(
            '{0} sees only {1} of 16384 slots assigned: join all nodes with CLUSTER MEET, and assign the rest with CLUSTER ADDSLOTSRANGE.',
            node.name,
            assigned,
          ),
    );
  const { unservedCount } = slotOwners(topology);
  return warning(
    unservedCount > 0
      ? text(
          'No master is responding for {0} of the slots. Start the master of those slots, or wait for a failover to a replica.',
          unservedCount,
        )
      : text(
          '{0} cannot reach all masters, or the cluster has only just started. Check the cluster’s state, and try again.',
          node.name,
        ),
    node,
    'CLUSTER INFO',
  );
}

const migrateLogin: Explanation = ({ error }) => {
  if (/Target instance replied with error: .*without any password configured/.test(error))
    return warning(text('The target node has no password. Repeat MIGRATE without AUTH.'));
  return /Target instance replied with error: (?:WRONGPASS|NOAUTH)/.test(error)
    ? warning(
        text(
          'The target node needs its own password. Get it with {0}, and repeat MIGRATE with AUTH and that password.',
          userAction('getPassword'),
        ),
      )
    : undefined;
};

/** Habits from other languages, and a Chinese input method. */
const punctuation: Explanation = ({ words, line, error, node }) => {
  if (line.endsWith(';') && /unknown|invalid|not an integer|syntax/i.test(error))
    return warning(text('Commands end without a semicolon.'), node, line.replace(/[; ]+$/, ''));
  const plain = toAscii(line);
  if (plain !== line && /unknown (sub)?command|invalid|not an integer|syntax|wrong number/i.test(error))
    return warning(
      text(
        'The line has full-width characters or curly quotes, which the server does not treat as their ASCII equivalents.',
      ),
      node,
      plain,
    );
  const comment = words.findIndex((word) => /^(#|\/\/)/.test(word));
  if (comment <= 0 || !/wrong number|syntax|unknown subcommand/i.test(error)) return undefined;
  const what = text('The server does not recognize comments, and reads them as extra arguments.');
  return warning(what, node, joinWords(words.slice(0, comment)));
};

const notACommand: Explanation = ({ words, line, error, node, list }) => {
  if (!/unknown command/i.test(error)) return undefined;
  if (isCommand(words, 'HELP')) {
    const found = findCommand(list, words.slice(1));
    return warning(
      found?.syntax
        ? text('Usage: {0}', `${found.name} ${found.syntax}`)
        : text('Begin to type a command: its subcommands and arguments appear below the input.'),
    );
  }
  const isSetting = /^(requirepass|masterauth|maxmemory|appendonly|appendfsync|[a-z]+(-[a-z]+)+)$/i.test(
    words[0] ?? '',
  );
  if (!isSetting || words.length !== 2 || node.intended === 'sentinel') return undefined;
  const what = text('That looks like a line for redis.conf. On a running server, use CONFIG SET.');
  return warning(what, node, `CONFIG SET ${line}`);
};

const slots: Explanation = ({ words, error, node, topology, list }) => {
  if (!/^(?:cluster )?(add|del)slots/i.test(words.join(' ')) || topology.shape !== 'cluster')
    return undefined;
  const ranges = slotRangesIn(words);
  if (ranges) {
    const { name, pairs } = ranges;
    const given = words.filter((word) => word.includes('{')).join(' ');
    if (list.length > 0 && !list.some((command) => command.name === name))
      return warning(
        text(
          'This server version does not accept slot ranges. Run redis-cli in Bash with the ADDSLOTS command as its arguments, so that Bash expands the braces into slot numbers.',
        ),
      );
    return warning(
      given
        ? text(
            'Only a shell such as Bash expands {0} into numbers. Here, use {1} with the first and the last slot.',
            given,
            name,
          )
        : text('Usage: {0}', `${name} start end`),
      node,
      [name, ...pairs.flat()].join(' '),
    );
  }
  if (/out of range slot/.test(error)) return warning(text('Slots are whole numbers from 0 to 16383.'));
  const busy = /Slot (\d+) is already busy/.exec(error)?.[1];
  if (busy === undefined) return undefined;
  const what = text(
    'Slot {0} already has an owner, so none of these slots was assigned. Note that a range includes both its first and its last slot.',
    busy,
  );
  return warning(what, node, 'CLUSTER NODES');
};

/** Undefined unless the node is known, and has told its id. */
function replicateLine(master: NodeSnapshot | undefined): string | undefined {
  const id = master && clusterIdOf(master);
  return id ? `CLUSTER REPLICATE ${id}` : undefined;
}

const replicate: Explanation = ({ words, error, node, topology }) => {
  if (/not allowed in cluster mode/.test(error) && isCommand(words, 'REPLICAOF', 'SLAVEOF')) {
    const what = text(
      'In a cluster, use CLUSTER REPLICATE with the master’s node id to make a node a replica.',
    );
    return warning(what, node, replicateLine(meantNode(topology, words[1] ?? '', Number(words[2]))));
  }
  const [, , given, port] = words;
  if (!isCommand(words, 'CLUSTER REPLICATE') || !given || topology.shape !== 'cluster') return undefined;
  const master = nodeWithId(topology, given);
  if (!master)
    return warning(
      text('No responding node has that id. Run CLUSTER MYID on the master to see its 40-character id.'),
      node,
      replicateLine(meantNode(topology, given, port ? Number(port) : undefined)) ?? 'CLUSTER NODES',
    );
  if (/Unknown node/.test(error))
    return warning(
      text(
        '{0} does not know {1} yet. Connect them with CLUSTER MEET, then try again.',
        node.name,
        master.name,
      ),
      node,
      `CLUSTER MEET ${addressWords(master)}`,
    );
  if (/myself/.test(error))
    return warning(text('That is the id of {0} itself: type this on the future replica.', node.name));
  if (/only replicate a/.test(error) && observedRole(master) === 'replica')
    return warning(
      text('{0} is itself a replica, and a cluster does not allow replicas of replicas.', master.name),
      node,
      replicateLine(masterOf(master, topology)),
    );
  if (!/must be empty/.test(error) || ownSlots(node).length === 0) return undefined;
  return warning(
    text('{0} has slots, so it must stay a master. Choose a node without slots as the replica.', node.name),
  );
};

const address: Explanation = ({ words, error, node, topology }) => {
  const at = addressAt(words) ?? -1;
  const host = words[at];
  if (!host || !/wrong number|invalid.*(address|port)|resolve/i.test(error)) return undefined;
  const meant = meantNode(topology, host, Number(words[at + 1]));
  if (!meant || words.slice(at, at + 2).join(' ') === addressWords(meant)) return undefined;
  const rest = words.slice(at + (host.includes(':') ? 1 : 2));
  return warning(
    text('Give the IP address and the port of {0} as two arguments, separated by a space.', meant.name),
    node,
    joinWords([...words.slice(0, at), ...addressWords(meant).split(' '), ...rest]),
  );
};

/** The data node for a command that was typed on a sentinel. */
function dataNodeFor({ words, topology, dataCommands = [] }: Rejected): NodeSnapshot | undefined {
  if (dataCommands.length > 0 && !findCommand(dataCommands, words)) return undefined;
  const master = rightfulMaster(topology);
  if (!isCommand(words, 'REPLICAOF', 'SLAVEOF'))
    return master ?? dataNodes(topology).find((node) => observedRole(node) === 'master');
  const source = nodeAt(topology, words[1] ?? '', Number(words[2]));
  return dataNodes(topology).find(
    (node) =>
      observedRole(node) &&
      node !== master &&
      masterOf(node, topology) !== source &&
      !isMistake({ words, node, topology }),
  );
}

/** What SENTINEL CONFIG takes. */
const OF_SENTINELS = /^((resolve|announce)-|sentinel-(user|pass)$|loglevel$|\*$)/i;

const wrongKindOfNode: Explanation = (rejected) => {
  const { words, line, error, node, topology, list } = rejected;
  if (/cluster support disabled/.test(error))
    return warning(text('{0} is not a cluster node, so it has no CLUSTER commands.', node.name));
  if (/SELECT is not allowed/.test(error)) return warning(text('This cluster has only database 0.'));
  if (!/unknown command/i.test(error)) return undefined;
  if (isCommand(words, 'SENTINEL'))
    return warning(
      text('Only sentinels have SENTINEL commands.'),
      sentinelNodes(topology).find((one) => observedRole(one) && !isMistake({ words, node: one, topology })),
      line,
    );
  if (node.intended !== 'sentinel' || closestWord(words[0] ?? '', ['SENTINEL'])) return undefined;
  // These exist with and without SENTINEL, but only data nodes have keys, and settings such as maxmemory.
  const isForData =
    isCommand(words, 'SET') || (isCommand(words, 'CONFIG') && !OF_SENTINELS.test(words[2] ?? ''));
  if (!isForData && findCommand(list, ['SENTINEL', ...words])?.name.includes(' ')) return undefined;
  return warning(
    text('{0} is a sentinel, which stores no keys and supports only a few commands.', node.name),
    dataNodeFor(rejected),
    line,
  );
};

const sentinel: Explanation = ({ words, error, node, topology }) => {
  const isDuplicate = /Duplicate.* name/.test(error);
  if (isDuplicate && words[2] === MASTER_NAME && currentStep(topology) && monitorsRightly(node, topology))
    return warning(
      text('{0} already monitors the master as this exercise asks. Leave it as it is.', node.name),
    );
  if (isDuplicate)
    return warning(
      text(
        '{0} already monitors a master under this name. Remove that entry first with SENTINEL REMOVE.',
        node.name,
      ),
      node,
      joinWords(['SENTINEL', 'REMOVE', ...words.slice(2, 3)]),
    );
  const asCommand = /unknown.*subcommand/i.test(error) && asSentinelSet(words);
  if (asCommand)
    return warning(
      text('That is a line for sentinel.conf. On a running sentinel, use SENTINEL SET.'),
      node,
      joinWords(asCommand),
    );
  return /No such (master|primary)/.test(error) ? unknownMasterName({ words, node }) : undefined;
};

/** For a SENTINEL command with a name that the sentinel does not monitor. */
export function unknownMasterName({ words, node }: Omit<Typed, 'topology'>): Note {
  const name = viewsOf(node)[0]?.masterName;
  return name === undefined
    ? warning(text('{0} monitors nothing yet: begin with SENTINEL MONITOR.', node.name))
    : warning(
        text('{0} monitors its master under the name “{1}”.', node.name, name),
        node,
        joinWords(words.map((word, i) => (i === 2 ? name : word))),
      );
}

const spelling: Explanation = ({ words, error, node, list }) => {
  const found = findCommand(list, words);
  if (/wrong number of arguments|syntax error/.test(error) && found?.syntax)
    return warning(text('Usage: {0}', `${found.name} ${found.syntax}`));
  if (!/unknown (sub)?command/i.test(error)) return undefined;
  const names = list.map(({ name }) => name);
  const count = found ? 2 : 1;
  const typed = words.slice(0, count).join(' ').toUpperCase();
  const joined = names.find((name) => name === typed + words[count]?.toUpperCase());
  if (joined)
    return warning(
      text('Write {0} as one word, without a space.', joined.split(' ').at(-1) ?? ''),
      node,
      joinWords([...joined.split(' '), ...words.slice(count + 1)]),
    );
  const meant =
    names.find((name) => [`CLUSTER ${typed}`, `SENTINEL ${typed}`].includes(name)) ??
    closestWord(
      typed,
      names.filter((name) => name.split(' ').length === count),
    );
  if (!meant) return undefined;
  const what = text('{0} has no such command. The most similar command is {1}.', node.name, meant);
  return warning(what, node, joinWords([...meant.split(' '), ...words.slice(count)]));
};
