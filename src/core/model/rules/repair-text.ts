import { joinNames } from '../node-names';
import { formatSlots, toSlotRanges } from '../slot-ranges';
import type { NodeSnapshot } from '../snapshot';
import { type Text, text } from '../text';
import type { Repair, RepairKind } from './remedy';

/** What a repair does, in one sentence. @param nodes the topology's, among which are those that the repair names */
export function describeRepair(repair: Repair, nodes: readonly NodeSnapshot[]): Text {
  switch (repair.kind) {
    case 'setConfig':
      return text('Set {0}.', formatSettings(repair.settings));
    case 'announcePublishedPorts':
      return text(
        'Let the nodes announce {0} with their published ports, and set up the sentinels again.',
        repair.host,
      );
    case 'startNodes':
      return text('Start {0}.', namesByIds(repair.nodes, nodes));
    case 'unpauseNodes':
      return text('Unpause {0}.', namesByIds(repair.nodes, nodes));
    default:
      return REPAIR_DESCRIPTIONS[repair.kind];
  }
}

/** For the repairs whose sentence is always the same. */
const REPAIR_DESCRIPTIONS = {
  createCluster: text('Create the cluster: join the nodes and distribute the slots.'),
  renewSentinelIds: text(
    'Delete the “sentinel myid” line of each sentinel that has a duplicate id, and restart it, so that it gets a unique id.',
  ),
  coverSlots: text('Assign each slot to the node that holds its keys, and distribute empty slots evenly.'),
  closeSlots: text('Finish or undo the migration of these slots. No key is lost.'),
  agreeOnSlots: text('Set the correct owner of these slots on the nodes that disagree.'),
  returnKeys: text('Move these keys to the masters that own their slots.'),
  separateEpochs: text('Give each master its own configuration epoch.'),
  forgetNodes: text('Make all nodes forget the missing ones.'),
  reintroduceNodes: text('Introduce these nodes to each other at their current addresses.'),
  separateTwins: text('Give the duplicate node a new node id, and make it join the cluster as a replica.'),
  correctAnnouncement: text('Make these nodes announce an address at which they can be reached.'),
  stopAnnouncingMaster: text('Let the replica announce its own address, and reset the sentinels.'),
  takeOver: text('Let the replicas take over without a vote.'),
  attachReplica: text('Attach a replica to this master.'),
  spreadReplicas: text('Spread the replicas evenly over the masters.'),
  spreadMasters: text('Fail over to replicas on other machines.'),
  allowPartialCoverage: text(
    'Let the cluster keep serving the slots that are available (cluster-require-full-coverage no).',
  ),
  monitorMaster: text('Make these sentinels monitor the current master.'),
  resetSentinels: text('Reset the sentinels one by one, so that they forget the nodes that do not exist.'),
  setQuorum: text('Set the quorum to a majority of the sentinels.'),
  setSentinelTimes: text('Set reasonable timeouts.'),
  setSentinelPassword: text('Give the sentinels the master’s password.'),
  moveSentinelFile: text('Move the sentinel’s configuration to a writable folder.'),
  repoint: text('Make these replicas follow the master.'),
  setMasterPassword: text('Set the login for the master (masteruser, masterauth).'),
  allowPromotion: text('Allow these replicas to become master (replica-priority 100).'),
  makeReadOnly: text('Make the replica read-only.'),
  enlargeBacklog: text('Make the replication backlog larger.'),
  enlargeReplicaBuffer: text('Allow larger output buffers for replicas.'),
  enablePersistence: text('Enable the append-only file.'),
  recreateWithVolume: text('Recreate the container with its data on a volume.'),
  loadModulesOnce: text(
    'Recreate the containers with their data, so that each module is loaded only once at startup.',
  ),
  fixAddress: text(
    'Introduce these nodes to each other at their current addresses. If you choose, their containers also get fixed addresses.',
  ),
  publishPort: text('Publish the ports on this machine, and redirect clients there.'),
  joinNetwork: text('Connect the container to the network of the other nodes.'),
  renewCertificates: text('Issue new certificates for the nodes’ current addresses.'),
  settleContainers: text('Keep the container that has the data, and remove the other one.'),
  releaseHolds: text('Set these settings back to their previous values.'),
  rebuild: text(
    'Create the missing containers or network, reusing the existing volumes, and start all nodes.',
  ),
  finishCreation: text('Start the nodes, connect them, and check that the topology is ready.'),
  finishChange: text('Apply the rest of the change.'),
  settleAddition: text('Remove the partly added nodes, or finish adding them.'),
};

/**
 * Describes a finished repair, in a sentence that stands alone.
 * @param changedNames the names of the nodes that its steps ran on
 */
