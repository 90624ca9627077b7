import { text } from '../core/model/text';
import type { CommandId } from './command-ids';
import { fixFilesCommand } from './compose/fix-files';
import { checkComposeCommand, fixComposeCommand } from './compose/lint';
import { applyPreviewedPatch } from './compose/patch-preview';
import type { CommandHandler } from './core/command-context';
import { COMMAND_GROUPS, groupCommand } from './core/command-groups';
import {
  chooseContext,
  hideEngine,
  removeBuiltInEngineCommand,
  showAnotherEngine,
  startBuiltInEngineCommand,
} from './core/engines';
import { setRegistryPrefix } from './core/registry-prefix';
import { addServers, removeServers } from './diagnosis/addresses';
import { belongsToCommand } from './diagnosis/belongs-to';
import { addFromKubernetes } from './diagnosis/kubernetes';
import { copyDiagnosis, fixCommand, verifyCommand } from './diagnosis/repair';
import { howBuiltCommand, saveTopologyReport } from './diagnosis/report';
import { checkClusterCommand, stopClusterCheckCommand } from './drills/cluster-check';
import { drillCommand, drillProgramCommand } from './drills/drill';
import { openEndpointCommand } from './drills/endpoint';
import { watchProgramsCommand } from './drills/programs';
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
import { exportTopology, saveOrExport } from './topologies/export';
import { failoverCommand } from './topologies/failover';
import { showLostWritesCommand } from './topologies/lost-writes';
import * as migration from './topologies/migration';
import * as nodes from './topologies/nodes';
import { healCommand, partitionCommand } from './topologies/partition';
import * as scaling from './topologies/scaling';
import * as topologies from './topologies/topologies';
import { applyFile, saveAsFile, showFileDifferences, upFromFile } from './topologies/topology-file-commands';
import { chooseTrafficCommand, removeTrafficCommand, startTrafficCommand } from './topologies/traffic';

