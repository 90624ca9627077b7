/** Where a run needs the user, and what the console offers there. */

import type { NodeSnapshot, SentinelView, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import {
  authoritativeMaster,
  dataNodes,
  isNodeAtAddress,
  masterOf,
  runIdOf,
  sentinelViewsOf,
} from '../../core/model/topology';
import { formatHostPortArgs } from '../console/addresses';
import { joinCommandLine } from '../console/command-line';
import { DEFAULT_REDIS_PORT, isPlaceholderForUnnamedServer, type PastedServerAlias } from './aliases';
import { type ServerLifecycleStep, stopPhraseIn, takesServerDown } from './lifecycle-steps';
import { WRITE_COMMAND_PATTERN } from './line-patterns';
import type { MatchedPaste } from './paste-context';
import type { PastedCommand } from './pasted-command';
import type { PlannedRoles } from './planned-roles';

export interface PastePause {
  /** Also the alias under which the user chooses its node. */
  readonly id: string;
  readonly nextCommandIndex: number;
  readonly why: Text;
  /** The text's own words. */
  readonly quotedText: string;
  /** The action that is offered. `type`: to enter `line`. */
  readonly action: ServerLifecycleStep['action'] | 'type';
  /** Undefined until the user has chosen one. */
  readonly node: NodeSnapshot | undefined;
  readonly line?: string;
  /** Set if the pause is there because a node has another role than in the text. It ends when that changes. */
  readonly isRoleMismatch?: true;
  /** Offered beside a change of roles: the text's server becomes the present master. */
  readonly alternativeMatch?: { readonly server: PastedServerAlias; readonly master: NodeSnapshot };
}

export const pastePauseId = (position: number): string => `?pause ${position}`;

const isContainerRunning = ({ container }: NodeSnapshot): boolean => container?.state === 'running';

const soleValue = <T>(values: readonly T[]): T | undefined =>
  new Set(values).size === 1 ? values[0] : undefined;

function whyPaused(action: ServerLifecycleStep['action']): Text {
  if (action === 'wait') return text('The text fails over here.');
  if (action === 'pause') return text('The text freezes a server here.');
  return action === 'stop'
    ? text('The text stops a server here.')
    : text('The text brings a server back here.');
}

export function findNextPastePause(paste: MatchedPaste): PastePause | undefined {
  const { lifecycleSteps, commands, servers, topology, progress, chosenNodeNames, consoleNode } = paste;
  const position = lifecycleSteps.findIndex((_, i) => !progress.doneIds.has(pastePauseId(i)));
  const nextStep = lifecycleSteps[position];
  if (!nextStep) return undefined;
  const { action, nextCommandIndex: before, line, sentence = '' } = nextStep;
  const id = pastePauseId(position);
  const previousCommand = commands[before - 1];
  const command =
    previousCommand?.line === line && takesServerDown(previousCommand, commands.length)
      ? previousCommand
      : undefined;
  const server = command?.server ?? nextStep.server;
  const nodesOf = (names: readonly (string | undefined)[]): NodeSnapshot[] =>
    servers.flatMap(({ aliases, node }) =>
      node && aliases.some((alias) => names.includes(alias)) ? node : [],
    );
  const guessNode = (): NodeSnapshot | undefined => {
    if (action === 'start') return soleValue(topology.nodes.filter((node) => !isContainerRunning(node)));
    if (command && !server) return consoleNode;
    if (server && !isPlaceholderForUnnamedServer(server)) return undefined;
    const stopPhrase = stopPhraseIn(sentence);
    const words = stopPhrase.match(/\w[\w.:-]*\w/g) ?? [];
    const namedNodes = nodesOf(words.flatMap((word) => [word, `:${word}`, `${word}:${DEFAULT_REDIS_PORT}`]));
    const roles = stopPhrase.match(/[主从]|master|primary|slave|replica(?!t)|sentinel|哨兵/gi) ?? [];
    const isMaster =
      command?.unnamedServerRole === 'master' ||
      (roles.length > 0 && roles.every((role) => /^[主mp]/i.test(role)));
    return soleValue(namedNodes) ?? (isMaster ? authoritativeMaster(topology) : undefined);
  };
  return {
    id,
    nextCommandIndex: before,
    action,
    why: whyPaused(action),
    quotedText: [...new Set([sentence, line])].filter(Boolean).join(' … '),
    node:
      topology.nodes.find(({ name }) => name === chosenNodeNames[id]) ?? nodesOf([server])[0] ?? guessNode(),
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
  const needsMaster = progress.resumeIndex > 0 && isRejected && !command.expectsError;
  const expectedRole = command.roleInReply ?? (needsMaster ? 'master' : undefined);
  const role = roles.roleOf(node);
  if (!expectedRole || !role || progress.doneIds.has(id)) return undefined;
  const pause = {
    id,
    nextCommandIndex: commandIndex,
    quotedText: command.line,
    node,
    isRoleMismatch: true,
  } as const;
  if (role === expectedRole) {
    const spareNode = roles.findSpareNode(node, command.replicaCountInReply ?? 0);
    const line = `REPLICAOF ${formatHostPortArgs(node)}`;
    return (
      spareNode && { ...pause, why: expectsReplicaMessage(spareNode), node: spareNode, action: 'type', line }
    );
  }
  if (expectedRole === 'master' && WRITE_COMMAND_PATTERN.test(command.args[0] ?? '') && !isRejected)
    return undefined;
  const why =
    expectedRole === 'master'
      ? text('The text expects a master here, but {0} is a replica.', node.name)
      : expectsReplicaMessage(node);
  const { server } = command;
  const master = roles.masterOf(node);
  const remapField = server &&
    master &&
    roles.roleOf(master) === 'master' && { alternativeMatch: { server, master } };
  return { ...pause, why, ...planRoleChange(node, roles), ...remapField };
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
    ? { node, action: 'type', line: `REPLICAOF ${formatHostPortArgs(newMaster)}` }
    : { node, action: 'wait' };
}

const viewsOfMaster = (nodes: readonly NodeSnapshot[], master: NodeSnapshot): SentinelView[] =>
  nodes
    .flatMap(sentinelViewsOf)
    .filter(({ masterIp, masterPort }) => isNodeAtAddress(master, masterIp, masterPort));

/**
 * `early`: the sentinels could not fail over yet. `open`: it is the user's turn. `settling`: the nodes are still changing
 * their roles.
 */
export type PastePauseState = 'early' | 'open' | 'settling' | 'done';

/** @param runId the node's run id when the pause began */
export function pastePauseStateOf(
  { action, node, isRoleMismatch: isMismatch }: PastePause,
  topology: TopologySnapshot,
  runId?: string,
): PastePauseState {
  if (isMismatch || (!node && action !== 'wait')) return 'open';
  if (node && action === 'start' && !isContainerRunning(node)) return 'open';
  if (node && action === 'restart' && runIdOf(node) === runId) return 'open';
  if (node && (action === 'stop' || action === 'pause') && isContainerRunning(node)) {
    const views = viewsOfMaster(topology.nodes, node);
    const replicaCount = topology.nodes.filter((one) => masterOf(one, topology) === node).length;
    const sentinelsKnowAll = views.every(
      ({ otherSentinels, replicas }) =>
        otherSentinels.length >= views.length - 1 && replicas.length >= replicaCount,
    );
    return sentinelsKnowAll ? 'open' : 'early';
  }
  if (node && action === 'restart' && !isContainerRunning(node)) return 'settling';
  return areRolesStable(topology) ? 'done' : 'settling';
}

function areRolesStable(topology: TopologySnapshot): boolean {
  const views = topology.nodes.flatMap(sentinelViewsOf);
  const hasAutomaticFailover = views.length > 0 || topology.shape === 'cluster';
  return dataNodes(topology).every((node) => {
    const { pollResult } = node;
    if (!isContainerRunning(node)) return viewsOfMaster(topology.nodes, node).length === 0;
    if (pollResult.kind !== 'data' || pollResult.cluster?.state === 'fail') return false;
    if (pollResult.replication.role === 'master')
      return !views.some(({ replicas }) => replicas.some(({ ip, port }) => isNodeAtAddress(node, ip, port)));
    const master = masterOf(node, topology);
    return master && !isContainerRunning(master)
      ? !hasAutomaticFailover
      : pollResult.replication.linkStatus === 'up';
  });
}
