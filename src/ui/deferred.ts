// The modules that activation does not need. One import() for all of them keeps the bundler from splitting them into
// many small files.

export { apiCalls } from '../api/api-calls';
export { TOOLS } from '../api/tools';
export { nextStartOf } from '../compose/projects/next-start';
export { EXERCISE_FORMAT } from '../learn/exercises/file/exercise-file';
export {
  findProblemsInFile,
  parseJsonFile,
  TOPOLOGY_FORMAT,
} from '../topologies/topology-file/topology-file';
export { COMMANDS } from './commands';
export { runPageCall } from './dashboard/page-calls';
export { decideConflict } from './diagnosis/repair';
export { undoInterruptedDrills } from './drills/drill';
export { performTask } from './topologies/topology-file-commands';
export { undoAllLeftChanges } from './topologies/undo-left-changes';
