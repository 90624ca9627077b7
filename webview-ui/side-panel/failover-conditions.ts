import type { FailoverCondition } from '../../src/core/model/rules/examination';
import {
  describeConditionOutcome,
  describeFailoverReadiness,
} from '../../src/diagnosis/findings/outlook/failover-outlook';
import { localize, t } from '../l10n';
import { el, screenReaderOnly, type VNodeChild } from '../rendering/elements';
import { type IconName, icon } from '../widgets/icons';

const ICONS: Readonly<Record<FailoverCondition['outcome'], IconName>> = {
  confirmed: 'pass-filled',
  violated: 'warning',
  notChecked: 'circle-large',
};

/** One line on whether the topology could fail over, which expands to each condition. */
export function failoverConditionsDetails(conditions: readonly FailoverCondition[]): VNodeChild {
  if (conditions.length === 0) return undefined;
  return el(
    'details',
    { key: 'conditions', class: 'conditions' },
    el('summary', {}, localize(describeFailoverReadiness(conditions))),
    el(
      'ul',
      {},
      ...conditions.map((condition) => {
        const { id, description: what, outcome, reason } = condition;
        const outcomeLabel = localize(describeConditionOutcome(condition));
        return el(
          'li',
          { key: id },
          icon(ICONS[outcome]),
          el('span', {}, !reason && screenReaderOnly(t('{0}: ', outcomeLabel)), localize(what)),
          reason && el('span', { class: 'reason dim' }, t('{0}: {1}', outcomeLabel, localize(reason))),
        );
      }),
    ),
  );
}
