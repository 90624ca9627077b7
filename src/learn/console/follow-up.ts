import { isLocalhost } from '../../core/model/addresses/addresses';
import { clusterOf, knows, ownSlots, peersOf, reportsClusterDown } from '../../core/model/cluster-facts';
import { currentStep, hidesFindings, MASTER_NAME } from '../../core/model/exercise-steps';
import { isInLoop } from '../../core/model/health/replica-chains';
import { hasOption, isCommand } from '../../core/model/parse/typed-command';
import { majorityOf } from '../../core/model/sizes';
import { countSlots, SLOT_COUNT } from '../../core/model/slot-ranges';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import {
  masterOf,
  mastersOf,
  nodeAt,
  observedRole,
  replicationOf,
  rootMaster,
  sentinelNodes,
  sentinelsMaster,
  viewsOf,
} from '../../core/model/topology';
import { SENTINEL_SETTINGS } from '../exercises/goals/nodes';
import { addressWords, nodeWithId, notConnected, wrongAddress } from './addresses';
import { joinWords, type Typed } from './command-line';
import { info, type Note, warning } from './entry';
import { withSoundAdvice } from './suggestions';

/** What has come of a command so far. */
export interface Effect {
  readonly note: Note;
  /** How long after the command to hope for better before the note is shown, ms. */
  readonly patienceMs: number;
}

/** @param before the node as it was when the command was sent */
type FollowUp = (now: Typed, before: NodeSnapshot) => Effect;

const USUAL_MS = 12_000;

/** An address that looks wrong gets a chance too: it may lead somewhere that we do not know. */
const DOUBTFUL_MS = 2000;

const settled = (note: Note): Effect => ({ note, patienceMs: 0 });
const pending = (note: Note): Effect => ({ note, patienceMs: USUAL_MS });
const doubtful = (note: Note): Effect => ({ note, patienceMs: DOUBTFUL_MS });

/** How to tell the effect of a command whose OK only means that the server will try; undefined for other commands. */
export function followUpOf(typed: Typed): FollowUp | undefined {
  const followUp = followUpByCommand(typed);
  if (!followUp || hidesFindings(typed.topology)) return undefined;
  return (now, before) => {
    const effect = followUp(now, before);
    return { ...effect, note: withSoundAdvice(effect.note, now.topology) };
  };
}

function followUpByCommand({ words, node }: Typed): FollowUp | undefined {
  const is = (...names: string[]): boolean => isCommand(words, ...names);
  if (is('CLUSTER MEET')) return meet;
  if (is('REPLICAOF', 'SLAVEOF', 'CLUSTER REPLICATE')) return hasOption(words, 'ONE') ? promotion : link;
  if (is('SENTINEL MONITOR') || (is('SENTINEL SET') && hasOption(words, 'QUORUM'))) return monitor;
  if (is('CLUSTER FAILOVER')) return promotion;
  if (is('FAILOVER') && !hasOption(words, 'ABORT')) return link;
  if (is('SENTINEL FAILOVER')) return sentinelFailover;
  if (is('CLUSTER ADDSLOTS', 'CLUSTER ADDSLOTSRANGE') && observedRole(node) === 'replica')
    return slotsOnReplica;
  if (is('CLUSTER ADDSLOTS') && words.length === 4 && Number(words[3]) - Number(words[2]) > 100)
    return twoSlots;
  return undefined;
}

/** Whether a command would fail only because the nodes have not yet told each other what the commands before it did. */
export function awaitsGossip({ words, node, topology }: Typed): boolean {
  if (!clusterOf(node) || !topology.nodes.every(observedRole)) return false;
  if (isCommand(words, 'CLUSTER REPLICATE')) {
    const master = nodeWithId(topology, words[2]);
    const isIntroduced = (one: NodeSnapshot): boolean =>
      topology.nodes.some((other) => other !== one && knows(other, one));
    return master !== undefined && !knows(node, master) && isIntroduced(node) && isIntroduced(master);
  }
  return (
    countSlots(mastersOf(topology).flatMap(ownSlots)) === SLOT_COUNT &&
    !isCommand(words, 'CLUSTER MEET') &&
    topology.nodes.some((one) => reportsClusterDown(one) && peersOf(one).length > 1)
  );
}

