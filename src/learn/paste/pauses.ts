/** Where a run needs the user, and what the console offers there. */

import type { NodeSnapshot, SentinelView, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { dataNodes, isAt, masterOf, rightfulMaster, runIdOf, viewsOf } from '../../core/model/topology';
import { addressWords } from '../console/addresses';
import { joinWords } from '../console/command-line';
import { type Alias, DEFAULT_PORT, isUnplaced } from './aliases';
import { type Interruption, stoppedIn, takesDown } from './interruptions';
import { WRITE } from './line-patterns';
import type { MatchedPaste } from './paste-setting';
import type { PastedCommand } from './pasted-command';
import type { PlannedLinks } from './planned-links';

export interface Pause {
  /** Also the alias under which the user chooses its node. */
  readonly id: string;
  /** The position of the next command. */
  readonly before: number;
  readonly why: Text;
  /** The text's own words. */
  readonly quote: string;
  /** What is offered. `type`: to enter `line`. */
  readonly action: Interruption['action'] | 'type';
  /** Undefined until the user has chosen one. */
  readonly node: NodeSnapshot | undefined;
  readonly line?: string;
  /** Set if it is there because a node has another role than in the text. It ends when that changes. */
  readonly isMismatch?: true;
  /** Offered beside a change of roles: the text's server becomes the present master. */
  readonly instead?: { readonly server: Alias; readonly master: NodeSnapshot };
}

export const pauseId = (position: number): string => `?pause ${position}`;

const isUp = ({ container }: NodeSnapshot): boolean => container?.state === 'running';

const only = <T>(all: readonly T[]): T | undefined => (new Set(all).size === 1 ? all[0] : undefined);

function whyPaused(action: Interruption['action']): Text {
  if (action === 'wait') return text('The text fails over here.');
  if (action === 'pause') return text('The text freezes a server here.');
  return action === 'stop'
    ? text('The text stops a server here.')
    : text('The text brings a server back here.');
}

export function nextInterruption(paste: MatchedPaste): Pause | undefined {
  const { interruptions, commands, servers, topology, progress, chosen, current } = paste;
  const position = interruptions.findIndex((_, i) => !progress.done.has(pauseId(i)));
  const next = interruptions[position];
  if (!next) return undefined;
  const { action, before, line, sentence = '' } = next;
  const id = pauseId(position);
  const previous = commands[before - 1];
  const command = previous?.line === line && takesDown(previous, commands.length) ? previous : undefined;
  const server = command?.server ?? next.server;
  const nodesOf = (names: readonly (string | undefined)[]): NodeSnapshot[] =>
    servers.flatMap(({ aliases, node }) =>
      node && aliases.some((alias) => names.includes(alias)) ? node : [],
    );
  const offered = (): NodeSnapshot | undefined => {
    if (action === 'start') return only(topology.nodes.filter((node) => !isUp(node)));
    if (command && !server) return current;
    if (server && !isUnplaced(server)) return undefined;
    const object = stoppedIn(sentence);
    const words = object.match(/\w[\w.:-]*\w/g) ?? [];
    const named = nodesOf(words.flatMap((word) => [word, `:${word}`, `${word}:${DEFAULT_PORT}`]));
    const roles = object.match(/[主从]|master|primary|slave|replica(?!t)|sentinel|哨兵/gi) ?? [];
    const isMaster =
      command?.role === 'master' || (roles.length > 0 && roles.every((role) => /^[主mp]/i.test(role)));
    return only(named) ?? (isMaster ? rightfulMaster(topology) : undefined);
  };
  return {
    id,
    before,
    action,
    why: whyPaused(action),
    quote: [...new Set([sentence, line])].filter(Boolean).join(' … '),
    node: topology.nodes.find(({ name }) => name === chosen[id]) ?? nodesOf([server])[0] ?? offered(),
  };
}

/** The pause before a command whose printed reply shows a role that its node will not have. */
export function roleMismatch(
  command: PastedCommand,
  at: number,
  node: NodeSnapshot,
  links: PlannedLinks,
  { progress }: MatchedPaste,
): Pause | undefined {
  const id = `?role ${at}`;
  const isRejected = links.rejects(command, node);
  // After a failover, a write without a printed reply is hardly meant to fail.
  const needsMaster = progress.from > 0 && isRejected && !command.expectsError;
  const expected = command.shownRole ?? (needsMaster ? 'master' : undefined);
  const role = links.roleOf(node);
  if (!expected || !role || progress.done.has(id)) return undefined;
  const pause = { id, before: at, quote: command.line, node, isMismatch: true } as const;
  if (role === expected) {
    const spare = links.spareFor(node, command.shownReplicas ?? 0);
    const line = `REPLICAOF ${addressWords(node)}`;
    return spare && { ...pause, why: notReplica(spare), node: spare, action: 'type', line };
  }
  if (expected === 'master' && WRITE.test(command.words[0] ?? '') && !isRejected) return undefined;
  const why =
    expected === 'master'
      ? text('The text expects a master here, but {0} is a replica.', node.name)
      : notReplica(node);
  const { server } = command;
  const master = links.masterOf(node);
  const instead = server && master && links.roleOf(master) === 'master' && { instead: { server, master } };
  return { ...pause, why, ...roleChange(node, links), ...instead };
}

const notReplica = ({ name }: NodeSnapshot): Text =>
  text('The text expects a replica here, but {0} is a master.', name);

/** How a node gets the other role. */
function roleChange(node: NodeSnapshot, links: PlannedLinks): Pick<Pause, 'node' | 'action' | 'line'> {
  const { topology } = links;
  const role = links.roleOf(node);
  const master = links.masterOf(node) ?? node;
  if (topology.shape === 'cluster') {
    const replica = role === 'replica' ? node : topology.nodes.find((one) => links.masterOf(one) === node);
    return { node: replica, action: replica ? 'type' : 'wait', line: 'CLUSTER FAILOVER' };
  }
  const sentinel = topology.nodes.find((one) => viewsAt([one], master).length > 0);
  const name = viewsAt(topology.nodes, master)[0]?.masterName;
  if (name) return { node: sentinel, action: 'type', line: joinWords(['SENTINEL', 'FAILOVER', name]) };
  if (role === 'replica') return { node, action: 'type', line: 'REPLICAOF NO ONE' };
  const masters = links.masters();
  const other = only(
    (masters.length > 0 ? masters : dataNodes(topology).slice(0, 1)).filter((one) => one !== node),
  );
  return other
    ? { node, action: 'type', line: `REPLICAOF ${addressWords(other)}` }
    : { node, action: 'wait' };
}

const viewsAt = (nodes: readonly NodeSnapshot[], master: NodeSnapshot): SentinelView[] =>
  nodes.flatMap(viewsOf).filter(({ masterIp, masterPort }) => isAt(master, masterIp, masterPort));

/**
 * `early`: the sentinels could not fail over yet. `open`: it is the user's turn. `settling`: the nodes are still changing
 * their roles.
 */
export type PauseState = 'early' | 'open' | 'settling' | 'done';

/** @param runId the node's when the pause began */
export function pauseState(
  { action, node, isMismatch }: Pause,
  topology: TopologySnapshot,
  runId?: string,
): PauseState {
  if (isMismatch || (!node && action !== 'wait')) return 'open';
  if (node && action === 'start' && !isUp(node)) return 'open';
  if (node && action === 'restart' && runIdOf(node) === runId) return 'open';
  if (node && (action === 'stop' || action === 'pause') && isUp(node)) {
    const views = viewsAt(topology.nodes, node);
    const count = topology.nodes.filter((one) => masterOf(one, topology) === node).length;
    const knowAll = views.every(
      ({ otherSentinels, replicas }) => otherSentinels.length >= views.length - 1 && replicas.length >= count,
    );
    return knowAll ? 'open' : 'early';
  }
  if (node && action === 'restart' && !isUp(node)) return 'settling';
  return hasSettled(topology) ? 'done' : 'settling';
}

function hasSettled(topology: TopologySnapshot): boolean {
  const views = topology.nodes.flatMap(viewsOf);
  const failsOver = views.length > 0 || topology.shape === 'cluster';
  return dataNodes(topology).every((node) => {
    const { answer } = node;
    if (!isUp(node)) return viewsAt(topology.nodes, node).length === 0;
    if (answer.kind !== 'data' || answer.cluster?.state === 'fail') return false;
    if (answer.replication.role === 'master')
      return !views.some(({ replicas }) => replicas.some(({ ip, port }) => isAt(node, ip, port)));
    const master = masterOf(node, topology);
    return master && !isUp(master) ? !failsOver : answer.replication.link === 'up';
  });
}
