import { text } from '../core/model/text';
import type { CommandId } from './command-ids';
import { fixFilesCommand } from './compose/fix-files';
import { checkComposeCommand, fixComposeCommand } from './compose/lint';
import { applyPreviewedPatch } from './compose/patch-preview';
import type { CommandHandler } from './core/command-context';
import { COMMAND_GROUPS, createGroupPickerCommand } from './core/command-groups';
import {
  chooseDockerContextCommand,
  hideEngineCommand,
  removeBuiltInEngineCommand,
  showAnotherEngineCommand,
  startBuiltInEngineCommand,
} from './core/engines';
import { setRegistryPrefixCommand } from './core/registry-prefix';
import { addServersCommand, removeServersCommand } from './diagnosis/addresses';
import { groupDiscoveredServersCommand } from './diagnosis/group-servers-command';
import { addFromKubernetesCommand } from './diagnosis/kubernetes';
import { copyDiagnosisCommand, repairFindingCommand, verifyTopologyCommand } from './diagnosis/repair';
import { explainHowBuiltCommand, saveTopologyReportCommand } from './diagnosis/report';
import { checkClusterCommand, stopClusterCheckCommand } from './drills/cluster-check';
import { drillCommand, repeatProgramDrillCommand } from './drills/drill';
import { openEndpointCommand } from './drills/endpoint';
import { watchProgramsCommand } from './drills/programs';
import { openManual } from './help';
import {
  doExerciseStepCommand,
  endExerciseCommand,
  nextExerciseCommand,
  startExerciseCommand,
  startExerciseFileCommand,
} from './learn/exercise';
import * as access from './topologies/access';
import { changeSettingsCommand, changeVersionCommand } from './topologies/apply';
import * as backup from './topologies/backup';
import { exportTopologyCommand, saveOrExportCommand } from './topologies/export';
import { failoverCommand } from './topologies/failover';
import { showLostWritesCommand } from './topologies/lost-writes';
import * as migration from './topologies/migration';
import * as nodes from './topologies/nodes';
import { healPartitionCommand, partitionCommand } from './topologies/partition';
import * as scaling from './topologies/scaling';
import * as topologies from './topologies/topologies';
import {
  applyFileCommand,
  saveAsFileCommand,
  showFileDifferencesCommand,
  upFromFileCommand,
} from './topologies/topology-file-commands';
import { chooseTrafficCommand, removeTrafficCommand, startTrafficCommand } from './topologies/traffic';

