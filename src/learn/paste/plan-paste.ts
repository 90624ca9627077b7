import { healthIfContainerNotRunning } from '../../core/model/health/node-health';
import { isPaused } from '../../core/model/node-presence';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { authoritativeMaster, dataNodes, sentinelNodes } from '../../core/model/topology';
import { parseClusterToolLine } from '../console/cluster-tool-command';
import { joinCommandLine } from '../console/command-line';
import { configLineToSentinelConfigSet, configLineToSentinelSet } from '../console/rewrite';
import { matchesCommandName } from '../console/typed-command';
import { rematchAfterFailover } from './after-failover';
import {
  formatServerAlias,
  isClusterNodeId,
  isPlaceholderForUnnamedServer,
  type PastedServerAlias,
} from './aliases';
import { commandHasPassword, PastedCommandChecker } from './cautions';
import { assignReplicaOfLinesToNodes, type CommandTarget } from './configured-replicas';
import { takesServerDown } from './lifecycle-steps';
import { PASTE_LIMITS } from './lines';
import {
  matchTutorialServersToNodes,
  type NodeNameByAlias,
  type ServerAliasMention,
  type TutorialServer,
} from './match-servers';
import {
  findClusterCreateAliases,
  inferNodeIdPortFromComment,
  serverMentionsInCommand,
  serverMentionsInPaste,
} from './mentions';
import type { ParsedPaste } from './paste';
import { type MatchedPaste, type PasteContext, type PasteProgress, toMatchedPaste } from './paste-context';
import { mayNotBeCommand, type PastedCommand, replicaOfMasterAlias } from './pasted-command';
import { findNextPastePause, findRoleMismatchPause, type PastePause } from './pauses';
import { PlannedRoles } from './planned-roles';
import {
  chooseNodeMessage,
  createMasterNameMapper,
  rewriteClusterToolCallForTopology,
  rewriteCommandForTopology,
} from './rewrite-command';

/** A pasted command as it would run here. */
export interface PlannedPasteCommand {
  /** Stays the same when the user's choices change, and when more text is pasted after it. */
  readonly id: string;
  /** Undefined until the user has chosen one. */
  readonly node: NodeSnapshot | undefined;
  /** All nodes that the command runs on: several for a setting of the sentinels, of which `node` is the first. */
  readonly nodes: readonly NodeSnapshot[];
  /** The servers that it mentions, and that have no node. */
  readonly unmatchedAliases: readonly PastedServerAlias[];
  readonly line: string;
  /** The database that the tutorial has selected; undefined if it does not say. */
  readonly database: number | undefined;
  /** The tutorial's words that were replaced. */
  readonly replacedWords: readonly string[];
  /** The node whose id or address it has. */
  readonly argumentNode: NodeSnapshot | undefined;
  readonly whyCannotRun: Text | undefined;
  /** Why it runs only if the user asks for it. */
  readonly reasonToSkip: Text | undefined;
  readonly remark: Text | undefined;
  readonly expectsError: boolean;
  /** Its position among the text's commands. */
  readonly commandIndex: number;
  readonly isChecked: boolean;
}

export interface PastePlan {
  /** The commands that have not run. After the pause, their nodes may still change. */
  readonly commands: readonly PlannedPasteCommand[];
  /** The next place at which the run needs the user. */
  readonly nextPause?: PastePause | undefined;
  /** The masters of the text after the ticked commands before the pause. */
  readonly masters: readonly NodeSnapshot[];
  /** The node names that later pastes should remember. */
  readonly nodeNamesToRemember: NodeNameByAlias;
  readonly servers: readonly TutorialServer[];
  /** The servers that a command refers to. */
  readonly mentionedServers: readonly TutorialServer[];
  /** The nodes whose servers a reply shows to be replicas. */
  readonly replicasInReplies: readonly NodeSnapshot[];
  /** Set if it has no commands because the text exceeds {@link PASTE_LIMITS}. */
  readonly isTooLarge?: true;
}

