import { namesOf } from '../node-names';
import { formatSlots, rangesOf } from '../slot-ranges';
import type { NodeSnapshot } from '../snapshot';
import { type Text, text } from '../text';
import type { Repair } from './remedy';

/** What a repair does, in one sentence. @param nodes the topology's, among which are those that the repair names */
export function repairText(repair: Repair, nodes: readonly NodeSnapshot[]): Text {
  switch (repair.kind) {
    case 'createCluster':
      return text('Create the cluster: join the nodes and distribute the slots.');
    case 'renewSentinelIds':
      return text(
        'Delete the “sentinel myid” line of each sentinel that has a duplicate id, and restart it, so that it gets a unique id.',
      );
    case 'setConfig':
      return text('Set {0}.', settingsText(repair.settings));
    case 'coverSlots':
      return text('Assign each slot to the node that holds its keys, and distribute empty slots evenly.');
    case 'closeSlots':
      return text('Finish or undo the migration of these slots. No key is lost.');
    case 'agreeOnSlots':
      return text('Set the correct owner of these slots on the nodes that disagree.');
    case 'returnKeys':
      return text('Move these keys to the masters that own their slots.');
    case 'separateEpochs':
      return text('Give each master its own configuration epoch.');
    case 'forgetNodes':
      return text('Make all nodes forget the missing ones.');
    case 'reintroduceNodes':
      return text('Introduce these nodes to each other at their current addresses.');
    case 'separateTwins':
      return text('Give the duplicate node a new node id, and make it join the cluster as a replica.');
    case 'correctAnnouncement':
      return text('Make these nodes announce an address at which they can be reached.');
    case 'stopAnnouncingMaster':
      return text('Let the replica announce its own address, and reset the sentinels.');
    case 'announcePublishedPorts':
      return text(
        'Let the nodes announce {0} with their published ports, and set up the sentinels again.',
        repair.host,
      );
    case 'takeOver':
      return text('Let the replicas take over without a vote.');
    case 'attachReplica':
      return text('Attach a replica to this master.');
    case 'spreadReplicas':
      return text('Spread the replicas evenly over the masters.');
    case 'spreadMasters':
      return text('Fail over to replicas on other machines.');
    case 'allowPartialCoverage':
      return text(
        'Let the cluster keep serving the slots that are available (cluster-require-full-coverage no).',
      );
    case 'monitorMaster':
      return text('Make these sentinels monitor the current master.');
    case 'resetSentinels':
      return text('Reset the sentinels one by one, so that they forget the nodes that do not exist.');
    case 'setQuorum':
      return text('Set the quorum to a majority of the sentinels.');
    case 'setSentinelTimes':
      return text('Set reasonable timeouts.');
    case 'setSentinelPassword':
      return text('Give the sentinels the master’s password.');
    case 'moveSentinelFile':
      return text('Move the sentinel’s configuration to a writable folder.');
    case 'repoint':
      return text('Make these replicas follow the master.');
    case 'setMasterPassword':
      return text('Set the login for the master (masteruser, masterauth).');
    case 'allowPromotion':
      return text('Allow these replicas to become master (replica-priority 100).');
    case 'makeReadOnly':
      return text('Make the replica read-only.');
    case 'enlargeBacklog':
      return text('Make the replication backlog larger.');
    case 'enlargeReplicaBuffer':
      return text('Allow larger output buffers for replicas.');
    case 'enablePersistence':
      return text('Enable the append-only file.');
    case 'recreateWithVolume':
      return text('Recreate the container with its data on a volume.');
    case 'loadModulesOnce':
      return text(
        'Recreate the containers with their data, so that each module is loaded only once at startup.',
      );
    case 'fixAddress':
      return text(
        'Introduce these nodes to each other at their current addresses. If you choose, their containers also get fixed addresses.',
      );
    case 'publishPort':
      return text('Publish the ports on this machine, and redirect clients there.');
    case 'joinNetwork':
      return text('Connect the container to the network of the other nodes.');
    case 'renewCertificates':
      return text('Issue new certificates for the nodes’ current addresses.');
    case 'settleContainers':
      return text('Keep the container that has the data, and remove the other one.');
    case 'releaseHolds':
      return text('Set these settings back to their previous values.');
    case 'rebuild':
      return text(
        'Create the missing containers or network, reusing the existing volumes, and start all nodes.',
      );
    case 'finishCreation':
      return text('Start the nodes, connect them, and check that the topology is ready.');
    case 'finishChange':
      return text('Apply the rest of the change.');
    case 'settleAddition':
      return text('Remove the partly added nodes, or finish adding them.');
    case 'startNodes':
      return text('Start {0}.', namesAmong(repair.nodes, nodes));
    case 'unpauseNodes':
      return text('Unpause {0}.', namesAmong(repair.nodes, nodes));
  }
}

