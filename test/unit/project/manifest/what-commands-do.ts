import type { CommandId } from '../../../../src/ui/command-ids';

/** Commands with a common purpose, in display order. A description is null if the title or the guide says it all. */
export interface Section {
  readonly title: string;
  readonly commands: Readonly<Partial<Record<CommandId, string | null>>>;
}

/** Every command of the manifest, as the reference describes it. */
export const SECTIONS: readonly Section[] = [
  {
    title: 'Create and remove',
    commands: {
      'redisTopologyLab.createTopology': null,
      'redisTopologyLab.createTopologyHere': 'Uses the engine that you clicked in the tree.',
      'redisTopologyLab.startExercise': null,
      'redisTopologyLab.startExerciseFile': null,
      'redisTopologyLab.nextExercise': null,
      'redisTopologyLab.doExerciseStep': null,
      'redisTopologyLab.saveTopologyReport':
        'Saves your exercises, or the configuration, checks and failovers, as Markdown, without passwords.',
      'redisTopologyLab.endExercise': 'Turns an exercise into an ordinary topology.',
      'redisTopologyLab.finishTopology': 'Completes an interrupted creation.',
      'redisTopologyLab.removeTopology': null,
    },
  },
  {
    title: 'Inspect',
    commands: {
      'redisTopologyLab.openDashboard': null,
      'redisTopologyLab.inspect': 'Shows its details in the dashboard.',
      'redisTopologyLab.verify': 'Checks that the topology works, and shows the evidence.',
      'redisTopologyLab.howBuilt':
        'Shows the commands that would connect the nodes by hand, and explains their configuration.',
      'redisTopologyLab.showLogs': null,
      'redisTopologyLab.openConsole': null,
      'redisTopologyLab.openCli': null,
      'redisTopologyLab.refresh': null,
      'redisTopologyLab.refreshEngine': 'Only the engine that you clicked in the tree.',
      'redisTopologyLab.enterPassword': 'Logs in to servers that Topology Lab did not create.',
      'redisTopologyLab.belongsTo': 'Sets which servers form one discovered topology.',
      'redisTopologyLab.ignoreContainer': null,
      'redisTopologyLab.showIgnored': 'Untick a container to show it in the tree again.',
    },
  },
  {
    title: 'Start, stop and break',
    commands: {
      'redisTopologyLab.startAll': null,
      'redisTopologyLab.stopAll': null,
      'redisTopologyLab.start': null,
      'redisTopologyLab.stop': null,
      'redisTopologyLab.restart': null,
      'redisTopologyLab.pause': 'Freezes a node with its connections open.',
      'redisTopologyLab.unpause': null,
      'redisTopologyLab.kill': 'Sends SIGKILL, as in a crash.',
      'redisTopologyLab.partition':
        'Cuts the selected nodes off from the others, while [clients still reach both sides](guide.md#split-the-network).',
      'redisTopologyLab.heal': 'Says what an old master will discard, and keeps that in a backup.',
      'redisTopologyLab.showLostWrites':
        'Lists the writes that a replaced master has discarded or will discard, by command and key.',
      'redisTopologyLab.drill': 'Runs a [drill](drills.md) with your program, or with test clients.',
      'redisTopologyLab.openEndpoint':
        'Opens [one address that follows the master](drills.md#one-address-that-follows-the-master).',
      'redisTopologyLab.watchPrograms': 'Reports how your programs cope with the next failure.',
    },
  },
  {
    title: 'Fail over',
    commands: {
      'redisTopologyLab.failover': null,
    },
  },
  {
    title: 'Repair',
    commands: {
      'redisTopologyLab.fix': null,
      'redisTopologyLab.fixFiles':
        'Shows the [patch for a Compose project](compose.md), and offers to apply it.',
      'redisTopologyLab.checkCompose':
        'Reports the problems of a Compose project, and what was not checked. It needs no engine.',
      'redisTopologyLab.fixCompose':
        'Previews the fixes for all problems of a Compose project, with their reasons.',
      'redisTopologyLab.applyPatch': 'Applies the patch that is being previewed.',
      'redisTopologyLab.copyDiagnosis': null,
    },
  },
  {
    title: 'Move slots of a cluster',
    commands: {
      'redisTopologyLab.reshard': null,
      'redisTopologyLab.rebalance': 'Distributes the slots equally or by weight.',
      'redisTopologyLab.drain': 'Moves all its slots to the other masters.',
      'redisTopologyLab.moveSlotOfKey': null,
      'redisTopologyLab.pauseMigration': null,
      'redisTopologyLab.continueMigration': null,
      'redisTopologyLab.cancelMigration': 'Stops as soon as no slot is partly moved.',
      'redisTopologyLab.finishMigration': 'Completes an interrupted move.',
      'redisTopologyLab.undoMigration': 'Returns the partly moved slots of an interrupted move.',
    },
  },
  {
    title: 'Change size, settings and version',
    commands: {
      'redisTopologyLab.addShard': null,
      'redisTopologyLab.removeShard':
        'Moves a master’s slots to the others, and removes it with its replicas.',
      'redisTopologyLab.addReplica': null,
      'redisTopologyLab.addSentinel': null,
      'redisTopologyLab.addSentinels': null,
      'redisTopologyLab.removeNode': null,
      'redisTopologyLab.finishAddition': null,
      'redisTopologyLab.changeSettings': null,
      'redisTopologyLab.changeVersion': null,
    },
  },
  {
    title: 'Back up and restore',
    commands: {
      'redisTopologyLab.saveData': null,
      'redisTopologyLab.compareBackup':
        'Lists the keys that differ, and restores those that you tick. A click on a backup does the same.',
      'redisTopologyLab.restoreData': null,
      'redisTopologyLab.importData': null,
      'redisTopologyLab.exportBackup': 'Writes one file per shard.',
      'redisTopologyLab.deleteSavedData': null,
    },
  },
  {
    title: 'Connect applications',
    commands: {
      'redisTopologyLab.copyConnectionCode': null,
      'redisTopologyLab.copyAddress': null,
      'redisTopologyLab.checkCluster': null,
      'redisTopologyLab.stopClusterCheck': null,
      'redisTopologyLab.copyPassword': null,
      'redisTopologyLab.exportCa': null,
      'redisTopologyLab.chooseClientPlace': 'Sets which addresses a cluster announces, without a restart.',
      'redisTopologyLab.runWith': null,
      'redisTopologyLab.runWithout': null,
      'redisTopologyLab.chooseTraffic': 'Also changes the rate, or adds a hot key.',
      'redisTopologyLab.removeTraffic': 'Also stops the traffic. Listed when sample keys are left over.',
    },
  },
  {
    title: 'Topologies as code',
    commands: {
      'redisTopologyLab.exportCommands':
        'A Markdown report, a topology file, a Compose project or a shell script.',
      'redisTopologyLab.upFromFile': null,
      'redisTopologyLab.applyFile': null,
      'redisTopologyLab.showFileDifferences': null,
    },
  },
  {
    title: 'Engines and log',
    commands: {
      'redisTopologyLab.addServers': null,
      'redisTopologyLab.addFromKubernetes': 'Watches the Redis and Valkey pods of a namespace, read-only.',
      'redisTopologyLab.removeServers': 'Forgets servers that you added by address, or a namespace.',
      'redisTopologyLab.chooseContext': null,
      'redisTopologyLab.setRegistryPrefix': 'Pulls the images of Docker Hub from a mirror.',
      'redisTopologyLab.startBuiltInEngine': null,
      'redisTopologyLab.removeBuiltInEngine': null,
      'redisTopologyLab.showAnotherEngine': null,
      'redisTopologyLab.hideEngine': null,
      'redisTopologyLab.showLog': null,
    },
  },
  {
    title: 'Manual',
    commands: {
      'redisTopologyLab.help':
        'Opens this manual, even when you are offline. A key binding may pass a page and section, such as `guide.md#split-the-network`.',
    },
  },
  {
    title: 'Only for key bindings and buttons',
    commands: {
      'redisTopologyLab.drillProgram': 'The same as Failure Drill.',
      'redisTopologyLab.startTraffic': 'Sends 200 commands a second to 1,000 sample keys.',
      'redisTopologyLab.exportTopology': null,
      'redisTopologyLab.saveAsFile': null,
      'redisTopologyLab.nodeCommands': null,
      'redisTopologyLab.slotCommands': null,
      'redisTopologyLab.changeCommands': null,
      'redisTopologyLab.connectCommands': null,
      'redisTopologyLab.dataCommands': null,
      'redisTopologyLab.engineCommands': null,
    },
  },
];
