import { namesOf } from '../node-names';
import { formatSlots, rangesOf } from '../slot-ranges';
import type { NodeSnapshot } from '../snapshot';
import { type Text, text } from '../text';
import type { Repair, RepairKind } from './remedy';

/** What a repair does, in one sentence. @param nodes the topology's, among which are those that the repair names */
export function repairText(repair: Repair, nodes: readonly NodeSnapshot[]): Text {
  switch (repair.kind) {
    case 'setConfig':
      return text('Set {0}.', settingsText(repair.settings));
    case 'announcePublishedPorts':
      return text(
        'Let the nodes announce {0} with their published ports, and set up the sentinels again.',
        repair.host,
      );
    case 'startNodes':
      return text('Start {0}.', namesAmong(repair.nodes, nodes));
    case 'unpauseNodes':
      return text('Unpause {0}.', namesAmong(repair.nodes, nodes));
    default:
      return WHAT_IT_DOES[repair.kind];
  }
}

/** For the repairs whose sentence is always the same. */
const WHAT_IT_DOES = {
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

/** What a repair has done, in words that follow no other. @param changed the names of the nodes that its steps ran on */
export function repairedText(repair: Repair, changed: readonly string[]): Text {
  const names = [...new Set(changed)];
  const who = names.length > MAX_NAMES ? text('{0} nodes', names.length) : text('{0}', names.join(', '));
  switch (repair.kind) {
    case 'setConfig':
      return text('Set {0} on {1}', settingsText(repair.settings), who);
    case 'coverSlots':
      return text('Slots {0} are served again', formatSlots(repair.slots));
    case 'closeSlots':
      return text('Slots {0} are closed', formatSlots(rangesOf(repair.slots)));
    case 'agreeOnSlots':
      return text('All nodes agree on the owner of slots {0}', formatSlots(repair.slots));
    case 'setQuorum':
      return text('Set the quorum to {0}', repair.quorum);
    case 'joinNetwork':
      return text('Connected {0} to network {1}', who, repair.network);
    default:
      return WHAT_IT_DID[repair.kind](who);
  }
}

/** For the repairs whose words name nothing but the changed nodes. */
const WHAT_IT_DID = {
  createCluster: () => text('Created the cluster'),
  renewSentinelIds: (who) => text('Restarted {0} without the duplicate sentinel id', who),
  returnKeys: (who) => text('Moved keys from {0} to the masters that own their slots', who),
  separateEpochs: (who) => text('{0} got a new configuration epoch', who),
  forgetNodes: (who) => text('{0} forgot the missing nodes', who),
  reintroduceNodes: () => text('All nodes know each other’s current addresses'),
  separateTwins: () => text('Each node has its own node id'),
  correctAnnouncement: (who) => text('Corrected the address announced by {0}', who),
  stopAnnouncingMaster: () => text('The sentinels now list the replica under its own address'),
  announcePublishedPorts: () => text('The sentinels now list the replicas under their published ports'),
  takeOver: (who) => text('Promoted {0}', who),
  spreadMasters: (who) => text('Promoted {0}', who),
  attachReplica: (who) => text('Attached {0} as a replica', who),
  spreadReplicas: (who) => text('Attached {0} to another master', who),
  allowPartialCoverage: () => text('The available slots are served again'),
  monitorMaster: (who) => text('Made {0} monitor the current master', who),
  resetSentinels: (who) => text('Reset {0}', who),
  setSentinelTimes: (who) => text('Set the timeouts of {0}', who),
  setSentinelPassword: (who) => text('Corrected the login of {0}', who),
  setMasterPassword: (who) => text('Corrected the login of {0}', who),
  moveSentinelFile: (who) => text('Moved the configuration of {0} to a writable folder', who),
  repoint: (who) => text('Made {0} follow the master', who),
  allowPromotion: (who) => text('Allowed {0} to become master', who),
  makeReadOnly: (who) => text('Made {0} read-only', who),
  enlargeBacklog: (who) => text('Made the replication backlog of {0} larger', who),
  enlargeReplicaBuffer: (who) => text('Allowed larger output buffers for replicas on {0}', who),
  enablePersistence: (who) => text('Enabled the append-only file on {0}', who),
  recreateWithVolume: (who) => text('Recreated {0} with the data on a volume', who),
  loadModulesOnce: (who) => text('Recreated {0}, so that each module is loaded once', who),
  fixAddress: (who) => text('Recreated {0} with a fixed address', who),
  publishPort: (who) => text('Clients on this machine can reach {0}', who),
  renewCertificates: (who) => text('Issued new certificates for {0}', who),
  settleContainers: (who) => text('Kept the container with the data of {0}', who),
  releaseHolds: () => text('Allowed failovers again'),
  rebuild: () => text('Created what was missing, and started the nodes'),
  finishCreation: () => text('Finished creating the topology'),
  finishChange: () => text('Finished the interrupted change'),
  settleAddition: () => text('No partly added node is left'),
  startNodes: (who) => text('Started {0}', who),
  unpauseNodes: (who) => text('Unpaused {0}', who),
} satisfies { [Kind in RepairKind]?: (who: Text) => Text };

const settingsText = (settings: Readonly<Record<string, string>>): string =>
  Object.entries(settings)
    .map(([name, value]) => `${name} ${value || '""'}`)
    .join(', ');

/** More nodes are only counted. */
const MAX_NAMES = 4;

const namesAmong = (ids: readonly string[], nodes: readonly NodeSnapshot[]): string =>
  namesOf(nodes.filter(({ id }) => ids.includes(id)));
