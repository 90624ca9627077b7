import type { ExercisePlan } from '../../../core/model/exercise-plan';
import { loadFile } from '../../../topologies/topology-file/load-topology-file';
import { EXERCISE_FORMAT } from './exercise-file';

/** Reads an exercise file from this machine's disk. @throws Failure */
export const loadExerciseFile = (path: string): Promise<ExercisePlan> => loadFile(EXERCISE_FORMAT, path);