/** The implementation of every command in the manifest; the type makes sure that none is missing. */
export const COMMANDS: Readonly<Record<CommandId, CommandHandler>> = {
  'redisTopologyLab.createTopology': topologies.createTopologyCommand,
  'redisTopologyLab.createTopologyHere': topologies.createTopologyOnEngineCommand,
  'redisTopologyLab.finishTopology': topologies.finishTopologyCommand,
  'redisTopologyLab.removeTopology': topologies.removeTopologyCommand,
  'redisTopologyLab.refresh': topologies.refreshAllEnginesCommand,
  'redisTopologyLab.refreshEngine': topologies.refreshEngineCommand,
  'redisTopologyLab.chooseContext': chooseDockerContextCommand,
  'redisTopologyLab.setRegistryPrefix': setRegistryPrefixCommand,
  'redisTopologyLab.openDashboard': topologies.openDashboardCommand,
  'redisTopologyLab.verify': verifyTopologyCommand,
  'redisTopologyLab.copyDiagnosis': copyDiagnosisCommand,
  'redisTopologyLab.fixFiles': fixFilesCommand,
  'redisTopologyLab.checkCompose': checkComposeCommand,
  'redisTopologyLab.fixCompose': fixComposeCommand,
  'redisTopologyLab.applyPatch': applyPreviewedPatch,
  'redisTopologyLab.fix': repairFindingCommand,
  'redisTopologyLab.failover': failoverCommand,
  'redisTopologyLab.drill': drillCommand,
  'redisTopologyLab.drillProgram': repeatProgramDrillCommand,
  'redisTopologyLab.openEndpoint': openEndpointCommand,
  'redisTopologyLab.watchPrograms': watchProgramsCommand,
  'redisTopologyLab.reshard': migration.createSlotMoveFormCommand(
    'reshard',
    text('Select a cluster to reshard'),
  ),
  'redisTopologyLab.rebalance': migration.createSlotMoveFormCommand(
    'rebalance',
    text('Select a cluster to rebalance'),
  ),
  'redisTopologyLab.drain': migration.createSlotMoveFormCommand(
    'drain',
    text('Select a cluster to drain a master in'),
  ),
  'redisTopologyLab.moveSlotOfKey': migration.createSlotMoveFormCommand(
    'moveSlot',
    text('Select the cluster that contains the key'),
  ),
  'redisTopologyLab.pauseMigration': migration.pauseMigrationCommand,
  'redisTopologyLab.continueMigration': migration.continueMigrationCommand,
  'redisTopologyLab.cancelMigration': migration.cancelMigrationCommand,
  'redisTopologyLab.finishMigration': migration.finishMigrationCommand,
  'redisTopologyLab.undoMigration': migration.undoMigrationCommand,
  'redisTopologyLab.addShard': scaling.addShardCommand,
  'redisTopologyLab.removeShard': scaling.removeShardCommand,
  'redisTopologyLab.addReplica': scaling.addReplicaCommand,
  'redisTopologyLab.addSentinel': scaling.addSentinelCommand,
  'redisTopologyLab.addSentinels': scaling.addSentinelsCommand,
  'redisTopologyLab.removeNode': scaling.removeNodeCommand,
  'redisTopologyLab.finishAddition': scaling.finishAdditionCommand,
  'redisTopologyLab.startAll': topologies.startAllNodesCommand,
  'redisTopologyLab.stopAll': topologies.stopAllNodesCommand,
  'redisTopologyLab.inspect': nodes.inspectNodeCommand,
  'redisTopologyLab.start': nodes.createNodeActionCommand('start', text('Select a node to start')),
  'redisTopologyLab.stop': nodes.createNodeActionCommand('stop', text('Select a node to stop')),
  'redisTopologyLab.restart': nodes.createNodeActionCommand('restart', text('Select a node to restart')),
  'redisTopologyLab.pause': nodes.createNodeActionCommand('pause', text('Select a node to pause')),
  'redisTopologyLab.unpause': nodes.createNodeActionCommand('unpause', text('Select a node to unpause')),
  'redisTopologyLab.kill': nodes.createNodeActionCommand('kill', text('Select a node to kill')),
  'redisTopologyLab.partition': partitionCommand,
  'redisTopologyLab.heal': healPartitionCommand,
  'redisTopologyLab.showLogs': nodes.showNodeLogsCommand,
  'redisTopologyLab.openCli': nodes.openRedisCliCommand,
  'redisTopologyLab.openConsole': nodes.openConsoleCommand,
  'redisTopologyLab.copyAddress': nodes.copyAddressCommand,
  'redisTopologyLab.copyConnectionCode': access.copyConnectionCodeCommand,
  'redisTopologyLab.copyPassword': access.copyPasswordCommand,
  'redisTopologyLab.chooseClientPlace': access.chooseClientLocationCommand,
  'redisTopologyLab.exportTopology': exportTopologyCommand,
  'redisTopologyLab.belongsTo': groupDiscoveredServersCommand,
  'redisTopologyLab.enterPassword': access.enterPasswordCommand,
  'redisTopologyLab.ignoreContainer': nodes.ignoreContainerCommand,
  'redisTopologyLab.upFromFile': upFromFileCommand,
  'redisTopologyLab.saveAsFile': saveAsFileCommand,
  'redisTopologyLab.showFileDifferences': showFileDifferencesCommand,
  'redisTopologyLab.runWith': access.setTerminalVariablesCommand,
  'redisTopologyLab.runWithout': access.clearTerminalVariablesCommand,
  'redisTopologyLab.showAnotherEngine': showAnotherEngineCommand,
  'redisTopologyLab.hideEngine': hideEngineCommand,
  'redisTopologyLab.startBuiltInEngine': startBuiltInEngineCommand,
  'redisTopologyLab.removeBuiltInEngine': removeBuiltInEngineCommand,
  'redisTopologyLab.exportCa': access.exportCaCertificateCommand,
  'redisTopologyLab.saveData': backup.backUpCommand,
  'redisTopologyLab.showLostWrites': showLostWritesCommand,
  'redisTopologyLab.compareBackup': backup.compareBackupCommand,
  'redisTopologyLab.restoreData': backup.restoreBackupCommand,
  'redisTopologyLab.importData': backup.importDataCommand,
  'redisTopologyLab.exportBackup': backup.exportBackupCommand,
  'redisTopologyLab.deleteSavedData': backup.deleteBackupsCommand,
  'redisTopologyLab.showIgnored': nodes.showIgnoredContainersCommand,
  'redisTopologyLab.showLog': nodes.showExtensionLogCommand,
  'redisTopologyLab.help': (context, [target]) => openManual(context, target),
  'redisTopologyLab.startExercise': startExerciseCommand,
  'redisTopologyLab.nextExercise': nextExerciseCommand,
  'redisTopologyLab.doExerciseStep': doExerciseStepCommand,
  'redisTopologyLab.startExerciseFile': startExerciseFileCommand,
  'redisTopologyLab.endExercise': endExerciseCommand,
  'redisTopologyLab.applyFile': applyFileCommand,
  'redisTopologyLab.changeSettings': changeSettingsCommand,
  'redisTopologyLab.changeVersion': changeVersionCommand,
  'redisTopologyLab.howBuilt': explainHowBuiltCommand,
  'redisTopologyLab.saveTopologyReport': saveTopologyReportCommand,
  'redisTopologyLab.startTraffic': startTrafficCommand,
  'redisTopologyLab.chooseTraffic': chooseTrafficCommand,
  'redisTopologyLab.removeTraffic': removeTrafficCommand,
  'redisTopologyLab.nodeCommands': createGroupPickerCommand(COMMAND_GROUPS.nodeCommands),
  'redisTopologyLab.slotCommands': createGroupPickerCommand(COMMAND_GROUPS.slotCommands),
  'redisTopologyLab.changeCommands': createGroupPickerCommand(COMMAND_GROUPS.changeCommands),
  'redisTopologyLab.connectCommands': createGroupPickerCommand(COMMAND_GROUPS.connectCommands),
  'redisTopologyLab.dataCommands': createGroupPickerCommand(COMMAND_GROUPS.dataCommands),
  'redisTopologyLab.exportCommands': saveOrExportCommand,
  'redisTopologyLab.engineCommands': createGroupPickerCommand(COMMAND_GROUPS.engineCommands),
  'redisTopologyLab.addServers': addServersCommand,
  'redisTopologyLab.addFromKubernetes': addFromKubernetesCommand,
  'redisTopologyLab.removeServers': removeServersCommand,
  'redisTopologyLab.checkCluster': checkClusterCommand,
  'redisTopologyLab.stopClusterCheck': stopClusterCheckCommand,
};
