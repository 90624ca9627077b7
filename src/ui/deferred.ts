// The modules that activation does not need. One import() for all of them keeps the bundler from splitting them into
// many small files.

export { apiCalls } from '../api/api-calls';
export { ASSISTANT_TOOLS } from '../api/tools';
export { predictNextStart } from '../compose/projects/next-start';
export { EXERCISE_FILE_FORMAT } from '../learn/exercises/file/exercise-file';
export {
  findProblemsInJsonFile,
  parseJsonFile,
  TOPOLOGY_FILE_FORMAT,
} from '../topologies/topology-file/topology-file';
export { COMMANDS } from './commands';
export { runPageCall } from './dashboard/page-calls';
export { askToResolveKeyConflict } from './diagnosis/repair';
export { undoInterruptedDrills } from './drills/drill';
export { runTopologyFileTask } from './topologies/topology-file-commands';
export { undoAllLeftoverChanges } from './topologies/undo-left-changes';
