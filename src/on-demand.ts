// The features that few commands need. One import() for all of them keeps the bundler from splitting the rest into many small files.

export { nextStartOf } from './compose/projects/next-start';
export { undoInterruptedDrills } from './drills/drill/interrupted-drills';
export { observingPrograms, programNames } from './drills/programs/programs';
export { collectEvidence } from './learn/exercises/exercise-evidence';
export { recordingAction } from './learn/exercises/record-action';
export { keepResult } from './learn/exercises/results';
export * from './topologies/on-demand';
