import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { requireTopologyExists } from '../../../src/core/model/failure';
import { NEVER_ABORTED } from '../../../src/core/model/operation-context';
import type { TopologySnapshot } from '../../../src/core/model/snapshot';
import { waitUntilSafeToRestart } from '../../../src/topologies/apply/rolling-restart/rolling-restart-scope';
import { waitForNodesToLoad } from '../../../src/topologies/nodes/await-loading';
import { answering, changed, replication } from '../../fixtures/offline/broken';
import { replica } from '../../fixtures/offline/observed';
import { offlineMonitor } from '../../fixtures/offline/offline-monitor';

beforeEach(() => void vi.useFakeTimers({ toFake: ['Date'] }));
afterEach(() => void vi.useRealTimers());

const linked = replication();
const linking = changed(linked, {
  [requireTopologyExists(linked.nodes[1]).name]: answering(replica(1, 'down')),
});

/** The replica connects at the second look. The time of day jumps by an hour before each. */
function monitorWithJumps() {
  const states = [linking];
  const query = async (): Promise<TopologySnapshot> => {
    vi.setSystemTime(Date.now() + 3_600_000);
    return states.shift() ?? linked;
  };
  return offlineMonitor({ queryNodesOrThrow: query });
}

test('a rolling restart goes on waiting for a replica when the time of day jumps', async () => {
  expect(await waitUntilSafeToRestart(monitorWithJumps(), linking, new Set(), NEVER_ABORTED)).toBe(linked);
});

test('a replica that has loaded its data gets its time to connect when the time of day jumps', async () => {
  const operation = { signal: NEVER_ABORTED, reportStep() {} };
  expect(
    await waitForNodesToLoad({ monitor: monitorWithJumps(), topology: linking, operation }, linking.nodes),
  ).toBe(linked);
});
