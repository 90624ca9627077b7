import emptyRestart from '../../../media/exercises/empty-restart.redis-exercise.json';
import halfMovedSlot from '../../../media/exercises/half-moved-slot.redis-exercise.json';
import lostWrite from '../../../media/exercises/lost-write.redis-exercise.json';
import noFailover from '../../../media/exercises/no-failover.redis-exercise.json';
import noPromotion from '../../../media/exercises/no-promotion.redis-exercise.json';
import quorum from '../../../media/exercises/quorum.redis-exercise.json';
import redirections from '../../../media/exercises/redirections.redis-exercise.json';
import replicaLogin from '../../../media/exercises/replica-login.redis-exercise.json';
import resynchronization from '../../../media/exercises/resynchronization.redis-exercise.json';
import slotNotServed from '../../../media/exercises/slot-not-served.redis-exercise.json';
import splitBrain from '../../../media/exercises/split-brain.redis-exercise.json';
import staleRead from '../../../media/exercises/stale-read.redis-exercise.json';
import type { ExercisePlan } from '../../core/stored/exercise-plan';
import { SETUP_EXERCISE_BY_SHAPE } from './plan-of';

/** The exercises that we ship, in the order in which they are taught, by the names of their files in media/exercises. */
export const BUNDLED_EXERCISES = {
  ...SETUP_EXERCISE_BY_SHAPE,
  resynchronization,
  'stale-read': staleRead,
  'lost-write': lostWrite,
  'split-brain': splitBrain,
  quorum,
  'empty-restart': emptyRestart,
  redirections,
  'replica-login': replicaLogin,
  'no-failover': noFailover,
  'no-promotion': noPromotion,
  'half-moved-slot': halfMovedSlot,
  'slot-not-served': slotNotServed,
} as Readonly<Record<string, ExercisePlan>>;
