import { expect, test } from 'vitest';
import { mainFailoverSteps } from '../../../../src/core/activity/main-steps';
import type { ActivityEntry } from '../../../../src/core/model/activity-entry';
import { render, type Text, text } from '../../../../src/core/model/text';
import { activityEventText, withReporters } from '../../../../src/core/stored/event-texts';
import { activityWithoutCauses } from '../../../../webview-ui/state/activity-entries';

const common = { severity: 'info', nodes: [] } as const;

const failoverWith = (...steps: Text[]): ActivityEntry => ({
  ...common,
  id: 'f',
  at: 0,
  kind: 'failover',
  what: text('A failover'),
  steps: steps.map((what, i) => ({ ...common, id: `${i}`, offsetMs: i, kind: 'sentinel', what })),
});

test('minor steps are hidden also in the wordings that were stored without an id', () => {
  const entry = failoverWith(
    text('{0}: {1}', 's1', text('requests a failover of {0}', 'n0')),
    text('a replica is being chosen'),
    activityEventText('isMaster', 'n1'),
    text('the failover is complete'),
  );
  expect(mainFailoverSteps(entry).map(({ what }) => render(what))).toEqual(['n1 is master']);
});

test('a learner is not told why a sentinel aborted a failover', () => {
  const abort = activityEventText('aborts', 'n0', activityEventText('noGoodReplica'));
  const [entry] = activityWithoutCauses([failoverWith(withReporters('s1', abort))]);
  expect(entry?.steps?.map(({ what }) => render(what))).toEqual(['Failover of n0 aborted']);
});
