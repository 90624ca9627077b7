import { type Text, text } from './text';

/** The default titles are those of the editor. */
const ACTION_TITLES = {
  acceptLoss: text('Accept the Loss'),
  addReplica: text('Add Replica…'),
  addSentinel: text('Add Sentinel…'),
  addShard: text('Add Shard…'),
  backUp: text('Back Up Data…'),
  belongsTo: text('Belongs To…'),
  chooseStrategy: text('one of these strategies'),
  compareBackup: text('Compare with Backup…'),
  connectionCode: text('Copy Connection Code…'),
  convertToSentinel: text('Convert to Sentinel…'),
  drill: text('Failure Drill…'),
  enableTls: text('TLS under More options'),
  enterPassword: text('Enter Password…'),
  failover: text('Failover…'),
  getCaCertificate: text('Export CA Certificate…'),
  getPassword: text('Copy Password'),
  heal: text('Heal Partition'),
  openEndpoint: text('Open Endpoint'),
  publishOn: text('the setting redisTopologyLab.container.publishOn'),
  readSecrets: text('Add from Kubernetes…'),
  rebalance: text('Rebalance…'),
  registryPrefix: text('Set Registry Prefix…'),
  removeNode: text('Remove Node…'),
  removeTopology: text('Remove Topology…'),
  repair: text('Repair…'),
  reshard: text('Reshard…'),
  restartNode: text('Restart Node'),
  restore: text('Restore Backup…'),
  restoreKeys: text('the check boxes in that list'),
  showLog: text('Show Extension Log'),
  showNodeLogs: text('Show Node Logs'),
  showStatus: text('Open Dashboard'),
  standsAlone: text('Nothing Else under Belongs To…'),
  startAll: text('Start Topology'),
  startNode: text('Start Node'),
  unpauseNode: text('Unpause Node'),
  verify: text('Verify'),
};

/** Something that advice tells the user to use. Each entry point has its own name for it. */
export type UserAction = keyof typeof ACTION_TITLES;

/** Refers to an action as the argument of a text, which then reads correctly in the editor and on the command line. */
export const userActionTitle = (action: UserAction): Text => ({ ...ACTION_TITLES[action], action });
