import { exactDuration } from '../../core/model/format';
import { type Text, type TextArg, text } from '../../core/model/text';
import { faultWords } from '../faults/faults';
import type { DrillPlan } from './plan-drill';

/** From the moment that a master is considered down until the test clients have written for a while again. ms */
const USUAL_TAKEOVER_MS = 5000;

/** Such as "Freeze demo-6381 for about 10 s?" */
export function drillQuestion(plan: DrillPlan, victim: TextArg = plan.victim.name): Text {
  const { rescue, atMostMs } = plan;
  const ms = rescue.kind === 'failover' ? rescue.silenceMs + USUAL_TAKEOVER_MS : atMostMs;
  return faultWords(plan).ask(victim, `${Math.round(ms / 1000)} s`);
}

/** Who is affected, and why it may take longer than the question says. */
export const drillWarnings = ({ rescue, holdMs }: DrillPlan, topology: string): Text[] => [
  text('This failure drill affects everyone who uses {0}.', topology),
  ...(rescue.kind === 'failover' && holdMs > 0
    ? [
        text(
          'The fault is extended by up to {0} if one of your programs does not switch to the new master.',
          exactDuration(holdMs),
        ),
      ]
    : []),
];
