import { expect, test } from 'vitest';
import { createPanelBackends } from '../../../../../src/ui/dashboard/panels';
import { NO_RECORDS } from '../../../../fixtures/offline/no-records';
import { on, put, sessionsWith } from '../../../../fixtures/offline/unreachable-sessions';

test('a panel’s home is the engine that has its topology, or else the current one', async () => {
  const sessions = sessionsWith('a', 'b');
  const [current, a] = sessions.all;
  put(a, on('t1', 'c1'));
  const homes = createPanelBackends(sessions, NO_RECORDS.migrations);
  expect(homes.backendOf('t1')).toMatchObject({ monitor: a?.monitor, dataSources: { history: a?.history } });
  expect(homes.backendOf('t2').monitor).toBe(current?.monitor);
  // After a reload: none of them can be reached, which is their state and no error of the panel.
  expect((await homes.find('t1')).monitor).toBe(a?.monitor);
  expect((await homes.find('t2')).monitor).toBe(current?.monitor);
  expect(sessions.all.map(({ monitor }) => monitor.store.engineStatus.kind)).toEqual(
    Array(3).fill('unavailable'),
  );
  sessions.dispose();
});
