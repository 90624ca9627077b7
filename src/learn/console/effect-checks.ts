import { isLocalhost } from '../../core/model/addresses/addresses';
import {
  claimedSlotsOf,
  clusterPeersOf,
  clusterViewOf,
  hasMetClusterPeer,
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
import {
  describeFailedConnectAfterOk,
  explainWrongAddress,
  findNodeByClusterId,
  formatHostPortArgs,
} from './addresses';
import { type EnteredCommand, joinCommandLine } from './command-line';
import { type ConsoleNote, infoNote, warningNote } from './entry';
import { withoutFailingSuggestion } from './suggestions';
import { hasCommandOption, matchesCommandName } from './typed-command';

/** The effect that a command has had so far. */
export interface CommandEffect {
  readonly note: ConsoleNote;
  /** How long after the command to wait for a better effect before the note is shown. */
  readonly waitBeforeShowingMs: number;
}

/** @param nodeBefore the node as it was when the command was sent */
type EffectCheck = (command: EnteredCommand, nodeBefore: NodeSnapshot) => CommandEffect;

const EFFECT_TIMEOUT_MS = 12_000;

/** An address that looks wrong gets a chance too: it may lead somewhere that we do not know. */
const LIKELY_FINAL_EFFECT_GRACE_MS = 2000;

const finalEffect = (note: ConsoleNote): CommandEffect => ({ note, waitBeforeShowingMs: 0 });
const pendingEffect = (note: ConsoleNote): CommandEffect => ({
  note,
  waitBeforeShowingMs: EFFECT_TIMEOUT_MS,
});
const likelyFinalEffect = (note: ConsoleNote): CommandEffect => ({
  note,
  waitBeforeShowingMs: LIKELY_FINAL_EFFECT_GRACE_MS,
});

/** How to tell the effect of a command whose OK only means that the server will try; undefined for other commands. */
export function effectCheckFor(enteredCommand: EnteredCommand): EffectCheck | undefined {
  const check = effectCheckByCommand(enteredCommand);
  if (!check || hidesFindings(enteredCommand.topology)) return undefined;
  return (command, nodeBefore) => {
    const effect = check(command, nodeBefore);
    return { ...effect, note: withoutFailingSuggestion(effect.note, command.topology) };
  };
}

function effectCheckByCommand({ args, node }: EnteredCommand): EffectCheck | undefined {
  const isOneOf = (...names: string[]): boolean => matchesCommandName(args, ...names);
  if (isOneOf('CLUSTER MEET')) return checkClusterMeet;
  if (isOneOf('REPLICAOF', 'SLAVEOF', 'CLUSTER REPLICATE'))
    return hasCommandOption(args, 'ONE') ? checkPromotion : checkReplicationLink;
  if (isOneOf('SENTINEL MONITOR') || (isOneOf('SENTINEL SET') && hasCommandOption(args, 'QUORUM')))
    return checkSentinelMonitor;
  if (isOneOf('CLUSTER FAILOVER')) return checkPromotion;
  if (isOneOf('FAILOVER') && !hasCommandOption(args, 'ABORT')) return checkReplicationLink;
  if (isOneOf('SENTINEL FAILOVER')) return checkSentinelFailover;
  if (isOneOf('CLUSTER ADDSLOTS', 'CLUSTER ADDSLOTSRANGE') && observedRole(node) === 'replica')
    return checkSlotsOnReplica;
  if (isOneOf('CLUSTER ADDSLOTS') && args.length === 4 && Number(args[3]) - Number(args[2]) > 100)
    return warnOfTwoSlotsInsteadOfRange;
  return undefined;
}

/** Whether a command would fail only because the nodes have not yet told each other what the commands before it did. */
export function mustWaitForClusterGossip({ args, node, topology }: EnteredCommand): boolean {
  if (!clusterViewOf(node) || !topology.nodes.every(observedRole)) return false;
  if (matchesCommandName(args, 'CLUSTER REPLICATE')) {
    const master = findNodeByClusterId(topology, args[2]);
    const isKnownToAnyPeer = (one: NodeSnapshot): boolean =>
      topology.nodes.some((other) => other !== one && hasMetClusterPeer(other, one));
    return (
      master !== undefined &&
      !hasMetClusterPeer(node, master) &&
      isKnownToAnyPeer(node) &&
      isKnownToAnyPeer(master)
    );
  }
  return (
    countSlots(mastersOf(topology).flatMap(claimedSlotsOf)) === SLOT_COUNT &&
    !matchesCommandName(args, 'CLUSTER MEET') &&
    topology.nodes.some((one) => reportsClusterDown(one) && clusterPeersOf(one).length > 1)
  );
}

/** @param commands `forAddress` is suggested if another node was meant, and `inspect` otherwise */
function failedConnectionEffect(
  { node, topology }: EnteredCommand,
  host: string,
  port: number,
  commands: { readonly forAddress: (address: string) => string; readonly inspect: string },
): CommandEffect {
  const wrongAddressInfo = explainWrongAddress(topology, node, host, port);
  const target = findNodeAt(topology, host, port);
  const unresponsiveReason =
    target && !observedRole(target) ? text('{0} is not responding', target.name) : undefined;
  const isReplicaWithoutMaster =
    target && observedRole(target) === 'replica' && !rootMaster(target, topology);
  const noMasterReason = isReplicaWithoutMaster
    ? text('{0} is a replica that has no master', target.name)
    : undefined;
  const why: Text =
    wrongAddressInfo?.why ??
    unresponsiveReason ??
    noMasterReason ??
    text('the cause is not known yet; the suggested command gives more details');
  const suggestedLine = wrongAddressInfo?.intendedNode
    ? commands.forAddress(formatHostPortArgs(wrongAddressInfo.intendedNode))
    : commands.inspect;
  return (wrongAddressInfo ? likelyFinalEffect : pendingEffect)(
    warningNote(describeFailedConnectAfterOk(node, host, port, why), node, suggestedLine),
  );
}

const checkClusterMeet: EffectCheck = (command) => {
  const { args, node, topology } = command;
  const host = args[2] ?? '';
  const port = Number(args[3]);
  const target = findNodeAt(topology, host, port);
  const peers = clusterPeersOf(node);
  const isListed = peers.some(
    (peer) =>
      peer.ip === host && peer.port === port && !peer.flags.some((flag) => /^(handshake|myself)$/.test(flag)),
  );
  if (isListed || (target && target !== node && hasMetClusterPeer(node, target)))
    return finalEffect(infoNote(text('{0} now knows {1}.', node.name, target?.name ?? `${host}:${port}`)));
  return failedConnectionEffect(command, host, port, {
    forAddress: (address) => `CLUSTER MEET ${address}`,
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
  const masterName = master?.name ?? masterAddress;
  const replicaOfLine = (address: string): string =>
    topology.shape === 'cluster' ? 'CLUSTER NODES' : `REPLICAOF ${address}`;
  // A later command must not make this one look right.
  if (
    matchesCommandName(args, 'REPLICAOF', 'SLAVEOF') &&
    (args[1]?.toLowerCase() !== masterHost.toLowerCase() || Number(args[2]) !== masterPort)
  )
    return likelyFinalEffect(
      infoNote(text('{0} has been assigned a different master in the meantime.', node.name)),
    );
  // Sentinels would undo a promotion.
  const electedMaster = masterChosenBySentinels(topology);
  const undoLine = electedMaster ? replicaOfLine(formatHostPortArgs(electedMaster)) : 'REPLICAOF NO ONE';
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
    return likelyFinalEffect(warningNote(message, node, undoLine));
  }
  if (replication.syncInProgress)
    return pendingEffect(infoNote(text('{0} has begun to copy the data of {1}.', node.name, masterName)));
  if (master && masterOf(master, topology) === master) {
    const why = text('{0} is configured to replicate itself ({1})', master.name, masterAddress);
    return finalEffect(
      warningNote(describeFailedConnectAfterOk(node, masterHost, masterPort, why), master, undoLine),
    );
  }
  if (replication.linkStatus !== 'up')
    return failedConnectionEffect(command, masterHost, masterPort, {
      forAddress: replicaOfLine,
      inspect: 'INFO replication',
    });
  if (master && observedRole(master) === 'replica') {
    // A chain works, and tutorials teach it. It is a mistake only in an exercise, or where sentinels would undo it.
    if (topology.shape === 'replication' && !currentBuiltInStep(topology))
      return likelyFinalEffect(
        infoNote(text('{0} now replicates {1}, which is itself a replica.', node.name, masterName)),
      );
    const root = rootMaster(node, topology);
    const message = text(
      '{0} replicates {1}, which is itself a replica, instead of the master.',
      node.name,
      masterName,
    );
    return likelyFinalEffect(warningNote(message, node, root && replicaOfLine(formatHostPortArgs(root))));
  }
  return finalEffect(infoNote(text('{0} now replicates {1}.', node.name, masterName)));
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
    (matchesCommandName(args, 'SENTINEL MONITOR') &&
      /^[\d.]+$/.test(args[3] ?? '') &&
      `${view.masterIp} ${view.masterPort}` !== args.slice(3, 5).join(' '))
  )
    return likelyFinalEffect(infoNote(text('{0} no longer monitors that address.', node.name)));
  const removeLine = joinCommandLine(['SENTINEL', 'REMOVE', name]);
  const expectedMasterName = currentBuiltInStep(topology) ? EXERCISE_MASTER_NAME : name;
  const sentinelCount = Math.max(sentinelNodes(topology).length, view.otherSentinels.length + 1);
  const reachableQuorum = view.quorum > sentinelCount ? majorityOf(sentinelCount) : view.quorum;
  const quorum = currentBuiltInStep(topology) ? EXERCISE_SENTINEL_SETTINGS.quorum : reachableQuorum;
  const isExtraMonitorEntry =
    name !== expectedMasterName &&
    sentinelViewsOf(node).some(({ masterName }) => masterName === expectedMasterName);
  const correctionLines = (address: string): string =>
    isExtraMonitorEntry
      ? removeLine
      : `${removeLine}\n${joinCommandLine(['SENTINEL', 'MONITOR', expectedMasterName])} ${address} ${quorum}`;
  if (!view.masterRunId)
    return failedConnectionEffect(command, view.masterIp, view.masterPort, {
      forAddress: correctionLines,
      inspect: removeLine,
    });
  const master = findNodeAt(topology, view.masterIp, view.masterPort);
  if (master && observedRole(master) === 'replica') {
    const root = rootMaster(master, topology);
    const message = text(
      '{0} monitors {1}, which is a replica, instead of the master.',
      node.name,
      master.name,
    );
    return finalEffect(
      warningNote(message, node, root ? correctionLines(formatHostPortArgs(root)) : removeLine),
    );
  }
  if (name !== expectedMasterName) {
    const message = text(
      'This exercise needs the master to be monitored under the name {0}.',
      expectedMasterName,
    );
    return finalEffect(warningNote(message, node, correctionLines(`${view.masterIp} ${view.masterPort}`)));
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
  if (matchesCommandName(args, 'SENTINEL SET'))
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
  const hasMasterChanged =
    previousView?.masterIp !== view?.masterIp || previousView?.masterPort !== view?.masterPort;
  if (hasMasterChanged && master && observedRole(master) === 'master')
    return finalEffect(infoNote(text('{0} is now a master.', master.name)));
  const note = warningNote(
    text('Despite the OK, the failover has not finished. Activity shows its progress.'),
  );
  return { note, waitBeforeShowingMs: 2 * EFFECT_TIMEOUT_MS };
};

/** The replica goes on claiming the slots. If its config epoch is the higher one, it even takes them from its master. */
const checkSlotsOnReplica: EffectCheck = ({ args, node }) => {
  const message = text(
    'Despite the OK, these slots are not served: {0} is a replica, and only masters serve slots. Remove them from this node, and then assign them on a master.',
    node.name,
  );
  const releaseSubcommand = matchesCommandName(args, 'CLUSTER ADDSLOTS') ? 'DELSLOTS' : 'DELSLOTSRANGE';
  return finalEffect(
    warningNote(message, node, joinCommandLine(['CLUSTER', releaseSubcommand, ...args.slice(2)])),
  );
};

const warnOfTwoSlotsInsteadOfRange: EffectCheck = ({ args, node }) => {
  const first = Number(args[2]);
  const last = Number(args[3]);
  const message = text('This assigned only the two slots {0} and {1}, not those between them.', first, last);
  return finalEffect(warningNote(message, node, `CLUSTER ADDSLOTSRANGE ${first + 1} ${last - 1}`));
};
