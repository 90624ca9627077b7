import { isLocalhost } from '../../core/model/addresses/addresses';
import {
  clusterViewOf,
  knowsPeer,
  ownSlots,
  peersOf,
  reportsClusterDown,
} from '../../core/model/cluster-facts';
import { isInReplicationLoop } from '../../core/model/health/replica-chains';
import { hidesFindings } from '../../core/model/manual-mode';
import { majorityOf } from '../../core/model/sizes';
import { countSlots, SLOT_COUNT } from '../../core/model/slot-ranges';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import {
  findNodeAt,
  masterChosenBySentinels,
  masterOf,
  mastersOf,
  observedRole,
  replicationOf,
  rootMaster,
  sentinelNodes,
  sentinelViewsOf,
} from '../../core/model/topology';
import { currentBuiltInStep, EXERCISE_MASTER_NAME } from '../goals/exercise-steps';
import { EXERCISE_SENTINEL_SETTINGS } from '../goals/nodes';
import { addressArgsOf, describeNotConnected, explainWrongAddress, findNodeByClusterId } from './addresses';
import { joinCommandLine, type TypedCommand } from './command-line';
import { type ConsoleNote, infoNote, warningNote } from './entry';
import { withoutMistakenSuggestion } from './suggestions';
import { hasOption, isCommand } from './typed-command';

/** The effect that a command has had so far. */
export interface CommandEffect {
  readonly note: ConsoleNote;
  /** How long after the command to wait for a better effect before the note is shown. */
  readonly graceMs: number;
}

/** @param nodeBefore the node as it was when the command was sent */
type EffectCheck = (command: TypedCommand, nodeBefore: NodeSnapshot) => CommandEffect;

const EFFECT_TIMEOUT_MS = 12_000;

/** An address that looks wrong gets a chance too: it may lead somewhere that we do not know. */
const DOUBTFUL_EFFECT_GRACE_MS = 2000;

const finalEffect = (note: ConsoleNote): CommandEffect => ({ note, graceMs: 0 });
const pendingEffect = (note: ConsoleNote): CommandEffect => ({ note, graceMs: EFFECT_TIMEOUT_MS });
const doubtfulEffect = (note: ConsoleNote): CommandEffect => ({ note, graceMs: DOUBTFUL_EFFECT_GRACE_MS });

/** How to tell the effect of a command whose OK only means that the server will try; undefined for other commands. */
export function effectCheckFor(typed: TypedCommand): EffectCheck | undefined {
  const check = effectCheckByCommand(typed);
  if (!check || hidesFindings(typed.topology)) return undefined;
  return (command, nodeBefore) => {
    const effect = check(command, nodeBefore);
    return { ...effect, note: withoutMistakenSuggestion(effect.note, command.topology) };
  };
}

function effectCheckByCommand({ args, node }: TypedCommand): EffectCheck | undefined {
  const isOneOf = (...names: string[]): boolean => isCommand(args, ...names);
  if (isOneOf('CLUSTER MEET')) return checkMeet;
  if (isOneOf('REPLICAOF', 'SLAVEOF', 'CLUSTER REPLICATE'))
    return hasOption(args, 'ONE') ? checkPromotion : checkReplicationLink;
  if (isOneOf('SENTINEL MONITOR') || (isOneOf('SENTINEL SET') && hasOption(args, 'QUORUM')))
    return checkSentinelMonitor;
  if (isOneOf('CLUSTER FAILOVER')) return checkPromotion;
  if (isOneOf('FAILOVER') && !hasOption(args, 'ABORT')) return checkReplicationLink;
  if (isOneOf('SENTINEL FAILOVER')) return checkSentinelFailover;
  if (isOneOf('CLUSTER ADDSLOTS', 'CLUSTER ADDSLOTSRANGE') && observedRole(node) === 'replica')
    return checkSlotsOnReplica;
  if (isOneOf('CLUSTER ADDSLOTS') && args.length === 4 && Number(args[3]) - Number(args[2]) > 100)
    return checkTwoSlots;
  return undefined;
}

/** Whether a command would fail only because the nodes have not yet told each other what the commands before it did. */
export function needsGossipFirst({ args, node, topology }: TypedCommand): boolean {
  if (!clusterViewOf(node) || !topology.nodes.every(observedRole)) return false;
  if (isCommand(args, 'CLUSTER REPLICATE')) {
    const master = findNodeByClusterId(topology, args[2]);
    const isIntroduced = (one: NodeSnapshot): boolean =>
      topology.nodes.some((other) => other !== one && knowsPeer(other, one));
    return master !== undefined && !knowsPeer(node, master) && isIntroduced(node) && isIntroduced(master);
  }
  return (
    countSlots(mastersOf(topology).flatMap(ownSlots)) === SLOT_COUNT &&
    !isCommand(args, 'CLUSTER MEET') &&
    topology.nodes.some((one) => reportsClusterDown(one) && peersOf(one).length > 1)
  );
}

