import type { ActivityEntry, ActivityStep } from '../model/activity-entry';
import { isText, type Text } from '../model/text';
import { type ActivityEventId, isTextOfAnyEvent } from '../stored/event-texts';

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

/** The text may be preceded by the sentinels that said it. */
const isMinor = (message: Text): boolean =>
  isTextOfAnyEvent(message, MINOR_STEPS) ||
  (message.key === '{0}: {1}' && isText(message.args[1]) && isMinor(message.args[1]));

/** The steps of an entry that are worth showing. If a failover was aborted, all are: they show how far it got. */
export function mainFailoverSteps({ kind, severity, steps = [] }: ActivityEntry): readonly ActivityStep[] {
  if (kind !== 'failover' || severity === 'error') return steps;
  return steps.filter((step) => step.kind !== 'sentinel' || !isMinor(step.what));
}
