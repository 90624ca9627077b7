import { containerHealth } from '../../core/model/health/node-health';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { authoritativeMaster, dataNodes, sentinelNodes } from '../../core/model/topology';
import { parseClusterToolLine } from '../console/cluster-tool-command';
import { joinCommandLine } from '../console/command-line';
import { asSentinelConfig, asSentinelSet } from '../console/rewrite';
import { isCommand } from '../console/typed-command';
import { rematchAfterFailover } from './after-failover';
import { type Alias, aliasLabel, isNodeId, isUnnamedAlias } from './aliases';
import { commandHasPassword, PasteCautions } from './cautions';
import { type CommandPlacement, placeReplicaOfLines } from './configured-replicas';
import { takesServerDown } from './interruptions';
import { PASTE_LIMITS } from './lines';
import { type AliasMention, matchServers, type NodeNameByAlias, type TutorialServer } from './match-servers';
import { findClusterCreateAliases, idFactsInComment, mentionsInCommand, mentionsInPaste } from './mentions';
import type { Paste } from './paste';
import { type MatchedPaste, type PasteContext, type PasteProgress, toMatchedPaste } from './paste-context';
import { masterNamedBy, mayBeNoCommand, type PastedCommand } from './pasted-command';
import { findNextPause, findRoleMismatchPause, type PastePause } from './pauses';
import { PlannedRoles } from './planned-roles';
import {
  chooseNodeMessage,
  createMasterNameMapper,
  rewriteClusterToolCall,
  rewriteCommand,
} from './rewrite-command';

/** A pasted command as it would run here. */
export interface PlannedCommand {
  /** Stays the same when the user's choices change, and when more text is pasted after it. */
  readonly id: string;
  /** Undefined until the user has chosen one. */
  readonly node: NodeSnapshot | undefined;
  /** All nodes that the command runs on: several for a setting of the sentinels, of which `node` is the first. */
  readonly nodes: readonly NodeSnapshot[];
  /** The servers that it mentions, and that have no node. */
  readonly unmatched: readonly Alias[];
  readonly line: string;
  /** The database that the tutorial has selected; undefined if it does not say. */
  readonly database: number | undefined;
  /** The tutorial's words that were replaced. */
  readonly replaced: readonly string[];
  /** The node whose id or address it has. */
  readonly target: NodeSnapshot | undefined;
  /** Why it cannot run yet. */
  readonly obstacle: Text | undefined;
  /** Why it runs only if the user asks for it. */
  readonly caution: Text | undefined;
  readonly remark: Text | undefined;
  readonly expectsError: boolean;
  /** Its position among the text's commands. */
  readonly at: number;
  readonly isTicked: boolean;
}

export interface PastePlan {
  /** The commands that have not run. After the pause, their nodes may still change. */
  readonly commands: readonly PlannedCommand[];
  /** The next place at which the run needs the user. */
  readonly pause?: PastePause | undefined;
  /** The masters of the text after the ticked commands before the pause. */
  readonly masters: readonly NodeSnapshot[];
  /** The node names that later pastes should remember. */
  readonly names: NodeNameByAlias;
  readonly servers: readonly TutorialServer[];
  /** The servers that a command refers to. */
  readonly mentionedServers: readonly TutorialServer[];
  /** The nodes whose servers a reply shows to be replicas. */
  readonly shownReplicas: readonly NodeSnapshot[];
  /** Set if it has no commands because the text exceeds {@link PASTE_LIMITS}. */
  readonly isTooLarge?: true;
}