/** @param commands `correct` is suggested if another node was meant, and `inspect` otherwise */
function unreachedAddressEffect(
  { node, topology }: TypedCommand,
  host: string,
  port: number,
  commands: { readonly correct: (address: string) => string; readonly inspect: string },
): CommandEffect {
  const wrongAddressInfo = explainWrongAddress(topology, node, host, port);
  const target = findNodeAt(topology, host, port);
  const silentReason =
    target && !observedRole(target) ? text('{0} is not responding', target.name) : undefined;
  const isUnlinked = target && observedRole(target) === 'replica' && !rootMaster(target, topology);
  const noMasterReason = isUnlinked ? text('{0} is a replica that has no master', target.name) : undefined;
  const why: Text =
    wrongAddressInfo?.why ??
    silentReason ??
    noMasterReason ??
    text('the cause is not known yet; the suggested command gives more details');
  const suggestedLine = wrongAddressInfo?.meant
    ? commands.correct(addressArgsOf(wrongAddressInfo.meant))
    : commands.inspect;
  return (wrongAddressInfo ? doubtfulEffect : pendingEffect)(
    warningNote(describeNotConnected(node, host, port, why), node, suggestedLine),
  );
}

const checkMeet: EffectCheck = (command) => {
  const { args, node, topology } = command;
  const host = args[2] ?? '';
  const port = Number(args[3]);
  const target = findNodeAt(topology, host, port);
  const peers = peersOf(node);
  const isListed = peers.some(
    (peer) =>
      peer.ip === host && peer.port === port && !peer.flags.some((flag) => /^(handshake|myself)$/.test(flag)),
  );
  if (isListed || (target && target !== node && knowsPeer(node, target)))
    return finalEffect(infoNote(text('{0} now knows {1}.', node.name, target?.name ?? `${host}:${port}`)));
  return unreachedAddressEffect(command, host, port, {
    correct: (address) => `CLUSTER MEET ${address}`,
    inspect: 'CLUSTER NODES',
  });
};

const checkReplicationLink: EffectCheck = (command) => {
  const { args, node, topology } = command;
  const replication = replicationOf(node);
  if (replication?.role !== 'replica')
    return pendingEffect(
      warningNote(text('Despite the OK, {0} is not a replica.', node.name), node, 'INFO replication'),
    );
  const { masterHost, masterPort } = replication;
  const master = masterOf(node, topology);
  const masterAddress = `${masterHost}:${masterPort}`;
  const name = master?.name ?? masterAddress;
  const correct = (address: string): string =>
    topology.shape === 'cluster' ? 'CLUSTER NODES' : `REPLICAOF ${address}`;
  // A later command must not make this one look right.
  if (
    isCommand(args, 'REPLICAOF', 'SLAVEOF') &&
    (args[1]?.toLowerCase() !== masterHost.toLowerCase() || Number(args[2]) !== masterPort)
  )
    return doubtfulEffect(
      infoNote(text('{0} has been assigned a different master in the meantime.', node.name)),
    );
  // Sentinels would undo a promotion.
  const electedMaster = masterChosenBySentinels(topology);
  const undoLine = electedMaster ? correct(addressArgsOf(electedMaster)) : 'REPLICAOF NO ONE';
  if (master === node || (masterPort === node.port && isLocalhost(masterHost))) {
    const message = text(
      'Despite the OK, {0} cannot replicate itself: undo this, then type your command on another node.',
      node.name,
    );
    return finalEffect(warningNote(message, node, undoLine));
  }
  if (isInReplicationLoop(node, topology)) {
    const message = text(
      '{0} is in a loop of replicas that replicate each other, so there is no master to accept writes.',
      node.name,
    );
    return doubtfulEffect(warningNote(message, node, undoLine));
  }
  if (replication.syncInProgress)
    return pendingEffect(infoNote(text('{0} has begun to copy the data of {1}.', node.name, name)));
  if (master && masterOf(master, topology) === master) {
    const why = text('{0} is configured to replicate itself ({1})', master.name, masterAddress);
    return finalEffect(
      warningNote(describeNotConnected(node, masterHost, masterPort, why), master, undoLine),
    );
  }
  if (replication.link !== 'up')
    return unreachedAddressEffect(command, masterHost, masterPort, { correct, inspect: 'INFO replication' });
  if (master && observedRole(master) === 'replica') {
    // A chain works, and tutorials teach it. It is a mistake only in an exercise, or where sentinels would undo it.
    if (topology.shape === 'replication' && !currentBuiltInStep(topology))
      return doubtfulEffect(
        infoNote(text('{0} now replicates {1}, which is itself a replica.', node.name, name)),
      );
    const root = rootMaster(node, topology);
    const message = text(
      '{0} replicates {1}, which is itself a replica, instead of the master.',
      node.name,
      name,
    );
    return doubtfulEffect(warningNote(message, node, root && correct(addressArgsOf(root))));
  }
  return finalEffect(infoNote(text('{0} now replicates {1}.', node.name, name)));
};

