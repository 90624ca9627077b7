import { containerHealth } from '../../core/model/health/node-health';
import { isCommand } from '../../core/model/parse/typed-command';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { dataNodes, rightfulMaster, sentinelNodes } from '../../core/model/topology';
import { toolCallIn } from '../console/cluster-tool-command';
import { joinWords } from '../console/command-line';
import { asSentinelConfig, asSentinelSet } from '../console/rewrite';
import { afterFailover } from './after-failover';
import { type Alias, aliasLabel, isNodeId, isUnplaced } from './aliases';
import { Cautions, hasPassword } from './cautions';
import { takesDown } from './interruptions';
import { PASTE_LIMITS } from './lines';
import { type Mention, matchServers, type NodeNames, type TutorialServer } from './match-servers';
import { createdFrom, idInComment, mentionsIn, mentionsOf } from './mentions';
import type { Paste } from './paste';
import { type MatchedPaste, type PasteSetting, type Progress, withServers } from './paste-setting';
import { masterNamedBy, mayBeNoCommand, type PastedCommand } from './pasted-command';
import { nextInterruption, type Pause, roleMismatch } from './pauses';
import { configuredReplicas, type Place, PlannedLinks } from './planned-links';
import { choose, masterNames, rewritten, rewrittenTool } from './rewrite-command';

/** A pasted command as it would run here. */
export interface PlannedCommand {
  /** Stays the same when the user's choices change, and when more text is pasted after it. */
  readonly id: string;
  /** Undefined until the user has chosen one. */
  readonly node: NodeSnapshot | undefined;
  /** All that it runs on: several for a setting of the sentinels, of which `node` is the first. */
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
  /** Those that have not run. Behind the pause, their nodes may still change. */
  readonly commands: readonly PlannedCommand[];
  /** The next place at which the run needs the user. */
  readonly pause?: Pause | undefined;
  /** The masters of the text after the ticked commands before the pause. */
  readonly masters: readonly NodeSnapshot[];
  /** What later pastes should remember. */
  readonly names: NodeNames;
  readonly servers: readonly TutorialServer[];
  /** Those of them that a command refers to. */
  readonly mentioned: readonly TutorialServer[];
  /** The nodes whose servers a reply shows to be replicas. */
  readonly shownReplicas: readonly NodeSnapshot[];
  /** Set if it has no commands because the text exceeds {@link PASTE_LIMITS}. */
  readonly isTooLarge?: true;
}

/** Gives each pasted command its node, and replaces the tutorial's addresses and ids with ours. */
export function planPaste(paste: Paste, setting: PasteSetting): PastePlan {
  const { topology, progress } = setting;
  const mentions = [
    ...mentionsOf(paste),
    ...paste.interruptions.flatMap(({ server }): Mention[] => (server ? [{ alias: server }] : [])),
  ];
  const facts = [...paste.facts, ...paste.commands.flatMap((command) => idInComment(command, paste.facts))];
  if (
    paste.isTooLarge ||
    facts.length + new Set(mentions.map(({ alias }) => alias)).size > PASTE_LIMITS.servers
  )
    return {
      commands: [],
      servers: [],
      mentioned: [],
      shownReplicas: [],
      masters: [],
      names: {},
      isTooLarge: true,
    };
  const created = createdFrom(paste.commands, mentions, topology);
  const hasUnnamedReplicas = paste.commands.some(
    (one) => masterNamedBy(one) && !one.server && one.form === 'config',
  );
  const remembered = withConsoleNode(paste, setting);
  const clues = { ...setting, remembered, mentions, facts, created, hasUnnamedReplicas };
  const proposed = withServers({ ...paste, ...setting }, matchServers(clues, topology));
  const { matched, names } = afterFailover(proposed);
  const { servers, nodeOf } = matched;
  const nameOf = masterNames(paste.commands, topology);
  const named = paste.commands.flatMap((one) => nodeOf(masterNamedBy(one)) ?? []);
  const links = new PlannedLinks(topology, named);
  let pause = nextInterruption(matched);
  const cautions = new Cautions(matched);
  const replicas = configuredReplicas(matched);
  const lacksNodes = servers.some(
    ({ aliases, isSurplus }) =>
      isSurplus && mentions.some(({ alias, isOfCluster }) => isOfCluster && aliases.includes(alias)),
  );
  const lastCreate = paste.commands.findLastIndex(({ words }) => toolCallIn(words)?.action === 'create');
  const commands = paste.commands.flatMap((command, i) => {
    if (takesDown(command, paste.commands.length)) return [];
    const call = toolCallIn(command.words);
    const { words, replaced, obstacle, target, runsOn } = call
      ? rewrittenTool(call, matched)
      : rewritten(command, matched, nameOf);
    const byRole = nodeOf(command.server)
      ? []
      : links.nodesByRole(command, paste.commands, i === progress.from ? progress.started : undefined);
    const unmatched = mentionsIn(command)
      .map(({ alias }) => alias)
      .filter((alias) => !nodeOf(alias))
      .filter((alias) => alias !== command.server || !(command.isForAllSentinels || byRole.length > 0));
    const isTooMany = (call?.addresses.length ?? 0) > topology.nodes.length;
    const missing = isTooMany ? tooManyServers() : whyMissing(unmatched, matched, lacksNodes);
    const places: readonly Place[] = call
      ? [{ node: runsOn ?? setting.current }]
      : (replicas.places.get(command) ??
        (byRole.length > 0 ? byRole : nodesFor(command, matched)).map((node) => ({ node })));
    // It may work here, and would then stand in the way of the one that the text goes on with.
    const retried =
      call?.action === 'create' && command.expectsError && i < lastCreate
        ? text('fails in the text, which tries again below')
        : undefined;
    const rows = places.map(({ node, caution, remark }, copy): PlannedCommand => {
      const id = `${i}.${copy}`;
      const doubt =
        ((obstacle || !node) && !mayBeNoCommand(command) ? missing : undefined) ??
        retried ??
        cautions.about({ ...command, words }, node, target);
      const why = doubt ?? links.cautionAbout(command, node, target) ?? caution;
      const isTicked = progress.ticks.get(id) ?? !why;
      const isNext = (): boolean =>
        i >= progress.from && !progress.done.has(id) && (!pause || i < pause.before);
      if (node && isNext() && (progress.ticks.get(id) ?? !doubt))
        pause = roleMismatch(command, i, node, links, matched) ?? pause;
      if (isTicked && isNext()) links.noteTicked(command, node, target);
      return {
        id,
        at: i,
        isTicked,
        node,
        nodes: node ? [node] : [],
        unmatched,
        line: words === command.words ? command.line : joinWords(words),
        database:
          node?.intended === 'sentinel' || Number.isNaN(command.database) ? undefined : command.database,
        replaced,
        target,
        obstacle: node ? (notRunning(node) ?? obstacle) : choose(command.server ?? ''),
        caution: why,
        remark:
          remark ??
          (byRole.length > 0 && command.role === 'replica'
            ? text('the text does not say which replica')
            : remarkOn(command)),
        expectsError: command.expectsError === true || links.rejects(command, node),
      };
    });
    if (missing && !retried && call?.action === 'create') cautions.noteMissingCluster();
    return isCommand(words, 'SENTINEL') || byRole.length > 1 ? asOneRow(rows, progress) : rows;
  });
  return {
    commands: commands.filter(({ id, at }) => at >= progress.from && !progress.done.has(id)),
    pause,
    masters: links.masters(pause?.action === 'start' ? pause.node : undefined),
    names,
    servers,
    mentioned: servers.filter(({ aliases }) => mentions.some(({ alias }) => aliases.includes(alias))),
    shownReplicas: replicas.shown,
  };
}

