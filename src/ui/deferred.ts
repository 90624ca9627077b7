// What activation does without. One import() for all of it keeps the bundler from splitting it into many small files.

export { apiCalls } from '../api/acts';
export { nextStartOf } from '../app/compose/next-start';
export { TOOLS } from '../app/tools/tools';
export { problemsInFile } from '../domain/topologies/topology-file/file-problems';
export { readTopologyFile } from '../domain/topologies/topology-file/topology-file';
export { COMMANDS } from './commands/commands';
export { undoInterruptedDrills } from './commands/drill/drill';
export { endLockouts } from './commands/files/end-lockouts';
export { performTask } from './commands/files/topology-files';
export { decideConflict } from './commands/problems/repair';
export { runPageCall } from './panel/page-calls';
