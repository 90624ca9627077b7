/** Where a run needs the user, and what the console offers there. */

import type { NodeSnapshot, SentinelView, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import {
  authoritativeMaster,
  dataNodes,
  isNodeAt,
  masterOf,
  runIdOf,
  sentinelViewsOf,
} from '../../core/model/topology';
import { addressArgsOf } from '../console/addresses';
import { joinCommandLine } from '../console/command-line';
import { type Alias, DEFAULT_REDIS_PORT, isUnnamedAlias } from './aliases';
import { stopPhraseIn, type TutorialInterruption, takesServerDown } from './interruptions';
import { WRITE_COMMAND_PATTERN } from './line-patterns';
import type { MatchedPaste } from './paste-context';
import type { PastedCommand } from './pasted-command';
import type { PlannedRoles } from './planned-roles';

export interface PastePause {
  /** Also the alias under which the user chooses its node. */
  readonly id: string;
  /** The position of the next command. */
  readonly before: number;
  readonly why: Text;
  /** The text's own words. */
  readonly quote: string;
  /** The action that is offered. `type`: to enter `line`. */
  readonly action: TutorialInterruption['action'] | 'type';
  /** Undefined until the user has chosen one. */
  readonly node: NodeSnapshot | undefined;
  readonly line?: string;
  /** Set if the pause is there because a node has another role than in the text. It ends when that changes. */
  readonly isMismatch?: true;
  /** Offered beside a change of roles: the text's server becomes the present master. */
  readonly instead?: { readonly server: Alias; readonly master: NodeSnapshot };
}

export const pauseId = (position: number): string => `?pause ${position}`;

const isUp = ({ container }: NodeSnapshot): boolean => container?.state === 'running';

const soleValue = <T>(values: readonly T[]): T | undefined =>
  new Set(values).size === 1 ? values[0] : undefined;

function whyPaused(action: TutorialInterruption['action']): Text {
  if (action === 'wait') return text('The text fails over here.');
  if (action === 'pause') return text('The text freezes a server here.');
  return action === 'stop'
    ? text('The text stops a server here.')
    : text('The text brings a server back here.');
}

export function findNextPause(paste: MatchedPaste): PastePause | undefined {
  const { interruptions, commands, servers, topology, progress, chosen, current } = paste;
  const position = interruptions.findIndex((_, i) => !progress.done.has(pauseId(i)));
  const next = interruptions[position];
  if (!next) return undefined;
  const { action, before, line, sentence = '' } = next;
  const id = pauseId(position);
  const previous = commands[before - 1];
  const command =
    previous?.line === line && takesServerDown(previous, commands.length) ? previous : undefined;
  const server = command?.server ?? next.server;
  const nodesOf = (names: readonly (string | undefined)[]): NodeSnapshot[] =>
    servers.flatMap(({ aliases, node }) =>
      node && aliases.some((alias) => names.includes(alias)) ? node : [],
    );
  const guessNode = (): NodeSnapshot | undefined => {
    if (action === 'start') return soleValue(topology.nodes.filter((node) => !isUp(node)));
    if (command && !server) return current;
    if (server && !isUnnamedAlias(server)) return undefined;
    const stopPhrase = stopPhraseIn(sentence);
    const words = stopPhrase.match(/\w[\w.:-]*\w/g) ?? [];
    const namedNodes = nodesOf(words.flatMap((word) => [word, `:${word}`, `${word}:${DEFAULT_REDIS_PORT}`]));
    const roles = stopPhrase.match(/[主从]|master|primary|slave|replica(?!t)|sentinel|哨兵/gi) ?? [];
    const isMaster =
      command?.role === 'master' || (roles.length > 0 && roles.every((role) => /^[主mp]/i.test(role)));
    return soleValue(namedNodes) ?? (isMaster ? authoritativeMaster(topology) : undefined);
  };
  return {
    id,
    before,
    action,
    why: whyPaused(action),
    quote: [...new Set([sentence, line])].filter(Boolean).join(' … '),
    node: topology.nodes.find(({ name }) => name === chosen[id]) ?? nodesOf([server])[0] ?? guessNode(),
  };
}

/** The pause before a command whose printed reply shows a role that its node will not have. */
export function findRoleMismatchPause(
  command: PastedCommand,
  commandIndex: number,
  node: NodeSnapshot,
  roles: PlannedRoles,
  { progress }: MatchedPaste,
): PastePause | undefined {
  const id = `?role ${commandIndex}`;
  const isRejected = roles.rejectsWrite(command, node);
  // After a failover, a write without a printed reply is hardly meant to fail.
  const needsMaster = progress.from > 0 && isRejected && !command.expectsError;
  const expected = command.shownRole ?? (needsMaster ? 'master' : undefined);
  const role = roles.roleOf(node);
  if (!expected || !role || progress.done.has(id)) return undefined;
  const pause = { id, before: commandIndex, quote: command.line, node, isMismatch: true } as const;
  if (role === expected) {
    const spareNode = roles.findSpareNode(node, command.shownReplicas ?? 0);
    const line = `REPLICAOF ${addressArgsOf(node)}`;
    return (
      spareNode && { ...pause, why: expectsReplicaMessage(spareNode), node: spareNode, action: 'type', line }
    );
  }
  if (expected === 'master' && WRITE_COMMAND_PATTERN.test(command.args[0] ?? '') && !isRejected)
    return undefined;
  const why =
    expected === 'master'
      ? text('The text expects a master here, but {0} is a replica.', node.name)
      : expectsReplicaMessage(node);
  const { server } = command;
  const master = roles.masterOf(node);
  const instead = server && master && roles.roleOf(master) === 'master' && { instead: { server, master } };
  return { ...pause, why, ...planRoleChange(node, roles), ...instead };
}

const expectsReplicaMessage = ({ name }: NodeSnapshot): Text =>
  text('The text expects a replica here, but {0} is a master.', name);

/** How a node gets the other role. */
function planRoleChange(
  node: NodeSnapshot,
  roles: PlannedRoles,
): Pick<PastePause, 'node' | 'action' | 'line'> {
  const { topology } = roles;
  const role = roles.roleOf(node);
  const master = roles.masterOf(node) ?? node;
  if (topology.shape === 'cluster') {
    const replica = role === 'replica' ? node : topology.nodes.find((one) => roles.masterOf(one) === node);
    return { node: replica, action: replica ? 'type' : 'wait', line: 'CLUSTER FAILOVER' };
  }
  const sentinel = topology.nodes.find((one) => viewsOfMaster([one], master).length > 0);
  const name = viewsOfMaster(topology.nodes, master)[0]?.masterName;
  if (name) return { node: sentinel, action: 'type', line: joinCommandLine(['SENTINEL', 'FAILOVER', name]) };
  if (role === 'replica') return { node, action: 'type', line: 'REPLICAOF NO ONE' };
  const masters = roles.masters();
  const newMaster = soleValue(
    (masters.length > 0 ? masters : dataNodes(topology).slice(0, 1)).filter((one) => one !== node),
  );
  return newMaster
    ? { node, action: 'type', line: `REPLICAOF ${addressArgsOf(newMaster)}` }
    : { node, action: 'wait' };
}

const viewsOfMaster = (nodes: readonly NodeSnapshot[], master: NodeSnapshot): SentinelView[] =>
  nodes.flatMap(sentinelViewsOf).filter(({ masterIp, masterPort }) => isNodeAt(master, masterIp, masterPort));

/**
 * `early`: the sentinels could not fail over yet. `open`: it is the user's turn. `settling`: the nodes are still changing
 * their roles.
 */
export type PauseState = 'early' | 'open' | 'settling' | 'done';

/** @param runId the node's run id when the pause began */
export function pauseState(
  { action, node, isMismatch }: PastePause,
  topology: TopologySnapshot,
  runId?: string,
): PauseState {
  if (isMismatch || (!node && action !== 'wait')) return 'open';
  if (node && action === 'start' && !isUp(node)) return 'open';
  if (node && action === 'restart' && runIdOf(node) === runId) return 'open';
  if (node && (action === 'stop' || action === 'pause') && isUp(node)) {
    const views = viewsOfMaster(topology.nodes, node);
    const replicaCount = topology.nodes.filter((one) => masterOf(one, topology) === node).length;
    const sentinelsKnowAll = views.every(
      ({ otherSentinels, replicas }) =>
        otherSentinels.length >= views.length - 1 && replicas.length >= replicaCount,
    );
    return sentinelsKnowAll ? 'open' : 'early';
  }
  if (node && action === 'restart' && !isUp(node)) return 'settling';
  return hasSettled(topology) ? 'done' : 'settling';
}

function hasSettled(topology: TopologySnapshot): boolean {
  const views = topology.nodes.flatMap(sentinelViewsOf);
  const failsOver = views.length > 0 || topology.shape === 'cluster';
  return dataNodes(topology).every((node) => {
    const { answer } = node;
    if (!isUp(node)) return viewsOfMaster(topology.nodes, node).length === 0;
    if (answer.kind !== 'data' || answer.cluster?.state === 'fail') return false;
    if (answer.replication.role === 'master')
      return !views.some(({ replicas }) => replicas.some(({ ip, port }) => isNodeAt(node, ip, port)));
    const master = masterOf(node, topology);
    return master && !isUp(master) ? !failsOver : answer.replication.link === 'up';
  });
}
