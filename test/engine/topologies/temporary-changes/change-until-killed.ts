import { homedir } from 'node:os';
import { resolveEngineEndpoint } from '../../../../src/core/docker/endpoint';
import { requireTopologyExists } from '../../../../src/core/model/failure';
import { createEngineMonitor } from '../../../../src/features';
import { withReadableConnection } from '../../../../src/topologies/compare-data/compare-contents';
import {
  changeSettingsTemporarily,
  recordSettingsBeforeRestart,
} from '../../../../src/topologies/temporary-changes/note-changes';
import { testLog } from '../../../lab/test-log';

/** Begins a temporary change of a node, prints a line, and waits until the test kills it. */
async function main(): Promise<void> {
  const [, , topologyId = '', nodeId, change] = process.argv;
  const monitor = createEngineMonitor({
    endpoint: () => resolveEngineEndpoint({ env: process.env, home: homedir() }),
    log: testLog,
  });
  await monitor.refresh();
  const node = requireTopologyExists(
    (await monitor.queryNodesOrThrow(topologyId)).nodes.find(({ id }) => id === nodeId),
  );
  const wait = (): Promise<never> => {
    process.stdout.write('changed\n');
    return new Promise(() => setInterval(() => {}, 1000));
  };
  if (change === 'compare') await withReadableConnection(monitor, node, wait);
  else if (change === 'restart') await recordSettingsBeforeRestart(monitor, node);
  else await changeSettingsTemporarily(monitor, [node], { 'maxmemory-policy': 'noeviction', maxmemory: '1' });
  await wait();
}

void main();