/** The implementation of every command in the manifest; the type makes sure that none is missing. */
export const COMMANDS: Readonly<Record<CommandId, CommandHandler>> = {
  'redisTopologyLab.createTopology': topologies.createTopologyCommand,
  'redisTopologyLab.createTopologyHere': topologies.createTopologyHere,
  'redisTopologyLab.finishTopology': topologies.finishTopologyCommand,
  'redisTopologyLab.removeTopology': topologies.removeTopologyCommand,
  'redisTopologyLab.refresh': topologies.refresh,
  'redisTopologyLab.refreshEngine': topologies.refreshEngine,
  'redisTopologyLab.chooseContext': chooseContext,
  'redisTopologyLab.setRegistryPrefix': setRegistryPrefix,
  'redisTopologyLab.openDashboard': topologies.openDashboard,
  'redisTopologyLab.verify': verifyCommand,
  'redisTopologyLab.copyDiagnosis': copyDiagnosis,
  'redisTopologyLab.fixFiles': fixFilesCommand,
  'redisTopologyLab.checkCompose': checkComposeCommand,
  'redisTopologyLab.fixCompose': fixComposeCommand,
  'redisTopologyLab.applyPatch': applyPreviewedPatch,
  'redisTopologyLab.fix': fixCommand,
  'redisTopologyLab.failover': failoverCommand,
  'redisTopologyLab.drill': drillCommand,
  'redisTopologyLab.drillProgram': drillProgramCommand,
  'redisTopologyLab.openEndpoint': openEndpointCommand,
  'redisTopologyLab.watchPrograms': watchProgramsCommand,
  'redisTopologyLab.reshard': migration.moveFormCommand('reshard', text('Select a cluster to reshard')),
  'redisTopologyLab.rebalance': migration.moveFormCommand('rebalance', text('Select a cluster to rebalance')),
  'redisTopologyLab.drain': migration.moveFormCommand('drain', text('Select a cluster to drain a master in')),
  'redisTopologyLab.moveSlotOfKey': migration.moveFormCommand(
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
  'redisTopologyLab.startAll': topologies.startAll,
  'redisTopologyLab.stopAll': topologies.stopAll,
  'redisTopologyLab.inspect': nodes.inspect,
  'redisTopologyLab.start': nodes.nodeCommand('start', text('Select a node to start')),
  'redisTopologyLab.stop': nodes.nodeCommand('stop', text('Select a node to stop')),
  'redisTopologyLab.restart': nodes.nodeCommand('restart', text('Select a node to restart')),
  'redisTopologyLab.pause': nodes.nodeCommand('pause', text('Select a node to pause')),
  'redisTopologyLab.unpause': nodes.nodeCommand('unpause', text('Select a node to unpause')),
  'redisTopologyLab.kill': nodes.nodeCommand('kill', text('Select a node to kill')),
  'redisTopologyLab.partition': partitionCommand,
  'redisTopologyLab.heal': healCommand,
  'redisTopologyLab.showLogs': nodes.showLogs,
  'redisTopologyLab.openCli': nodes.openCli,
  'redisTopologyLab.openConsole': nodes.openConsole,
  'redisTopologyLab.copyAddress': nodes.copyAddress,
  'redisTopologyLab.copyConnectionCode': access.copyConnectionCode,
  'redisTopologyLab.copyPassword': access.copyPassword,
  'redisTopologyLab.chooseClientPlace': access.chooseClientLocationCommand,
  'redisTopologyLab.exportTopology': exportTopology,
  'redisTopologyLab.belongsTo': belongsToCommand,
  'redisTopologyLab.enterPassword': access.enterPasswordCommand,
  'redisTopologyLab.ignoreContainer': nodes.ignoreContainer,
  'redisTopologyLab.upFromFile': upFromFile,
  'redisTopologyLab.saveAsFile': saveAsFile,
  'redisTopologyLab.showFileDifferences': showFileDifferences,
  'redisTopologyLab.runWith': access.setTerminalVariablesCommand,
  'redisTopologyLab.runWithout': access.clearTerminalVariablesCommand,
  'redisTopologyLab.showAnotherEngine': showAnotherEngine,
  'redisTopologyLab.hideEngine': hideEngine,
  'redisTopologyLab.startBuiltInEngine': startBuiltInEngineCommand,
  'redisTopologyLab.removeBuiltInEngine': removeBuiltInEngineCommand,
  'redisTopologyLab.exportCa': access.exportCa,
  'redisTopologyLab.saveData': backup.backUpCommand,
  'redisTopologyLab.showLostWrites': showLostWritesCommand,
  'redisTopologyLab.compareBackup': backup.compareBackupCommand,
  'redisTopologyLab.restoreData': backup.restoreBackupCommand,
  'redisTopologyLab.importData': backup.importDataCommand,
  'redisTopologyLab.exportBackup': backup.exportBackupCommand,
  'redisTopologyLab.deleteSavedData': backup.deleteBackupsCommand,
  'redisTopologyLab.showIgnored': nodes.showIgnored,
  'redisTopologyLab.showLog': nodes.showLog,
  'redisTopologyLab.startExercise': startExerciseCommand,
  'redisTopologyLab.nextExercise': nextExerciseCommand,
  'redisTopologyLab.doExerciseStep': doExerciseStepCommand,
  'redisTopologyLab.startExerciseFile': startExerciseFileCommand,
  'redisTopologyLab.endExercise': endExerciseCommand,
  'redisTopologyLab.applyFile': applyFile,
  'redisTopologyLab.changeSettings': changeSettingsCommand,
  'redisTopologyLab.changeVersion': changeVersionCommand,
  'redisTopologyLab.howBuilt': howBuiltCommand,
  'redisTopologyLab.saveTopologyReport': saveTopologyReport,
  'redisTopologyLab.startTraffic': startTrafficCommand,
  'redisTopologyLab.chooseTraffic': chooseTrafficCommand,
  'redisTopologyLab.removeTraffic': removeTrafficCommand,
  'redisTopologyLab.nodeCommands': groupCommand(COMMAND_GROUPS.nodeCommands),
  'redisTopologyLab.slotCommands': groupCommand(COMMAND_GROUPS.slotCommands),
  'redisTopologyLab.changeCommands': groupCommand(COMMAND_GROUPS.changeCommands),
  'redisTopologyLab.connectCommands': groupCommand(COMMAND_GROUPS.connectCommands),
  'redisTopologyLab.dataCommands': groupCommand(COMMAND_GROUPS.dataCommands),
  'redisTopologyLab.exportCommands': saveOrExport,
  'redisTopologyLab.engineCommands': groupCommand(COMMAND_GROUPS.engineCommands),
  'redisTopologyLab.addServers': addServers,
  'redisTopologyLab.addFromKubernetes': addFromKubernetes,
  'redisTopologyLab.removeServers': removeServers,
  'redisTopologyLab.checkCluster': checkClusterCommand,
  'redisTopologyLab.stopClusterCheck': stopClusterCheckCommand,
};
