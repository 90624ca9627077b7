// These are loaded together. Each separate import() splits shared code into more files, which slows down every command.

// `lint --fix` needs these only for a backup.
export { createApplication } from './core/application';
export { readLogin } from './core/arguments/password';
export * as completionCommands from './core/completion/completion';
export * as repairCommands from './diagnosis/repair';
export * as reportCommands from './diagnosis/report';
export * as drillCommands from './drills/drill';
export * as exerciseCommands from './learn/exercise';
export * as redisCliCommands from './learn/redis-cli';
export * as applyCommands from './topologies/apply';
export * as backupCommands from './topologies/backup';
export * as connectCommands from './topologies/connect';
export * as diffCommands from './topologies/diff';
export * as exportCommands from './topologies/export';
export * as failoverCommands from './topologies/failover';
export * as lifecycleCommands from './topologies/lifecycle';
export * as logsCommands from './topologies/logs';
export * as lostWritesCommands from './topologies/lost-writes';
export * as migrationCommands from './topologies/migration';
export * as nodesCommands from './topologies/nodes';
export * as partitionCommands from './topologies/partition';
export * as scalingCommands from './topologies/scaling';
export * as trafficCommands from './topologies/traffic';
