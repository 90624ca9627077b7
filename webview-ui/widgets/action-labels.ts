import type { PageCommandCall } from '../../src/protocol';
import { t } from '../l10n';

/** The button label for an action. */
export function actionLabel(action: PageCommandCall['action']): string {
  switch (action) {
    case 'start':
      return t('Start');
    case 'stop':
      return t('Stop');
    case 'restart':
      return t('Restart');
    case 'pause':
      return t('Pause');
    case 'unpause':
      return t('Unpause');
    case 'kill':
      return t('Kill');
    case 'showLogs':
      return t('Show Logs');
    case 'openCli':
      return t('Open redis-cli');
    case 'copyAddress':
      return t('Copy Address');
    case 'enterPassword':
      return t('Enter Password…');
    case 'fix':
      return t('Repair…');
    case 'fixFiles':
      return t('Show Patch');
    case 'refreshEngine':
      return t('Try Again');
    case 'failover':
      return t('Failover…');
    case 'drill':
    case 'drillProgram':
      return t('Failure Drill…');
    case 'addShard':
      return t('Add Shard…');
    case 'addReplica':
      return t('Add Replica…');
    case 'addSentinel':
      return t('Add Sentinel…');
    case 'addSentinels':
      return t('Convert to Sentinel…');
    case 'removeNode':
      return t('Remove Node…');
    case 'verify':
      return t('Verify');
    case 'copyDiagnosis':
      return t('Copy Diagnostics');
    case 'startAll':
      return t('Start Topology');
    case 'stopAll':
      return t('Stop Topology');
    case 'heal':
      return t('Heal Partition');
    case 'showLostWrites':
      return t('Show Lost Writes');
    case 'compareBackup':
      return t('Compare with Backup…');
    case 'finishTopology':
      return t('Finish Creating');
    case 'finishAddition':
      return t('Finish Adding Node');
    case 'removeTopology':
      return t('Remove…');
    case 'copyConnectionCode':
      return t('Connect…');
    case 'doExerciseStep':
      return t('Do It for Me');
    case 'endExercise':
      return t('End Exercise');
    case 'saveTopologyReport':
      return t('Save Report…');
    case 'copyPassword':
      return t('Copy Password');
    case 'nextExercise':
      return t('Next Exercise');
    case 'changeSettings':
      return t('Change Settings…');
    case 'startTraffic':
      return t('Start Sample Traffic');
    case 'chooseTraffic':
      return t('Sample Traffic…');
    case 'removeTraffic':
      return t('Remove Sample Data');
    case 'copyReport':
      return t('Copy as Markdown');
    case 'saveReport':
      return t('Save as File…');
  }
}