const tooManyServers = (): Text => text('the text has more servers than this topology has nodes');

/**
 * Why a command whose servers have no nodes is not ticked; undefined if the user only has to choose them.
 * @param lacksNodes whether the text's cluster has more servers than ours
 */
function whyMissing(unmatched: readonly Alias[], paste: MatchedPaste, lacksNodes: boolean): Text | undefined {
  if (unmatched.some((alias) => paste.serverOf(alias)?.isSurplus)) return tooManyServers();
  const id = lacksNodes ? unmatched.find(isNodeId) : undefined;
  if (id) return text('{0} may be a server for which this topology has no node', aliasLabel(id));
  const unplaced = unmatched.find(isUnplaced);
  return unplaced
    ? text(
        'the text does not say where this runs: choose the node for {0}',
        aliasLabel(unplaced).replace(/ .*/, ''),
      )
    : undefined;
}

/** Joins the rows of one command for several nodes. It leaves out those that cannot take it, unless none can. */
function asOneRow(rows: readonly PlannedCommand[], { ticks }: Progress): PlannedCommand[] {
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
  { topology, current, remembered }: PasteSetting,
): NodeNames {
  const master = rightfulMaster(topology) ?? dataNodes(topology)[0];
  const fits = current.intended !== 'sentinel' && current.id !== master?.id;
  return first?.isOfAnyReplica && first.server && fits
    ? { ...remembered, [first.server]: current.name }
    : remembered;
}

const notRunning = (node: NodeSnapshot): Text | undefined =>
  containerHealth(node) && text('{0} is not running: start it, or choose another node', node.name);

function remarkOn(command: PastedCommand): Text | undefined {
  // It stays selected: the commands after it would hand over a slot whose keys have not moved.
  if (isCommand(command.words, 'MIGRATE') && hasPassword(command))
    return text('uses the password from the pasted text');
  if (toolCallIn(command.words)?.addresses.length === 0)
    return text('with all nodes, instead of the script’s list');
  return command.wasPiped ? text('runs without the pipe or redirection that follows it') : undefined;
}

function nodesFor(
  { server, words, form, isForAllSentinels }: PastedCommand,
  { topology, current, nodeOf }: MatchedPaste,
): readonly (NodeSnapshot | undefined)[] {
  const node = server ? nodeOf(server) : current;
  const sentinels = sentinelNodes(topology);
  if (!isCommand(words, 'SENTINEL') || sentinels.length === 0) return [node];
  const isNamed = server !== undefined && (form !== 'bare' || node?.intended === 'sentinel');
  // Every sentinel has the lines of sentinel.conf.
  const isSetting =
    asSentinelSet(words) ||
    asSentinelConfig(words) ||
    (!isNamed && isCommand(words, 'SENTINEL MONITOR', 'SENTINEL SET'));
  if (isForAllSentinels || (form === 'bare' && isSetting)) return sentinels;
  return [isNamed || node?.intended === 'sentinel' ? node : sentinels[0]];
}