/** What a repair has done, in words that follow no other. @param changed the names of the nodes that its steps ran on */
export function repairedText(repair: Repair, changed: readonly string[]): Text {
  const names = [...new Set(changed)];
  const who = names.length > MAX_NAMES ? text('{0} nodes', names.length) : text('{0}', names.join(', '));
  switch (repair.kind) {
    case 'createCluster':
      return text('Created the cluster');
    case 'renewSentinelIds':
      return text('Restarted {0} without the duplicate sentinel id', who);
    case 'setConfig':
      return text('Set {0} on {1}', settingsText(repair.settings), who);
    case 'coverSlots':
      return text('Slots {0} are served again', formatSlots(repair.slots));
    case 'closeSlots':
      return text('Slots {0} are closed', formatSlots(rangesOf(repair.slots)));
    case 'agreeOnSlots':
      return text('All nodes agree on the owner of slots {0}', formatSlots(repair.slots));
    case 'returnKeys':
      return text('Moved keys from {0} to the masters that own their slots', who);
    case 'separateEpochs':
      return text('{0} got a new configuration epoch', who);
    case 'forgetNodes':
      return text('{0} forgot the missing nodes', who);
    case 'reintroduceNodes':
      return text('All nodes know each other’s current addresses');
    case 'separateTwins':
      return text('Each node has its own node id');
    case 'correctAnnouncement':
      return text('Corrected the address announced by {0}', who);
    case 'stopAnnouncingMaster':
      return text('The sentinels now list the replica under its own address');
    case 'announcePublishedPorts':
      return text('The sentinels now list the replicas under their published ports');
    case 'takeOver':
    case 'spreadMasters':
      return text('Promoted {0}', who);
    case 'attachReplica':
      return text('Attached {0} as a replica', who);
    case 'spreadReplicas':
      return text('Attached {0} to another master', who);
    case 'allowPartialCoverage':
      return text('The available slots are served again');
    case 'monitorMaster':
      return text('Made {0} monitor the current master', who);
    case 'resetSentinels':
      return text('Reset {0}', who);
    case 'setQuorum':
      return text('Set the quorum to {0}', repair.quorum);
    case 'setSentinelTimes':
      return text('Set the timeouts of {0}', who);
    case 'setSentinelPassword':
    case 'setMasterPassword':
      return text('Corrected the login of {0}', who);
    case 'moveSentinelFile':
      return text('Moved the configuration of {0} to a writable folder', who);
    case 'repoint':
      return text('Made {0} follow the master', who);
    case 'allowPromotion':
      return text('Allowed {0} to become master', who);
    case 'makeReadOnly':
      return text('Made {0} read-only', who);
    case 'enlargeBacklog':
      return text('Made the replication backlog of {0} larger', who);
    case 'enlargeReplicaBuffer':
      return text('Allowed larger output buffers for replicas on {0}', who);
    case 'enablePersistence':
      return text('Enabled the append-only file on {0}', who);
    case 'recreateWithVolume':
      return text('Recreated {0} with the data on a volume', who);
    case 'loadModulesOnce':
      return text('Recreated {0}, so that each module is loaded once', who);
    case 'fixAddress':
      return text('Recreated {0} with a fixed address', who);
    case 'publishPort':
      return text('Clients on this machine can reach {0}', who);
    case 'joinNetwork':
      return text('Connected {0} to network {1}', who, repair.network);
    case 'renewCertificates':
      return text('Issued new certificates for {0}', who);
    case 'settleContainers':
      return text('Kept the container with the data of {0}', who);
    case 'releaseHolds':
      return text('Allowed failovers again');
    case 'rebuild':
      return text('Created what was missing, and started the nodes');
    case 'finishCreation':
      return text('Finished creating the topology');
    case 'finishChange':
      return text('Finished the interrupted change');
    case 'settleAddition':
      return text('No partly added node is left');
    case 'startNodes':
      return text('Started {0}', who);
    case 'unpauseNodes':
      return text('Unpaused {0}', who);
  }
}

const settingsText = (settings: Readonly<Record<string, string>>): string =>
  Object.entries(settings)
    .map(([name, value]) => `${name} ${value || '""'}`)
    .join(', ');

/** More nodes are only counted. */
const MAX_NAMES = 4;

const namesAmong = (ids: readonly string[], nodes: readonly NodeSnapshot[]): string =>
  namesOf(nodes.filter(({ id }) => ids.includes(id)));
