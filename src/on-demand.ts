// The features that few commands need. One import() for all of them keeps the bundler from splitting the rest into many small files.

export { nextStartOf } from './app/compose/next-start';
export { undoInterruptedDrills } from './app/drill/interrupted-drills';
export { recordingAction } from './app/exercise/record-action';
export * from './app/on-demand';
export { observingPrograms, programNames } from './app/programs/programs';
export { collectEvidence } from './monitor/exercise-evidence';