/** Gives each pasted command its node, and replaces the tutorial's addresses and ids with ours. */
export function planPaste(paste: ParsedPaste, context: PasteContext): PastePlan {
  const { topology, progress } = context;
  const mentions = [
    ...serverMentionsInPaste(paste),
    ...paste.lifecycleSteps.flatMap(({ server }): ServerAliasMention[] =>
      server ? [{ alias: server }] : [],
    ),
  ];
  const aliasGroups = [
    ...paste.aliasGroups,
    ...paste.commands.flatMap((command) => inferNodeIdPortFromComment(command, paste.aliasGroups)),
  ];
  if (
    paste.isTooLarge ||
    aliasGroups.length + new Set(mentions.map(({ alias }) => alias)).size > PASTE_LIMITS.servers
  )
    return {
      commands: [],
      servers: [],
      mentionedServers: [],
      replicasInReplies: [],
      masters: [],
      nodeNamesToRemember: {},
      isTooLarge: true,
    };
  const clusterCreateAliases = findClusterCreateAliases(paste.commands, mentions, topology);
  const hasUnnamedReplicas = paste.commands.some(
    (one) => replicaOfMasterAlias(one) && !one.server && one.sourceForm === 'config',
  );
  const rememberedNodeNames = rememberedNamesWithConsoleNode(paste, context);
  const clues = {
    ...context,
    rememberedNodeNames,
    mentions,
    aliasGroups,
    clusterCreateAliases,
    hasUnnamedReplicas,
  };
  const proposedMatch = toMatchedPaste(
    { ...paste, ...context },
    matchTutorialServersToNodes(clues, topology),
  );
  const { matched, names } = rematchAfterFailover(proposedMatch);
  const { servers, nodeOf } = matched;
  const mapMasterName = createMasterNameMapper(paste.commands, topology);
  const namedMasters = paste.commands.flatMap((one) => nodeOf(replicaOfMasterAlias(one)) ?? []);
  const roles = new PlannedRoles(topology, namedMasters);
  let pause = findNextPastePause(matched);
  const commandChecker = new PastedCommandChecker(matched);
  const replicaOfAssignments = assignReplicaOfLinesToNodes(matched);
  const lacksNodes = servers.some(
    ({ aliases, hasNoNodeLeft }) =>
      hasNoNodeLeft &&
      mentions.some(({ alias, isClusterCommand }) => isClusterCommand && aliases.includes(alias)),
  );
  const lastCreateIndex = paste.commands.findLastIndex(
    ({ args }) => parseClusterToolLine(args)?.subcommand === 'create',
  );
  const commands = paste.commands.flatMap((command, i) => {
    if (takesServerDown(command, paste.commands.length)) return [];
    const call = parseClusterToolLine(command.args);
    const {
      args,
      replacedWords: replaced,
      whyCannotRun: obstacle,
      argumentNode: target,
      clusterToolNode,
    } = call
      ? rewriteClusterToolCallForTopology(call, matched)
      : rewriteCommandForTopology(command, matched, mapMasterName);
    const nodesByRole = nodeOf(command.server)
      ? []
      : roles.nodesByRole(
          command,
          paste.commands,
          i === progress.resumeIndex ? progress.startedNodeName : undefined,
        );
    const unmatchedAliases = serverMentionsInCommand(command)
      .map(({ alias }) => alias)
      .filter((alias) => !nodeOf(alias))
      .filter((alias) => alias !== command.server || !(command.isForAllSentinels || nodesByRole.length > 0));
    const hasTooManyAddresses = (call?.addresses.length ?? 0) > topology.nodes.length;
    const missingNodesCaution = hasTooManyAddresses
      ? tooManyServersMessage()
      : explainUnmatchedServers(unmatchedAliases, matched, lacksNodes);
    const targets: readonly CommandTarget[] = call
      ? [{ node: clusterToolNode ?? context.consoleNode }]
      : (replicaOfAssignments.targetsByCommand.get(command) ??
        (nodesByRole.length > 0 ? nodesByRole : nodesToRunOn(command, matched)).map((node) => ({ node })));
    // A `create` that fails in the text may work here, and would then stand in the way of the one that the text goes on
    // with.
    const retryCaution =
      call?.subcommand === 'create' && command.expectsError && i < lastCreateIndex
        ? text('fails in the text, which tries again below')
        : undefined;
    const rows = targets.map(({ node, reasonToSkip: caution, remark }, targetIndex): PlannedPasteCommand => {
      const id = `${i}.${targetIndex}`;
      const commandCaution =
        ((obstacle || !node) && !mayNotBeCommand(command) ? missingNodesCaution : undefined) ??
        retryCaution ??
        commandChecker.findReasonToSkip({ ...command, args }, node, target);
      const finalCaution = commandCaution ?? roles.explainRoleConflict(command, node, target) ?? caution;
      const isChecked = progress.isCheckedByCommandId.get(id) ?? !finalCaution;
      const runsBeforeNextPause = (): boolean =>
        i >= progress.resumeIndex && !progress.doneIds.has(id) && (!pause || i < pause.nextCommandIndex);
      if (node && runsBeforeNextPause() && (progress.isCheckedByCommandId.get(id) ?? !commandCaution))
        pause = findRoleMismatchPause(command, i, node, roles, matched) ?? pause;
      if (isChecked && runsBeforeNextPause()) roles.noteCheckedCommand(command, node, target);
      return {
        id,
        commandIndex: i,
        isChecked,
        node,
        nodes: node ? [node] : [],
        unmatchedAliases,
        line: args === command.args ? command.line : joinCommandLine(args),
        database:
          node?.intendedRole === 'sentinel' || Number.isNaN(command.database) ? undefined : command.database,
        replacedWords: replaced,
        argumentNode: target,
        whyCannotRun: node ? (explainNotRunning(node) ?? obstacle) : chooseNodeMessage(command.server ?? ''),
        reasonToSkip: finalCaution,
        remark:
          remark ??
          (nodesByRole.length > 0 && command.unnamedServerRole === 'replica'
            ? text('the text does not say which replica')
            : remarkForCommand(command)),
        expectsError: command.expectsError === true || roles.rejectsWrite(command, node),
      };
    });
    if (missingNodesCaution && !retryCaution && call?.subcommand === 'create')
      commandChecker.noteClusterCreateTooLarge();
    return matchesCommandName(args, 'SENTINEL') || nodesByRole.length > 1 ? mergeRows(rows, progress) : rows;
  });
  return {
    commands: commands.filter(
      ({ id, commandIndex: at }) => at >= progress.resumeIndex && !progress.doneIds.has(id),
    ),
    nextPause: pause,
    masters: roles.masters(pause?.action === 'start' ? pause.node : undefined),
    nodeNamesToRemember: names,
    servers,
    mentionedServers: servers.filter(({ aliases }) => mentions.some(({ alias }) => aliases.includes(alias))),
    replicasInReplies: replicaOfAssignments.replicasInReplies,
  };
}

