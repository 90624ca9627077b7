import { homedir } from 'node:os';
import { resolveEngineEndpoint } from '../../../../src/core/docker/endpoint';
import { createEngineMonitor } from '../../../../src/features';
import { Repairer } from '../../../fixtures/repairer';
import { testLog } from '../../../lab/test-log';

/**
 * A window that crashes: recreates the container of a node until the test kills it. Arguments: topology id and node id.
 */
async function main(): Promise<void> {
  const [, , id = '', node = ''] = process.argv;
  const monitor = createEngineMonitor({
    endpoint: () => resolveEngineEndpoint({ env: process.env, home: homedir() }),
    log: testLog,
  });
  await monitor.refresh();
  await new Repairer(monitor).repair(id, { kind: 'recreateWithVolume', nodes: [node] });
}

void main();