const checkPromotion: EffectCheck = ({ node, topology }) => {
  if (observedRole(node) !== 'master') {
    const message = text(
      'Despite the OK, {0} has not become a master. For that, its current master and a majority of all masters must respond.',
      node.name,
    );
    return pendingEffect(warningNote(message));
  }
  const electedMaster = masterChosenBySentinels(topology);
  if (!electedMaster || electedMaster === node)
    return finalEffect(infoNote(text('{0} is now a master.', node.name)));
  const followUpText = text(
    'The sentinels still consider {0} the master and will undo this change. Use SENTINEL FAILOVER instead.',
    electedMaster.name,
  );
  return finalEffect(warningNote(followUpText));
};

const checkSentinelMonitor: EffectCheck = (command) => {
  const { args, node, topology } = command;
  const name = args[2] ?? '';
  const view = sentinelViewsOf(node).find(({ masterName }) => masterName === name);
  if (
    !view ||
    (isCommand(args, 'SENTINEL MONITOR') &&
      /^[\d.]+$/.test(args[3] ?? '') &&
      `${view.masterIp} ${view.masterPort}` !== args.slice(3, 5).join(' '))
  )
    return doubtfulEffect(infoNote(text('{0} no longer monitors that address.', node.name)));
  const removeLine = joinCommandLine(['SENTINEL', 'REMOVE', name]);
  const wantedName = currentBuiltInStep(topology) ? EXERCISE_MASTER_NAME : name;
  const sentinelCount = Math.max(sentinelNodes(topology).length, view.otherSentinels.length + 1);
  const reachableQuorum = view.quorum > sentinelCount ? majorityOf(sentinelCount) : view.quorum;
  const quorum = currentBuiltInStep(topology) ? EXERCISE_SENTINEL_SETTINGS.quorum : reachableQuorum;
  const isSpare =
    name !== wantedName && sentinelViewsOf(node).some(({ masterName }) => masterName === wantedName);
  const correct = (address: string): string =>
    isSpare
      ? removeLine
      : `${removeLine}\n${joinCommandLine(['SENTINEL', 'MONITOR', wantedName])} ${address} ${quorum}`;
  if (!view.masterRunId)
    return unreachedAddressEffect(command, view.masterIp, view.masterPort, { correct, inspect: removeLine });
  const master = findNodeAt(topology, view.masterIp, view.masterPort);
  if (master && observedRole(master) === 'replica') {
    const root = rootMaster(master, topology);
    const message = text(
      '{0} monitors {1}, which is a replica, instead of the master.',
      node.name,
      master.name,
    );
    return finalEffect(warningNote(message, node, root ? correct(addressArgsOf(root)) : removeLine));
  }
  if (name !== wantedName) {
    const message = text('This exercise needs the master to be monitored under the name {0}.', wantedName);
    return finalEffect(warningNote(message, node, correct(`${view.masterIp} ${view.masterPort}`)));
  }
  if (view.quorum > sentinelCount) {
    const message = text(
      '{0} has a quorum of {1}, which {2} sentinels can never reach.',
      node.name,
      view.quorum,
      sentinelCount,
    );
    return finalEffect(
      warningNote(message, node, joinCommandLine(['SENTINEL', 'SET', name, 'quorum', `${quorum}`])),
    );
  }
  if (isCommand(args, 'SENTINEL SET'))
    return finalEffect(
      infoNote(text('Each sentinel has its own settings, so this changed only {0}.', node.name)),
    );
  return finalEffect(infoNote(text('{0} now monitors {1}.', node.name, master?.name ?? view.masterIp)));
};

const checkSentinelFailover: EffectCheck = ({ args, node, topology }, nodeBefore) => {
  const [previousView, view] = [nodeBefore, node].map((one) =>
    sentinelViewsOf(one).find(({ masterName }) => masterName === args[2]),
  );
  const master = view && findNodeAt(topology, view.masterIp, view.masterPort);
  const hasChanged =
    previousView?.masterIp !== view?.masterIp || previousView?.masterPort !== view?.masterPort;
  if (hasChanged && master && observedRole(master) === 'master')
    return finalEffect(infoNote(text('{0} is now a master.', master.name)));
  const note = warningNote(
    text('Despite the OK, the failover has not finished. Activity shows its progress.'),
  );
  return { note, graceMs: 2 * EFFECT_TIMEOUT_MS };
};

/** The replica goes on claiming the slots. If its config epoch is the higher one, it even takes them from its master. */
const checkSlotsOnReplica: EffectCheck = ({ args, node }) => {
  const message = text(
    'Despite the OK, these slots are not served: {0} is a replica, and only masters serve slots. Remove them from this node, and then assign them on a master.',
    node.name,
  );
  const releaseSubcommand = isCommand(args, 'CLUSTER ADDSLOTS') ? 'DELSLOTS' : 'DELSLOTSRANGE';
  return finalEffect(
    warningNote(message, node, joinCommandLine(['CLUSTER', releaseSubcommand, ...args.slice(2)])),
  );
};

const checkTwoSlots: EffectCheck = ({ args, node }) => {
  const first = Number(args[2]);
  const last = Number(args[3]);
  const message = text('This assigned only the two slots {0} and {1}, not those between them.', first, last);
  return finalEffect(warningNote(message, node, `CLUSTER ADDSLOTSRANGE ${first + 1} ${last - 1}`));
};