export function describeFinishedRepair(repair: Repair, changedNames: readonly string[]): Text {
  const names = [...new Set(changedNames)];
  const nodeNames =
    names.length > MAX_NAMES ? text('{0} nodes', names.length) : text('{0}', names.join(', '));
  switch (repair.kind) {
    case 'setConfig':
      return text('Set {0} on {1}', formatSettings(repair.settings), nodeNames);
    case 'coverSlots':
      return text('Slots {0} are served again', formatSlots(repair.slots));
    case 'closeSlots':
      return text('Slots {0} are closed', formatSlots(toSlotRanges(repair.slots)));
    case 'agreeOnSlots':
      return text('All nodes agree on the owner of slots {0}', formatSlots(repair.slots));
    case 'setQuorum':
      return text('Set the quorum to {0}', repair.quorum);
    case 'joinNetwork':
      return text('Connected {0} to network {1}', nodeNames, repair.network);
    default:
      return FINISHED_REPAIR_DESCRIPTIONS[repair.kind](nodeNames);
  }
}

/** For the repairs whose sentence names nothing but the changed nodes. */
const FINISHED_REPAIR_DESCRIPTIONS = {
  createCluster: () => text('Created the cluster'),
  renewSentinelIds: (nodeNames) => text('Restarted {0} without the duplicate sentinel id', nodeNames),
  returnKeys: (nodeNames) => text('Moved keys from {0} to the masters that own their slots', nodeNames),
  separateEpochs: (nodeNames) => text('{0} got a new configuration epoch', nodeNames),
  forgetNodes: (nodeNames) => text('{0} forgot the missing nodes', nodeNames),
  reintroduceNodes: () => text('All nodes know each other’s current addresses'),
  separateTwins: () => text('Each node has its own node id'),
  correctAnnouncement: (nodeNames) => text('Corrected the address announced by {0}', nodeNames),
  stopAnnouncingMaster: () => text('The sentinels now list the replica under its own address'),
  announcePublishedPorts: () => text('The sentinels now list the replicas under their published ports'),
  takeOver: (nodeNames) => text('Promoted {0}', nodeNames),
  spreadMasters: (nodeNames) => text('Promoted {0}', nodeNames),
  attachReplica: (nodeNames) => text('Attached {0} as a replica', nodeNames),
  spreadReplicas: (nodeNames) => text('Attached {0} to another master', nodeNames),
  allowPartialCoverage: () => text('The available slots are served again'),
  monitorMaster: (nodeNames) => text('Made {0} monitor the current master', nodeNames),
  resetSentinels: (nodeNames) => text('Reset {0}', nodeNames),
  setSentinelTimes: (nodeNames) => text('Set the timeouts of {0}', nodeNames),
  setSentinelPassword: (nodeNames) => text('Corrected the login of {0}', nodeNames),
  setMasterPassword: (nodeNames) => text('Corrected the login of {0}', nodeNames),
  moveSentinelFile: (nodeNames) => text('Moved the configuration of {0} to a writable folder', nodeNames),
  repoint: (nodeNames) => text('Made {0} follow the master', nodeNames),
  allowPromotion: (nodeNames) => text('Allowed {0} to become master', nodeNames),
  makeReadOnly: (nodeNames) => text('Made {0} read-only', nodeNames),
  enlargeBacklog: (nodeNames) => text('Made the replication backlog of {0} larger', nodeNames),
  enlargeReplicaBuffer: (nodeNames) => text('Allowed larger output buffers for replicas on {0}', nodeNames),
  enablePersistence: (nodeNames) => text('Enabled the append-only file on {0}', nodeNames),
  recreateWithVolume: (nodeNames) => text('Recreated {0} with the data on a volume', nodeNames),
  loadModulesOnce: (nodeNames) => text('Recreated {0}, so that each module is loaded once', nodeNames),
  fixAddress: (nodeNames) => text('Recreated {0} with a fixed address', nodeNames),
  publishPort: (nodeNames) => text('Clients on this machine can reach {0}', nodeNames),
  renewCertificates: (nodeNames) => text('Issued new certificates for {0}', nodeNames),
  settleContainers: (nodeNames) => text('Kept the container with the data of {0}', nodeNames),
  releaseHolds: () => text('Allowed failovers again'),
  rebuild: () => text('Created what was missing, and started the nodes'),
  finishCreation: () => text('Finished creating the topology'),
  finishChange: () => text('Finished the interrupted change'),
  settleAddition: () => text('No partly added node is left'),
  startNodes: (nodeNames) => text('Started {0}', nodeNames),
  unpauseNodes: (nodeNames) => text('Unpaused {0}', nodeNames),
} satisfies { [Kind in RepairKind]?: (nodeNames: Text) => Text };

const formatSettings = (settings: Readonly<Record<string, string>>): string =>
  Object.entries(settings)
    .map(([name, value]) => `${name} ${value || '""'}`)
    .join(', ');

/** More nodes are only counted. */
const MAX_NAMES = 4;

const namesByIds = (ids: readonly string[], nodes: readonly NodeSnapshot[]): string =>
  joinNames(nodes.filter(({ id }) => ids.includes(id)));
