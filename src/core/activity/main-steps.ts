import type { ActivityEntry, ActivityStep } from '../model/activity-entry';
import { type ActivityEventId, isTextOfAnyEvent, withoutReporters } from '../stored/event-texts';

/** The events that sentinels report between the main ones: down, agreed, leader, promoted and clients told. */
const MINOR_STEPS: readonly ActivityEventId[] = [
  'failoverRequested',
  'voted',
  'failoverStarts',
  'choosing',
  'chosen',
  'chosenBehind',
  'promoting',
  'awaitingPromotion',
  'replicasTold',
  'replicaTold',
  'replicaFollows',
  'masterSaved',
  'failoverComplete',
];

/** The steps of an entry that are worth showing. If a failover was aborted, all are: they show how far it got. */
export function mainFailoverSteps({ kind, severity, steps = [] }: ActivityEntry): readonly ActivityStep[] {
  if (kind !== 'failover' || severity === 'error') return steps;
  return steps.filter(
    (step) => step.kind !== 'sentinel' || !isTextOfAnyEvent(withoutReporters(step.what), MINOR_STEPS),
  );
}
