import { claimedSlotsOf, clusterViewOf, hasMetClusterPeer } from '../../core/model/cluster-facts';
import { hidesFindings } from '../../core/model/manual-mode';
import { SLOT_COUNT } from '../../core/model/slot-ranges';
import { keySlot } from '../../core/model/slots/key-slot';
import { slotOwners } from '../../core/model/slots/slot-owners';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import {
  authoritativeMaster,
  dataNodes,
  findNodeAt,
  masterOf,
  observedRole,
  rootMaster,
  sentinelNodes,
  sentinelViewsOf,
} from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import { closestWord } from '../../core/model/util/closest-word';
import { currentBuiltInStep, EXERCISE_MASTER_NAME } from '../goals/exercise-steps';
import { monitorsExerciseMasterCorrectly } from '../goals/sentinel-goals';
import {
  clusterNodeIdOf,
  findNodeByClusterId,
  formatHostPortArgs,
  guessNodeByNameOrAddress,
  hostArgIndex,
  parseConsoleRedirection,
} from './addresses';
import { type EnteredCommand, joinCommandLine } from './command-line';
import { findServerCommandInfo, type ServerCommandInfo } from './command-list';
import { type ConsoleNote, warningNote } from './entry';
import { fullWidthToAscii } from './full-width';
import { configLineToSentinelSet, parseSlotRangeCommand } from './rewrite';
import { withoutFailingSuggestion, wouldCommandFailOrWarn } from './suggestions';
import { matchesCommandName } from './typed-command';

/** A command that a server has rejected, without its passwords. */
export interface RejectedCommand extends EnteredCommand {
  readonly line: string;
  readonly error: string;
  readonly keys: readonly string[];
  readonly commandList: readonly ServerCommandInfo[];
  /** The commands of a data node, if a sentinel has rejected the command. */
  readonly dataNodeCommandList?: readonly ServerCommandInfo[] | undefined;
}

type ErrorExplainer = (rejected: RejectedCommand) => ConsoleNote | undefined;

/** Why a command was rejected, and what to type instead; undefined if we know no more than the server says. */
export function explainCommandError(rejected: RejectedCommand): ConsoleNote | undefined {
  // The other explainers read the state of the servers, in which a learner is meant to find the fault.
  const lineOnlyExplainers = [
    explainMigrateAuth,
    explainDebugDisabled,
    explainWrongPunctuation,
    explainHelpOrConfigLine,
    explainWrongKindOfNode,
    explainMisspelling,
  ];
  const allExplainers = [
    explainErrorCode,
    explainMigrateAuth,
    explainDebugDisabled,
    explainWrongPunctuation,
    explainHelpOrConfigLine,
    explainSlotError,
    explainReplicateError,
    explainAddressError,
    explainWrongKindOfNode,
    explainSentinelError,
    explainMisspelling,
  ];
  for (const explain of hidesFindings(rejected.topology) ? lineOnlyExplainers : allExplainers) {
    const note = explain(rejected);
    if (note) return withoutFailingSuggestion(note, rejected.topology, rejected.commandList);
  }
  return undefined;
}

const explainDebugDisabled: ErrorExplainer = ({ args, error }) =>
  matchesCommandName(args, 'DEBUG SLEEP', 'DEBUG SEGFAULT') && error.includes('not allowed')
    ? warningNote(
        text(
          'This server does not allow DEBUG. To freeze or crash it, right-click the node, and choose Pause Node or Kill Node.',
        ),
      )
    : undefined;

const explainErrorCode: ErrorExplainer = (rejected) => {
  const { error, node, topology, line } = rejected;
  const redirection = parseConsoleRedirection(error, node, topology);
  if (redirection) {
    const { kind, slot, to } = redirection;
    const targetName = to?.name ?? redirection.address;
    const message =
      kind === 'ASK'
        ? text('Slot {0} is moving to {1}: send ASKING there, and then this command.', slot, targetName)
        : text(
            'The key is in slot {0}, which belongs to {1}. Send the command to that node.',
            slot,
            targetName,
          );
    return warningNote(message, to, kind === 'ASK' ? 'ASKING' : line);
  }
  const [code = ''] = error.split(' ', 1);
  if (code === 'CROSSSLOT') return explainCrossSlot(rejected);
  if (code === 'CLUSTERDOWN') return explainClusterDown(rejected);
  if (code === 'READONLY') return explainReadOnly(rejected);
  const [explanationText, suggestedLine] =
    new Map(Object.entries(adviceByErrorCode(rejected))).get(code) ?? [];
  return explanationText && warningNote(explanationText, node, suggestedLine);
};

