import { homedir } from 'node:os';
import { resolveEndpoint } from '../../../src/docker/endpoint';
import { silentLog } from '../../../src/domain/log';
import { EngineMonitor } from '../../../src/monitor/engine-monitor';
import { Repairer } from '../../fixtures/repairer';

/**
 * A window that crashes: recreates the container of a node until the test kills it. Arguments: topology id and node id.
 */
async function main(): Promise<void> {
  const [, , id = '', node = ''] = process.argv;
  const monitor = new EngineMonitor({
    endpoint: () => resolveEndpoint({ env: process.env, home: homedir() }),
    log: silentLog,
  });
  await monitor.refresh();
  await new Repairer(monitor).repair(id, { kind: 'recreateWithVolume', nodes: [node] });
}

void main();
