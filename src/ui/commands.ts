import type { CommandId } from './command-ids';
import { fixFilesCommand } from './compose/fix-files';
import { checkComposeCommand, fixComposeCommand } from './compose/lint';
import { applyPreview } from './compose/patch-preview';
import type { Command } from './core/command-context';
import { chooseContext, hideEngine, removeBuiltIn, showAnotherEngine, startBuiltIn } from './core/engines';
import { GROUPS, groupCommand } from './core/groups';
import { setRegistryPrefix } from './core/registry-prefix';
import { addServers, removeServers } from './diagnosis/addresses';
import { belongsTo } from './diagnosis/belongs-to';
import { addFromKubernetes } from './diagnosis/kubernetes';
import { copyDiagnosis, fixCommand, verifyCommand } from './diagnosis/repair';
import { howBuilt, saveReport } from './diagnosis/report';
import { checkClusterCommand, stopClusterCheckCommand } from './drills/cluster-check';
import { drillCommand, drillProgramCommand } from './drills/drill';
import { openEndpointCommand } from './drills/endpoint';
import { watchProgramsCommand } from './drills/programs';
import {
  doExerciseStepCommand,
  endExerciseCommand,
  nextExerciseCommand,
  startExerciseCommand,
} from './learn/exercise';
import { startExerciseFileCommand } from './learn/exercise-file';
import {
  chooseClientPlace,
  copyConnectionCode,
  copyPassword,
  enterPasswordCommand,
  exportCa,
  runWith,
  runWithout,
} from './topologies/access';
import { changeSettings, changeVersion } from './topologies/apply';
import { deleteSavedDataCommand, restoreDataCommand, saveDataCommand } from './topologies/backup';
import { exportBackupCommand, importDataCommand } from './topologies/backup-files';
import { exportTopology, saveOrExport } from './topologies/export';
import { failoverCommand } from './topologies/failover';
import {
  cancelMigrationCommand,
  continueMigrationCommand,
  drainCommand,
  finishMigrationCommand,
  moveSlotOfKeyCommand,
  pauseMigrationCommand,
  rebalanceCommand,
  reshardCommand,
  undoMigrationCommand,
} from './topologies/migration';
import {
  copyAddress,
  ignoreContainer,
  inspect,
  killCommand,
  openCli,
  openConsole,
  pauseCommand,
  restartCommand,
  showIgnored,
  showLog,
  showLogs,
  startCommand,
  stopCommand,
  unpauseCommand,
} from './topologies/nodes';
import { healCommand, partitionCommand } from './topologies/partition';
import {
  addReplicaCommand,
  addSentinelCommand,
  addSentinelsCommand,
  addShardCommand,
  finishAdditionCommand,
  removeNodeCommand,
  removeShardCommand,
} from './topologies/scaling';
import {
  createTopologyCommand,
  createTopologyHere,
  finishTopologyCommand,
  openDashboard,
  refresh,
  refreshEngine,
  removeTopologyCommand,
  startAll,
  stopAll,
} from './topologies/topologies';
import { applyFile, saveAsFile, showFileDifferences, upFromFile } from './topologies/topology-file-commands';
import { chooseTrafficCommand, removeTrafficCommand, startTrafficCommand } from './topologies/traffic';