/** Gives each pasted command its node, and replaces the tutorial's addresses and ids with ours. */
export function planPaste(paste: Paste, context: PasteContext): PastePlan {
  const { topology, progress } = context;
  const mentions = [
    ...mentionsInPaste(paste),
    ...paste.interruptions.flatMap(({ server }): AliasMention[] => (server ? [{ alias: server }] : [])),
  ];
  const facts = [
    ...paste.facts,
    ...paste.commands.flatMap((command) => idFactsInComment(command, paste.facts)),
  ];
  if (
    paste.isTooLarge ||
    facts.length + new Set(mentions.map(({ alias }) => alias)).size > PASTE_LIMITS.servers
  )
    return {
      commands: [],
      servers: [],
      mentionedServers: [],
      shownReplicas: [],
      masters: [],
      names: {},
      isTooLarge: true,
    };
  const created = findClusterCreateAliases(paste.commands, mentions, topology);
  const hasUnnamedReplicas = paste.commands.some(
    (one) => masterNamedBy(one) && !one.server && one.form === 'config',
  );
  const remembered = withConsoleNode(paste, context);
  const clues = { ...context, remembered, mentions, facts, created, hasUnnamedReplicas };
  const proposed = toMatchedPaste({ ...paste, ...context }, matchServers(clues, topology));
  const { matched, names } = rematchAfterFailover(proposed);
  const { servers, nodeOf } = matched;
  const nameOf = createMasterNameMapper(paste.commands, topology);
  const namedMasters = paste.commands.flatMap((one) => nodeOf(masterNamedBy(one)) ?? []);
  const roles = new PlannedRoles(topology, namedMasters);
  let pause = findNextPause(matched);
  const cautions = new PasteCautions(matched);
  const replicas = placeReplicaOfLines(matched);
  const lacksNodes = servers.some(
    ({ aliases, isSurplus }) =>
      isSurplus && mentions.some(({ alias, isOfCluster }) => isOfCluster && aliases.includes(alias)),
  );
  const lastCreateIndex = paste.commands.findLastIndex(
    ({ args }) => parseClusterToolLine(args)?.action === 'create',
  );
  const commands = paste.commands.flatMap((command, i) => {
    if (takesServerDown(command, paste.commands.length)) return [];
    const call = parseClusterToolLine(command.args);
    const { args, replaced, obstacle, target, runsOn } = call
      ? rewriteClusterToolCall(call, matched)
      : rewriteCommand(command, matched, nameOf);
    const nodesByRole = nodeOf(command.server)
      ? []
      : roles.nodesByRole(command, paste.commands, i === progress.from ? progress.started : undefined);
    const unmatched = mentionsInCommand(command)
      .map(({ alias }) => alias)
      .filter((alias) => !nodeOf(alias))
      .filter((alias) => alias !== command.server || !(command.isForAllSentinels || nodesByRole.length > 0));
    const isTooMany = (call?.addresses.length ?? 0) > topology.nodes.length;
    const missingNodesCaution = isTooMany
      ? tooManyServersMessage()
      : explainUnmatched(unmatched, matched, lacksNodes);
    const placements: readonly CommandPlacement[] = call
      ? [{ node: runsOn ?? context.current }]
      : (replicas.placements.get(command) ??
        (nodesByRole.length > 0 ? nodesByRole : nodesFor(command, matched)).map((node) => ({ node })));
    // A `create` that fails in the text may work here, and would then stand in the way of the one that the text goes on
    // with.
    const retryCaution =
      call?.action === 'create' && command.expectsError && i < lastCreateIndex
        ? text('fails in the text, which tries again below')
        : undefined;
    const rows = placements.map(({ node, caution, remark }, placementIndex): PlannedCommand => {
      const id = `${i}.${placementIndex}`;
      const doubt =
        ((obstacle || !node) && !mayBeNoCommand(command) ? missingNodesCaution : undefined) ??
        retryCaution ??
        cautions.cautionFor({ ...command, args }, node, target);
      const finalCaution = doubt ?? roles.cautionAbout(command, node, target) ?? caution;
      const isTicked = progress.ticks.get(id) ?? !finalCaution;
      const isNext = (): boolean =>
        i >= progress.from && !progress.done.has(id) && (!pause || i < pause.before);
      if (node && isNext() && (progress.ticks.get(id) ?? !doubt))
        pause = findRoleMismatchPause(command, i, node, roles, matched) ?? pause;
      if (isTicked && isNext()) roles.noteTicked(command, node, target);
      return {
        id,
        at: i,
        isTicked,
        node,
        nodes: node ? [node] : [],
        unmatched,
        line: args === command.args ? command.line : joinCommandLine(args),
        database:
          node?.intended === 'sentinel' || Number.isNaN(command.database) ? undefined : command.database,
        replaced,
        target,
        obstacle: node ? (explainNotRunning(node) ?? obstacle) : chooseNodeMessage(command.server ?? ''),
        caution: finalCaution,
        remark:
          remark ??
          (nodesByRole.length > 0 && command.role === 'replica'
            ? text('the text does not say which replica')
            : remarkOn(command)),
        expectsError: command.expectsError === true || roles.rejectsWrite(command, node),
      };
    });
    if (missingNodesCaution && !retryCaution && call?.action === 'create') cautions.noteMissingCluster();
    return isCommand(args, 'SENTINEL') || nodesByRole.length > 1 ? mergeRows(rows, progress) : rows;
  });
  return {
    commands: commands.filter(({ id, at }) => at >= progress.from && !progress.done.has(id)),
    pause,
    masters: roles.masters(pause?.action === 'start' ? pause.node : undefined),
    names,
    servers,
    mentionedServers: servers.filter(({ aliases }) => mentions.some(({ alias }) => aliases.includes(alias))),
    shownReplicas: replicas.shownReplicas,
  };
}