/** @param commands what to type if another node was meant, and otherwise */
function unreached(
  { node, topology }: Typed,
  host: string,
  port: number,
  commands: { readonly correct: (address: string) => string; readonly inspect: string },
): Effect {
  const wrong = wrongAddress(topology, node, host, port);
  const there = nodeAt(topology, host, port);
  const silence = there && !observedRole(there) ? text('{0} is not responding', there.name) : undefined;
  const isUnlinked = there && observedRole(there) === 'replica' && !rootMaster(there, topology);
  const deadEnd = isUnlinked ? text('{0} is a replica that has no master', there.name) : undefined;
  const why: Text =
    wrong?.why ??
    silence ??
    deadEnd ??
    text('the cause is not known yet; the suggested command gives more details');
  const instead = wrong?.meant ? commands.correct(addressWords(wrong.meant)) : commands.inspect;
  return (wrong ? doubtful : pending)(warning(notConnected(node, host, port, why), node, instead));
}

const meet: FollowUp = (now) => {
  const { words, node, topology } = now;
  const host = words[2] ?? '';
  const port = Number(words[3]);
  const other = nodeAt(topology, host, port);
  const peers = peersOf(node);
  const isListed = peers.some(
    (peer) =>
      peer.ip === host && peer.port === port && !peer.flags.some((flag) => /^(handshake|myself)$/.test(flag)),
  );
  if (isListed || (other && other !== node && knows(node, other)))
    return settled(info(text('{0} now knows {1}.', node.name, other?.name ?? `${host}:${port}`)));
  return unreached(now, host, port, {
    correct: (address) => `CLUSTER MEET ${address}`,
    inspect: 'CLUSTER NODES',
  });
};

const link: FollowUp = (now) => {
  const { words, node, topology } = now;
  const facts = replicationOf(node);
  if (facts?.role !== 'replica')
    return pending(
      warning(text('Despite the OK, {0} is not a replica.', node.name), node, 'INFO replication'),
    );
  const { masterHost, masterPort } = facts;
  const master = masterOf(node, topology);
  const given = `${masterHost}:${masterPort}`;
  const name = master?.name ?? given;
  const correct = (address: string): string =>
    topology.shape === 'cluster' ? 'CLUSTER NODES' : `REPLICAOF ${address}`;
  // A later command must not make this one look right.
  if (
    isCommand(words, 'REPLICAOF', 'SLAVEOF') &&
    (words[1]?.toLowerCase() !== masterHost.toLowerCase() || Number(words[2]) !== masterPort)
  )
    return doubtful(info(text('{0} has been assigned a different master in the meantime.', node.name)));
  // Sentinels would undo a promotion.
  const chosen = sentinelsMaster(topology);
  const undo = chosen ? correct(addressWords(chosen)) : 'REPLICAOF NO ONE';
  if (master === node || (masterPort === node.port && isLocalhost(masterHost))) {
    const what = text(
      'Despite the OK, {0} cannot replicate itself: undo this, then type your command on another node.',
      node.name,
    );
    return settled(warning(what, node, undo));
  }
  if (isInLoop(node, topology)) {
    const what = text(
      '{0} is in a loop of replicas that replicate each other, so there is no master to accept writes.',
      node.name,
    );
    return doubtful(warning(what, node, undo));
  }
  if (facts.syncInProgress)
    return pending(info(text('{0} has begun to copy the data of {1}.', node.name, name)));
  if (master && masterOf(master, topology) === master) {
    const why = text('{0} is configured to replicate itself ({1})', master.name, given);
    return settled(warning(notConnected(node, masterHost, masterPort, why), master, undo));
  }
  if (facts.link !== 'up')
    return unreached(now, masterHost, masterPort, { correct, inspect: 'INFO replication' });
  if (master && observedRole(master) === 'replica') {
    // A chain works, and tutorials teach it. It is a mistake only in an exercise, or where sentinels would undo it.
    if (topology.shape === 'replication' && !currentStep(topology))
      return doubtful(info(text('{0} now replicates {1}, which is itself a replica.', node.name, name)));
    const root = rootMaster(node, topology);
    const what = text(
      '{0} replicates {1}, which is itself a replica, instead of the master.',
      node.name,
      name,
    );
    return doubtful(warning(what, node, root && correct(addressWords(root))));
  }
  return settled(info(text('{0} now replicates {1}.', node.name, name)));
};