const tooManyServersMessage = (): Text => text('the text has more servers than this topology has nodes');

/**
 * Why a command whose servers have no nodes is not ticked; undefined if the user only has to choose them.
 * @param lacksNodes whether the text's cluster has more servers than ours
 */
function explainUnmatchedServers(
  unmatchedAliases: readonly PastedServerAlias[],
  paste: MatchedPaste,
  lacksNodes: boolean,
): Text | undefined {
  if (unmatchedAliases.some((alias) => paste.serverOf(alias)?.hasNoNodeLeft)) return tooManyServersMessage();
  const id = lacksNodes ? unmatchedAliases.find(isClusterNodeId) : undefined;
  if (id) return text('{0} may be a server for which this topology has no node', formatServerAlias(id));
  const unnamed = unmatchedAliases.find(isPlaceholderForUnnamedServer);
  return unnamed
    ? text(
        'the text does not say where this runs: choose the node for {0}',
        formatServerAlias(unnamed).replace(/ .*/, ''),
      )
    : undefined;
}

/** Joins the rows of one command for several nodes. It leaves out those that cannot take it, unless none can. */
function mergeRows(
  rows: readonly PlannedPasteCommand[],
  { isCheckedByCommandId }: PasteProgress,
): PlannedPasteCommand[] {
  const runnableRows = rows.filter(
    ({ reasonToSkip: caution, whyCannotRun: obstacle }) => !caution && !obstacle,
  );
  const rowsToMerge = runnableRows.length > 0 ? runnableRows : rows;
  const [first] = rowsToMerge;
  if (!first) return [];
  const id = `${first.commandIndex}.0`;
  return [
    {
      ...first,
      id,
      isChecked: isCheckedByCommandId.get(id) ?? !first.reasonToSkip,
      nodes: rowsToMerge.flatMap(({ nodes }) => nodes),
    },
  ];
}

/** A REPLICAOF that is pasted for each replica in turn goes to the selected node, unless that is the master. */
function rememberedNamesWithConsoleNode(
  { commands: [first] }: ParsedPaste,
  { topology, consoleNode, rememberedNodeNames: remembered }: PasteContext,
): NodeNameByAlias {
  const master = authoritativeMaster(topology) ?? dataNodes(topology)[0];
  const canBeReplica = consoleNode.intendedRole !== 'sentinel' && consoleNode.id !== master?.id;
  return first?.isForAnyReplica && first.server && canBeReplica
    ? { ...remembered, [first.server]: consoleNode.name }
    : remembered;
}

const explainNotRunning = (node: NodeSnapshot): Text | undefined =>
  healthIfContainerNotRunning(node) &&
  (isPaused(node)
    ? text('{0} is paused: unpause it, or choose another node', node.name)
    : text('{0} is not running: start it, or choose another node', node.name));

function remarkForCommand(command: PastedCommand): Text | undefined {
  // It stays selected: the commands after it would hand over a slot whose keys have not moved.
  if (matchesCommandName(command.args, 'MIGRATE') && commandHasPassword(command))
    return text('uses the password from the pasted text');
  if (parseClusterToolLine(command.args)?.addresses.length === 0)
    return text('with all nodes, instead of the script’s list');
  return command.wasPiped ? text('runs without the pipe or redirection that follows it') : undefined;
}

function nodesToRunOn(
  { server, args, sourceForm, isForAllSentinels }: PastedCommand,
  { topology, consoleNode, nodeOf }: MatchedPaste,
): readonly (NodeSnapshot | undefined)[] {
  const node = server ? nodeOf(server) : consoleNode;
  const sentinels = sentinelNodes(topology);
  if (!matchesCommandName(args, 'SENTINEL') || sentinels.length === 0) return [node];
  const namesServer = server !== undefined && (sourceForm !== 'bare' || node?.intendedRole === 'sentinel');
  // Every sentinel has the lines of sentinel.conf.
  const isSetting =
    configLineToSentinelSet(args) ||
    configLineToSentinelConfigSet(args) ||
    (!namesServer && matchesCommandName(args, 'SENTINEL MONITOR', 'SENTINEL SET'));
  if (isForAllSentinels || (sourceForm === 'bare' && isSetting)) return sentinels;
  return [namesServer || node?.intendedRole === 'sentinel' ? node : sentinels[0]];
}
