import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { TopologyLister } from '../../../../src/core/monitor/listing/listing';
import { EngineRelay } from '../../../fixtures/engine-relay';

const relay = new EngineRelay();
beforeAll(() => relay.listen());
afterAll(() => relay.close());

test('a command that has just started lists the engine once, and again whenever it asks again', async () => {
  const monitor = relay.monitor();
  onTestFinished(() => monitor.dispose());
  // Events of other tests cause the same requests as a full listing.
  const everything = vi.spyOn(TopologyLister.prototype, 'listEverything');
  onTestFinished(() => everything.mockRestore());
  const fullListings = () => everything.mock.calls.length;
  await monitor.relistTopologies();
  expect(fullListings()).toBe(1);
  await monitor.relistTopologies();
  expect(fullListings()).toBe(2);
});
