import type { Command } from 'commander';
import type { Activity } from '../../core/model/conditions';

/** What commands do with their topology. The others show its state, or are possible in any. */
const ACTIVITIES: Readonly<Record<string, Activity>> = {
  apply: 'apply',
  verify: 'verify',
  report: 'verify',
  repair: 'repair',
  env: 'connect',
  code: 'connect',
  cli: 'runCli',
  logs: 'readLogs',
  start: 'start',
  restart: 'start',
  kill: 'kill',
  pause: 'pause',
  failover: 'failOver',
  reshard: 'moveSlots',
  rebalance: 'moveSlots',
  add: 'addNodes',
  'remove-node': 'removeNode',
  traffic: 'sendTraffic',
  drill: 'drill',
  backup: 'backUp',
  restore: 'restore',
  import: 'restore',
  export: 'export',
};

/** What a command is about to do, with the options that it was given. */
export function activityOf(command: Command): Activity {
  const { copyTo, clients, format, dryRun, remove } = command.opts();
  const activity = ACTIVITIES[command.name()] ?? 'inspect';
  if (activity === 'apply' && copyTo !== undefined) return 'backUp';
  // Containers reach each other without published ports.
  if (activity === 'connect' && clients === 'containers') return 'inspect';
  // A topology file needs nothing that only running servers know.
  if (activity === 'export' && format === 'topology') return 'inspect';
  return activity === 'sendTraffic' && (dryRun || remove) ? 'inspect' : activity;
}