const promotion: FollowUp = ({ node, topology }) => {
  if (observedRole(node) !== 'master') {
    const what = text(
      'Despite the OK, {0} has not become a master. For that, its current master and a majority of all masters must respond.',
      node.name,
    );
    return pending(warning(what));
  }
  const chosen = sentinelsMaster(topology);
  if (!chosen || chosen === node) return settled(info(text('{0} is now a master.', node.name)));
  const what = text(
    'The sentinels still consider {0} the master and will undo this change. Use SENTINEL FAILOVER instead.',
    chosen.name,
  );
  return settled(warning(what));
};

const monitor: FollowUp = (now) => {
  const { words, node, topology } = now;
  const name = words[2] ?? '';
  const view = viewsOf(node).find(({ masterName }) => masterName === name);
  if (
    !view ||
    (isCommand(words, 'SENTINEL MONITOR') &&
      /^[\d.]+$/.test(words[3] ?? '') &&
      `${view.masterIp} ${view.masterPort}` !== words.slice(3, 5).join(' '))
  )
    return doubtful(info(text('{0} no longer monitors that address.', node.name)));
  const remove = joinWords(['SENTINEL', 'REMOVE', name]);
  const wanted = currentStep(topology) ? MASTER_NAME : name;
  const count = Math.max(sentinelNodes(topology).length, view.otherSentinels.length + 1);
  const reachable = view.quorum > count ? majorityOf(count) : view.quorum;
  const quorum = currentStep(topology) ? SENTINEL_SETTINGS.quorum : reachable;
  const isSpare = name !== wanted && viewsOf(node).some(({ masterName }) => masterName === wanted);
  const correct = (address: string): string =>
    isSpare ? remove : `${remove}\n${joinWords(['SENTINEL', 'MONITOR', wanted])} ${address} ${quorum}`;
  if (!view.masterRunId) return unreached(now, view.masterIp, view.masterPort, { correct, inspect: remove });
  const master = nodeAt(topology, view.masterIp, view.masterPort);
  if (master && observedRole(master) === 'replica') {
    const root = rootMaster(master, topology);
    const what = text('{0} monitors {1}, which is a replica, instead of the master.', node.name, master.name);
    return settled(warning(what, node, root ? correct(addressWords(root)) : remove));
  }
  if (name !== wanted) {
    const what = text('This exercise needs the master to be monitored under the name {0}.', wanted);
    return settled(warning(what, node, correct(`${view.masterIp} ${view.masterPort}`)));
  }
  if (view.quorum > count) {
    const what = text(
      '{0} has a quorum of {1}, which {2} sentinels can never reach.',
      node.name,
      view.quorum,
      count,
    );
    return settled(warning(what, node, joinWords(['SENTINEL', 'SET', name, 'quorum', `${quorum}`])));
  }
  if (isCommand(words, 'SENTINEL SET'))
    return settled(info(text('Each sentinel has its own settings, so this changed only {0}.', node.name)));
  return settled(info(text('{0} now monitors {1}.', node.name, master?.name ?? view.masterIp)));
};

const sentinelFailover: FollowUp = ({ words, node, topology }, before) => {
  const [old, view] = [before, node].map((one) =>
    viewsOf(one).find(({ masterName }) => masterName === words[2]),
  );
  const master = view && nodeAt(topology, view.masterIp, view.masterPort);
  const hasChanged = old?.masterIp !== view?.masterIp || old?.masterPort !== view?.masterPort;
  if (hasChanged && master && observedRole(master) === 'master')
    return settled(info(text('{0} is now a master.', master.name)));
  const note = warning(text('Despite the OK, the failover has not finished. Activity shows its progress.'));
  return { note, patienceMs: 2 * USUAL_MS };
};

/** The replica goes on claiming the slots. If its config epoch is the higher one, it even takes them from its master. */
const slotsOnReplica: FollowUp = ({ words, node }) => {
  const what = text(
    'Despite the OK, these slots are not served: {0} is a replica, and only masters serve slots. Remove them from this node, and then assign them on a master.',
    node.name,
  );
  const release = isCommand(words, 'CLUSTER ADDSLOTS') ? 'DELSLOTS' : 'DELSLOTSRANGE';
  return settled(warning(what, node, joinWords(['CLUSTER', release, ...words.slice(2)])));
};

const twoSlots: FollowUp = ({ words, node }) => {
  const first = Number(words[2]);
  const last = Number(words[3]);
  const what = text('This assigned only the two slots {0} and {1}, not those between them.', first, last);
  return settled(warning(what, node, `CLUSTER ADDSLOTSRANGE ${first + 1} ${last - 1}`));
};
