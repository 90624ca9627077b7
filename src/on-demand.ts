// The features that few commands need. One import() for all of them keeps the bundler from splitting the rest into many small files.

export { nextStartOf } from './compose/projects/next-start';
export { undoInterruptedDrillsOf } from './drills/drill/undo-interrupted-drill';
export { listProgramNames, runWhileObservingPrograms } from './drills/programs/programs';
export { storeExerciseResult } from './learn/exercises/results';
export { collectExerciseEvidence } from './learn/exercises/runner/exercise-evidence';
export { beginExerciseAction } from './learn/exercises/runner/record-action';
export { countFromBacklog } from './topologies/lost-writes/live-count';
export * from './topologies/on-demand';