/** For each error code that has a single cause: the explanation, and the command to type on the same node. */
const adviceByErrorCode = ({
  node,
  line,
  keys,
}: RejectedCommand): Record<string, [what: Text, instead?: string]> => ({
  NOAUTH: [text('{0} requires a password: type AUTH and the password.', node.name), 'AUTH '],
  WRONGPASS: [
    text(
      'The password is wrong, or it belongs to a named user. In that case, type the user name before the password.',
    ),
  ],
  NOPERM: [text('The user of this connection lacks a permission.'), 'ACL WHOAMI'],
  WRONGTYPE: [
    text('This command does not work on the type of value that the key holds.'),
    keys[0] && joinCommandLine(['TYPE', keys[0]]),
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

function explainReadOnly({ node, topology, line }: RejectedCommand): ConsoleNote {
  const directMaster = masterOf(node, topology);
  if (directMaster && !observedRole(directMaster))
    return warningNote(
      text(
        '{0} is a replica, and its master {1} is not responding. Start the master, or wait for a failover.',
        node.name,
        directMaster.name,
      ),
    );
  const master = rootMaster(node, topology);
  const message = text('{0} is a replica, and only its master accepts writes.', node.name);
  return warningNote(message, master === node ? undefined : master, line);
}

function explainCrossSlot({ keys, args, node }: RejectedCommand): ConsoleNote {
  const keySlots = [...new Set(keys.map(keySlot))];
  if (keySlots.length < 2)
    return warningNote(
      text('All keys of a command or transaction must be in one slot: give their names the same {tag}.'),
    );
  const taggedArgs = args.map((word, i) => (i > 0 && keys.includes(word) ? `{tag}${word}` : word));
  // If a value equals a key, we cannot tell which of the two to change.
  const canTagUnambiguously = taggedArgs.filter((word, i) => word !== args[i]).length === keys.length;
  return warningNote(
    text(
      'These keys are in different slots ({0}). Use one command for each key, or put the same {tag} in all key names, so that only the tag determines the slot.',
      [...keySlots.slice(0, 4), ...(keySlots.length > 4 ? ['…'] : [])].join(', '),
    ),
    node,
    canTagUnambiguously ? joinCommandLine(taggedArgs) : undefined,
  );
}

function explainClusterDown({ node, topology }: RejectedCommand): ConsoleNote {
  const assignedCount = clusterViewOf(node)?.slotsAssigned;
  if (assignedCount !== undefined && assignedCount < SLOT_COUNT)
    return warningNote(
      topology.nodes.every((other) => other.id === node.id || hasMetClusterPeer(node, other))
        ? text(
            '{0} sees only {1} of 16384 slots assigned. Assign the rest with CLUSTER ADDSLOTSRANGE.',
            node.name,
            assignedCount,
          )
        : text(
            '{0} sees only {1} of 16384 slots assigned: join all nodes with CLUSTER MEET, and assign the rest with CLUSTER ADDSLOTSRANGE.',
            node.name,
            assignedCount,
          ),
    );
  const { unservedCount } = slotOwners(topology);
  return warningNote(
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

const explainMigrateAuth: ErrorExplainer = ({ error }) => {
  if (/Target instance replied with error: .*without any password configured/.test(error))
    return warningNote(text('The target node has no password. Repeat MIGRATE without AUTH.'));
  return /Target instance replied with error: (?:WRONGPASS|NOAUTH)/.test(error)
    ? warningNote(
        text(
          'The target node needs its own password. Get it with {0}, and repeat MIGRATE with AUTH and that password.',
          userActionTitle('getPassword'),
        ),
      )
    : undefined;
};

/** Explains errors that come from habits of other languages, or from a Chinese input method. */
const explainWrongPunctuation: ErrorExplainer = ({ args, line, error, node }) => {
  if (line.endsWith(';') && /unknown|invalid|not an integer|syntax/i.test(error))
    return warningNote(text('Commands end without a semicolon.'), node, line.replace(/[; ]+$/, ''));
  const asciiLine = fullWidthToAscii(line);
  if (asciiLine !== line && /unknown (sub)?command|invalid|not an integer|syntax|wrong number/i.test(error))
    return warningNote(
      text(
        'The line has full-width characters or curly quotes, which the server does not treat as their ASCII equivalents.',
      ),
      node,
      asciiLine,
    );
  const commentIndex = args.findIndex((word) => /^(#|\/\/)/.test(word));
  if (commentIndex <= 0 || !/wrong number|syntax|unknown subcommand/i.test(error)) return undefined;
  const message = text('The server does not recognize comments, and reads them as extra arguments.');
  return warningNote(message, node, joinCommandLine(args.slice(0, commentIndex)));
};

const explainHelpOrConfigLine: ErrorExplainer = ({ args, line, error, node, commandList }) => {
  if (!/unknown command/i.test(error)) return undefined;
  if (matchesCommandName(args, 'HELP')) {
    const command = findServerCommandInfo(commandList, args.slice(1));
    return warningNote(
      command?.syntax
        ? text('Usage: {0}', `${command.name} ${command.syntax}`)
        : text('Begin to type a command: its subcommands and arguments appear below the input.'),
    );
  }
  const isSetting = /^(requirepass|masterauth|maxmemory|appendonly|appendfsync|[a-z]+(-[a-z]+)+)$/i.test(
    args[0] ?? '',
  );
  if (!isSetting || args.length !== 2 || node.intendedRole === 'sentinel') return undefined;
  const message = text('That looks like a line for redis.conf. On a running server, use CONFIG SET.');
  return warningNote(message, node, `CONFIG SET ${line}`);
};

const explainSlotError: ErrorExplainer = ({ args, error, node, topology, commandList }) => {
  if (!/^(?:cluster )?(add|del)slots/i.test(args.join(' ')) || topology.shape !== 'cluster') return undefined;
  const slotRangeCommand = parseSlotRangeCommand(args);
  if (slotRangeCommand) {
    const { name, pairs } = slotRangeCommand;
    const braceRanges = args.filter((word) => word.includes('{')).join(' ');
    if (commandList.length > 0 && !commandList.some((command) => command.name === name))
      return warningNote(
        text(
          'This server version does not accept slot ranges. Run redis-cli in Bash with the ADDSLOTS command as its arguments, so that Bash expands the braces into slot numbers.',
        ),
      );
    return warningNote(
      braceRanges
        ? text(
            'Only a shell such as Bash expands {0} into numbers. Here, use {1} with the first and the last slot.',
            braceRanges,
            name,
          )
        : text('Usage: {0}', `${name} start end`),
      node,
      [name, ...pairs.flat()].join(' '),
    );
  }
  if (/out of range slot/.test(error)) return warningNote(text('Slots are whole numbers from 0 to 16383.'));
  const busySlot = /Slot (\d+) is already busy/.exec(error)?.[1];
  if (busySlot === undefined) return undefined;
  const message = text(
    'Slot {0} already has an owner, so none of these slots was assigned. Note that a range includes both its first and its last slot.',
    busySlot,
  );
  return warningNote(message, node, 'CLUSTER NODES');
};

/** Undefined unless the node is known, and has told its id. */
function replicateCommandFor(master: NodeSnapshot | undefined): string | undefined {
  const id = master && clusterNodeIdOf(master);
  return id ? `CLUSTER REPLICATE ${id}` : undefined;
}

const explainReplicateError: ErrorExplainer = ({ args, error, node, topology }) => {
  if (/not allowed in cluster mode/.test(error) && matchesCommandName(args, 'REPLICAOF', 'SLAVEOF')) {
    const message = text(
      'In a cluster, use CLUSTER REPLICATE with the master’s node id to make a node a replica.',
    );
    return warningNote(
      message,
      node,
      replicateCommandFor(guessNodeByNameOrAddress(topology, args[1] ?? '', Number(args[2]))),
    );
  }
  const [, , masterId, port] = args;
  if (!matchesCommandName(args, 'CLUSTER REPLICATE') || !masterId || topology.shape !== 'cluster')
    return undefined;
  const master = findNodeByClusterId(topology, masterId);
  if (!master)
    return warningNote(
      text('No responding node has that id. Run CLUSTER MYID on the master to see its 40-character id.'),
      node,
      replicateCommandFor(guessNodeByNameOrAddress(topology, masterId, port ? Number(port) : undefined)) ??
        'CLUSTER NODES',
    );
  if (/Unknown node/.test(error))
    return warningNote(
      text(
        '{0} does not know {1} yet. Connect them with CLUSTER MEET, then try again.',
        node.name,
        master.name,
      ),
      node,
      `CLUSTER MEET ${formatHostPortArgs(master)}`,
    );
  if (/myself/.test(error))
    return warningNote(text('That is the id of {0} itself: type this on the future replica.', node.name));
  if (/only replicate a/.test(error) && observedRole(master) === 'replica')
    return warningNote(
      text('{0} is itself a replica, and a cluster does not allow replicas of replicas.', master.name),
      node,
      replicateCommandFor(masterOf(master, topology)),
    );
  if (!/must be empty/.test(error) || claimedSlotsOf(node).length === 0) return undefined;
  return warningNote(
    text('{0} has slots, so it must stay a master. Choose a node without slots as the replica.', node.name),
  );
};

const explainAddressError: ErrorExplainer = ({ args, error, node, topology }) => {
  const hostIndex = hostArgIndex(args) ?? -1;
  const host = args[hostIndex];
  if (!host || !/wrong number|invalid.*(address|port)|resolve/i.test(error)) return undefined;
  const intendedNode = guessNodeByNameOrAddress(topology, host, Number(args[hostIndex + 1]));
  if (!intendedNode || args.slice(hostIndex, hostIndex + 2).join(' ') === formatHostPortArgs(intendedNode))
    return undefined;
  const rest = args.slice(hostIndex + (host.includes(':') ? 1 : 2));
  return warningNote(
    text(
      'Give the IP address and the port of {0} as two arguments, separated by a space.',
      intendedNode.name,
    ),
    node,
    joinCommandLine([...args.slice(0, hostIndex), ...formatHostPortArgs(intendedNode).split(' '), ...rest]),
  );
};

/** The data node for a command that was typed on a sentinel. */
function findDataNodeForCommand({
  args,
  topology,
  dataNodeCommandList = [],
}: RejectedCommand): NodeSnapshot | undefined {
  if (dataNodeCommandList.length > 0 && !findServerCommandInfo(dataNodeCommandList, args)) return undefined;
  const master = authoritativeMaster(topology);
  if (!matchesCommandName(args, 'REPLICAOF', 'SLAVEOF'))
    return master ?? dataNodes(topology).find((node) => observedRole(node) === 'master');
  const source = findNodeAt(topology, args[1] ?? '', Number(args[2]));
  return dataNodes(topology).find(
    (node) =>
      observedRole(node) &&
      node !== master &&
      masterOf(node, topology) !== source &&
      !wouldCommandFailOrWarn({ args, node, topology }),
  );
}

/** The settings that SENTINEL CONFIG takes. */
const SENTINEL_CONFIG_PATTERN = /^((resolve|announce)-|sentinel-(user|pass)$|loglevel$|\*$)/i;

const explainWrongKindOfNode: ErrorExplainer = (rejected) => {
  const { args, line, error, node, topology, commandList } = rejected;
  if (/cluster support disabled/.test(error))
    return warningNote(text('{0} is not a cluster node, so it has no CLUSTER commands.', node.name));
  if (/SELECT is not allowed/.test(error)) return warningNote(text('This cluster has only database 0.'));
  if (!/unknown command/i.test(error)) return undefined;
  if (matchesCommandName(args, 'SENTINEL'))
    return warningNote(
      text('Only sentinels have SENTINEL commands.'),
      sentinelNodes(topology).find(
        (one) => observedRole(one) && !wouldCommandFailOrWarn({ args, node: one, topology }),
      ),
      line,
    );
  if (node.intendedRole !== 'sentinel' || closestWord(args[0] ?? '', ['SENTINEL'])) return undefined;
  // SET and CONFIG exist with and without SENTINEL, but only data nodes have keys, and settings such as maxmemory.
  const isDataNodeCommand =
    matchesCommandName(args, 'SET') ||
    (matchesCommandName(args, 'CONFIG') && !SENTINEL_CONFIG_PATTERN.test(args[2] ?? ''));
  if (!isDataNodeCommand && findServerCommandInfo(commandList, ['SENTINEL', ...args])?.name.includes(' '))
    return undefined;
  return warningNote(
    text('{0} is a sentinel, which stores no keys and supports only a few commands.', node.name),
    findDataNodeForCommand(rejected),
    line,
  );
};

const explainSentinelError: ErrorExplainer = ({ args, error, node, topology }) => {
  const isDuplicate = /Duplicate.* name/.test(error);
  if (
    isDuplicate &&
    args[2] === EXERCISE_MASTER_NAME &&
    currentBuiltInStep(topology) &&
    monitorsExerciseMasterCorrectly(node, topology)
  )
    return warningNote(
      text('{0} already monitors the master as this exercise asks. Leave it as it is.', node.name),
    );
  if (isDuplicate)
    return warningNote(
      text(
        '{0} already monitors a master under this name. Remove that entry first with SENTINEL REMOVE.',
        node.name,
      ),
      node,
      joinCommandLine(['SENTINEL', 'REMOVE', ...args.slice(2, 3)]),
    );
  const sentinelSetArgs = /unknown.*subcommand/i.test(error) && configLineToSentinelSet(args);
  if (sentinelSetArgs)
    return warningNote(
      text('That is a line for sentinel.conf. On a running sentinel, use SENTINEL SET.'),
      node,
      joinCommandLine(sentinelSetArgs),
    );
  return /No such (master|primary)/.test(error) ? explainUnknownMasterName({ args, node }) : undefined;
};

/** For a SENTINEL command with a name that the sentinel does not monitor. */
export function explainUnknownMasterName({ args, node }: Omit<EnteredCommand, 'topology'>): ConsoleNote {
  const name = sentinelViewsOf(node)[0]?.masterName;
  return name === undefined
    ? warningNote(text('{0} monitors nothing yet: begin with SENTINEL MONITOR.', node.name))
    : warningNote(
        text('{0} monitors its master under the name “{1}”.', node.name, name),
        node,
        joinCommandLine(args.map((word, i) => (i === 2 ? name : word))),
      );
}

const explainMisspelling: ErrorExplainer = ({ args, error, node, commandList }) => {
  const command = findServerCommandInfo(commandList, args);
  if (/wrong number of arguments|syntax error/.test(error) && command?.syntax)
    return warningNote(text('Usage: {0}', `${command.name} ${command.syntax}`));
  if (!/unknown (sub)?command/i.test(error)) return undefined;
  const names = commandList.map(({ name }) => name);
  const nameWordCount = command ? 2 : 1;
  const typedName = args.slice(0, nameWordCount).join(' ').toUpperCase();
  const joinedName = names.find((name) => name === typedName + args[nameWordCount]?.toUpperCase());
  if (joinedName)
    return warningNote(
      text('Write {0} as one word, without a space.', joinedName.split(' ').at(-1) ?? ''),
      node,
      joinCommandLine([...joinedName.split(' '), ...args.slice(nameWordCount + 1)]),
    );
  const closestName =
    names.find((name) => [`CLUSTER ${typedName}`, `SENTINEL ${typedName}`].includes(name)) ??
    closestWord(
      typedName,
      names.filter((name) => name.split(' ').length === nameWordCount),
    );
  if (!closestName) return undefined;
  const message = text('{0} has no such command. The most similar command is {1}.', node.name, closestName);
  return warningNote(
    message,
    node,
    joinCommandLine([...closestName.split(' '), ...args.slice(nameWordCount)]),
  );
};
