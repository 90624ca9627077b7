import { expect, test } from 'vitest';
import type { DrillReport } from '../../../../src/core/model/observed/drill-report';
import { render } from '../../../../src/core/model/text';
import { drillPhases } from '../../../../src/drills/drill/drill-phases';
import { sentinelDrill } from '../../../page/snapshots/drill';

const phases = (changes: Partial<DrillReport>): string[] =>
  drillPhases({ ...sentinelDrill, ...changes }).map(
    ({ fromMs, toMs, label: what }) => `${fromMs}-${toMs} ${render(what)}`,
  );

test('phases are combined if their boundary was not seen before clients recovered', () => {
  const events = sentinelDrill.events.map((event) => ({ ...event, afterMs: event.afterMs + 1000 }));
  expect(phases({ events }).slice(0, -1)).toEqual([
    '0-6137 The sentinels wait for a reply',
    '6137-6230 sessions-6380 takes over',
  ]);
  expect(phases({ events: [] })[0]).toBe('0-6230 The failure is noticed, and sessions-6380 takes over');
});

test('if the master stayed, no phase says that another took over', () => {
  expect(phases({ masterAfter: 'sessions-6379', lastedMs: 6000 })).toEqual([
    '0-6000 The fault lasts',
    '6000-6230 Clients still cannot write',
  ]);
});
