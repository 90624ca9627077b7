// These are loaded together. Each separate import() splits shared code into more files, which slows down every command.

// `lint --fix` needs these only for a backup.
export { createApplication } from '../application';
export { readLogin } from '../arguments/password';
export * as applyCommands from './apply';
export * as backupCommands from './backup';
export * as completionCommands from './completion';
export * as connectCommands from './connect';
export * as drillCommands from './drill';
export * as exportCommands from './export';
export * as failoverCommands from './failover';
export * as lifecycleCommands from './lifecycle';
export * as logsCommands from './logs';
export * as migrationCommands from './migration';
export * as nodesCommands from './nodes';
export * as redisCliCommands from './redis-cli';
export * as repairCommands from './repair';
export * as reportCommands from './report';
export * as scalingCommands from './scaling';
export * as trafficCommands from './traffic';
