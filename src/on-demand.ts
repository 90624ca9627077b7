// The features that few commands need. One import() for all of them keeps the bundler from splitting the rest into many small files.

export { predictNextStart } from './compose/projects/next-start';
export { undoInterruptedDrillsOf } from './drills/drill/undo-interrupted-drill';
export { listConnectedProgramNames, runWhileObservingPrograms } from './drills/programs/programs';
export { storeExerciseResult } from './learn/exercises/results';
export { recordEvidenceForExerciseReport } from './learn/exercises/runner/exercise-evidence';
export { prepareToRecordNodeAction } from './learn/exercises/runner/record-action';
export { countUnreplicatedWritesFromBacklog } from './topologies/lost-writes/live-count';
export * from './topologies/on-demand';
