import type { ExercisePlan } from '../../core/model/exercise-plan';
import { WIRING_PLANS } from './plan-of';

/** The exercises that we ship, in the order in which they are taught, by the names of their files in media/exercises. */
export const COURSE: Readonly<Record<string, ExercisePlan>> = { ...WIRING_PLANS };