/** The implementation of every command in the manifest; the type makes sure that none is missing. */
export const COMMANDS: Readonly<Record<CommandId, Command>> = {
  'redisTopologyLab.createTopology': createTopologyCommand,
  'redisTopologyLab.createTopologyHere': createTopologyHere,
  'redisTopologyLab.finishTopology': finishTopologyCommand,
  'redisTopologyLab.removeTopology': removeTopologyCommand,
  'redisTopologyLab.refresh': refresh,
  'redisTopologyLab.refreshEngine': refreshEngine,
  'redisTopologyLab.chooseContext': chooseContext,
  'redisTopologyLab.setRegistryPrefix': setRegistryPrefix,
  'redisTopologyLab.openDashboard': openDashboard,
  'redisTopologyLab.verify': verifyCommand,
  'redisTopologyLab.copyDiagnosis': copyDiagnosis,
  'redisTopologyLab.fixFiles': fixFilesCommand,
  'redisTopologyLab.checkCompose': checkComposeCommand,
  'redisTopologyLab.fixCompose': fixComposeCommand,
  'redisTopologyLab.applyPatch': applyPreview,
  'redisTopologyLab.fix': fixCommand,
  'redisTopologyLab.failover': failoverCommand,
  'redisTopologyLab.drill': drillCommand,
  'redisTopologyLab.drillProgram': drillProgramCommand,
  'redisTopologyLab.openEndpoint': openEndpointCommand,
  'redisTopologyLab.watchPrograms': watchProgramsCommand,
  'redisTopologyLab.reshard': reshardCommand,
  'redisTopologyLab.rebalance': rebalanceCommand,
  'redisTopologyLab.drain': drainCommand,
  'redisTopologyLab.moveSlotOfKey': moveSlotOfKeyCommand,
  'redisTopologyLab.pauseMigration': pauseMigrationCommand,
  'redisTopologyLab.continueMigration': continueMigrationCommand,
  'redisTopologyLab.cancelMigration': cancelMigrationCommand,
  'redisTopologyLab.finishMigration': finishMigrationCommand,
  'redisTopologyLab.undoMigration': undoMigrationCommand,
  'redisTopologyLab.addShard': addShardCommand,
  'redisTopologyLab.removeShard': removeShardCommand,
  'redisTopologyLab.addReplica': addReplicaCommand,
  'redisTopologyLab.addSentinel': addSentinelCommand,
  'redisTopologyLab.addSentinels': addSentinelsCommand,
  'redisTopologyLab.removeNode': removeNodeCommand,
  'redisTopologyLab.finishAddition': finishAdditionCommand,
  'redisTopologyLab.startAll': startAll,
  'redisTopologyLab.stopAll': stopAll,
  'redisTopologyLab.inspect': inspect,
  'redisTopologyLab.start': startCommand,
  'redisTopologyLab.stop': stopCommand,
  'redisTopologyLab.restart': restartCommand,
  'redisTopologyLab.pause': pauseCommand,
  'redisTopologyLab.unpause': unpauseCommand,
  'redisTopologyLab.kill': killCommand,
  'redisTopologyLab.partition': partitionCommand,
  'redisTopologyLab.heal': healCommand,
  'redisTopologyLab.showLogs': showLogs,
  'redisTopologyLab.openCli': openCli,
  'redisTopologyLab.openConsole': openConsole,
  'redisTopologyLab.copyAddress': copyAddress,
  'redisTopologyLab.copyConnectionCode': copyConnectionCode,
  'redisTopologyLab.copyPassword': copyPassword,
  'redisTopologyLab.chooseClientPlace': chooseClientPlace,
  'redisTopologyLab.exportTopology': exportTopology,
  'redisTopologyLab.belongsTo': belongsTo,
  'redisTopologyLab.enterPassword': enterPasswordCommand,
  'redisTopologyLab.ignoreContainer': ignoreContainer,
  'redisTopologyLab.upFromFile': upFromFile,
  'redisTopologyLab.saveAsFile': saveAsFile,
  'redisTopologyLab.showFileDifferences': showFileDifferences,
  'redisTopologyLab.runWith': runWith,
  'redisTopologyLab.runWithout': runWithout,
  'redisTopologyLab.showAnotherEngine': showAnotherEngine,
  'redisTopologyLab.hideEngine': hideEngine,
  'redisTopologyLab.startBuiltInEngine': startBuiltIn,
  'redisTopologyLab.removeBuiltInEngine': removeBuiltIn,
  'redisTopologyLab.exportCa': exportCa,
  'redisTopologyLab.saveData': saveDataCommand,
  'redisTopologyLab.restoreData': restoreDataCommand,
  'redisTopologyLab.importData': importDataCommand,
  'redisTopologyLab.exportBackup': exportBackupCommand,
  'redisTopologyLab.deleteSavedData': deleteSavedDataCommand,
  'redisTopologyLab.showIgnored': showIgnored,
  'redisTopologyLab.showLog': showLog,
  'redisTopologyLab.startExercise': startExerciseCommand,
  'redisTopologyLab.nextExercise': nextExerciseCommand,
  'redisTopologyLab.doExerciseStep': doExerciseStepCommand,
  'redisTopologyLab.startExerciseFile': startExerciseFileCommand,
  'redisTopologyLab.endExercise': endExerciseCommand,
  'redisTopologyLab.applyFile': applyFile,
  'redisTopologyLab.changeSettings': changeSettings,
  'redisTopologyLab.changeVersion': changeVersion,
  'redisTopologyLab.howBuilt': howBuilt,
  'redisTopologyLab.saveTopologyReport': saveReport,
  'redisTopologyLab.startTraffic': startTrafficCommand,
  'redisTopologyLab.chooseTraffic': chooseTrafficCommand,
  'redisTopologyLab.removeTraffic': removeTrafficCommand,
  'redisTopologyLab.nodeCommands': groupCommand(GROUPS.nodeCommands),
  'redisTopologyLab.slotCommands': groupCommand(GROUPS.slotCommands),
  'redisTopologyLab.changeCommands': groupCommand(GROUPS.changeCommands),
  'redisTopologyLab.connectCommands': groupCommand(GROUPS.connectCommands),
  'redisTopologyLab.dataCommands': groupCommand(GROUPS.dataCommands),
  'redisTopologyLab.exportCommands': saveOrExport,
  'redisTopologyLab.engineCommands': groupCommand(GROUPS.engineCommands),
  'redisTopologyLab.addServers': addServers,
  'redisTopologyLab.addFromKubernetes': addFromKubernetes,
  'redisTopologyLab.removeServers': removeServers,
  'redisTopologyLab.checkCluster': checkClusterCommand,
  'redisTopologyLab.stopClusterCheck': stopClusterCheckCommand,
};