const tooManyServersMessage = (): Text => text('the text has more servers than this topology has nodes');

/**
 * Why a command whose servers have no nodes is not ticked; undefined if the user only has to choose them.
 * @param lacksNodes whether the text's cluster has more servers than ours
 */
function explainUnmatched(
  unmatched: readonly Alias[],
  paste: MatchedPaste,
  lacksNodes: boolean,
): Text | undefined {
  if (unmatched.some((alias) => paste.serverOf(alias)?.isSurplus)) return tooManyServersMessage();
  const id = lacksNodes ? unmatched.find(isNodeId) : undefined;
  if (id) return text('{0} may be a server for which this topology has no node', aliasLabel(id));
  const unnamed = unmatched.find(isUnnamedAlias);
  return unnamed
    ? text(
        'the text does not say where this runs: choose the node for {0}',
        aliasLabel(unnamed).replace(/ .*/, ''),
      )
    : undefined;
}

/** Joins the rows of one command for several nodes. It leaves out those that cannot take it, unless none can. */
function mergeRows(rows: readonly PlannedCommand[], { ticks }: PasteProgress): PlannedCommand[] {
  const ready = rows.filter(({ caution, obstacle }) => !caution && !obstacle);
  const joined = ready.length > 0 ? ready : rows;
  const [first] = joined;
  if (!first) return [];
  const id = `${first.at}.0`;
  return [
    { ...first, id, isTicked: ticks.get(id) ?? !first.caution, nodes: joined.flatMap(({ nodes }) => nodes) },
  ];
}

/** A REPLICAOF that is pasted for each replica in turn goes to the selected node, unless that is the master. */
function withConsoleNode(
  { commands: [first] }: Paste,
  { topology, current, remembered }: PasteContext,
): NodeNameByAlias {
  const master = authoritativeMaster(topology) ?? dataNodes(topology)[0];
  const canBeReplica = current.intended !== 'sentinel' && current.id !== master?.id;
  return first?.isOfAnyReplica && first.server && canBeReplica
    ? { ...remembered, [first.server]: current.name }
    : remembered;
}

const explainNotRunning = (node: NodeSnapshot): Text | undefined =>
  containerHealth(node) && text('{0} is not running: start it, or choose another node', node.name);

function remarkOn(command: PastedCommand): Text | undefined {
  // It stays selected: the commands after it would hand over a slot whose keys have not moved.
  if (isCommand(command.args, 'MIGRATE') && commandHasPassword(command))
    return text('uses the password from the pasted text');
  if (parseClusterToolLine(command.args)?.addresses.length === 0)
    return text('with all nodes, instead of the script’s list');
  return command.wasPiped ? text('runs without the pipe or redirection that follows it') : undefined;
}

function nodesFor(
  { server, args, form, isForAllSentinels }: PastedCommand,
  { topology, current, nodeOf }: MatchedPaste,
): readonly (NodeSnapshot | undefined)[] {
  const node = server ? nodeOf(server) : current;
  const sentinels = sentinelNodes(topology);
  if (!isCommand(args, 'SENTINEL') || sentinels.length === 0) return [node];
  const isNamed = server !== undefined && (form !== 'bare' || node?.intended === 'sentinel');
  // Every sentinel has the lines of sentinel.conf.
  const isSetting =
    asSentinelSet(args) ||
    asSentinelConfig(args) ||
    (!isNamed && isCommand(args, 'SENTINEL MONITOR', 'SENTINEL SET'));
  if (isForAllSentinels || (form === 'bare' && isSetting)) return sentinels;
  return [isNamed || node?.intended === 'sentinel' ? node : sentinels[0]];
}
