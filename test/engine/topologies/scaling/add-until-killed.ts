import { homedir } from 'node:os';
import { resolveEngineEndpoint } from '../../../../src/core/docker/endpoint';
import { render } from '../../../../src/core/model/text';
import { createEngineMonitor } from '../../../../src/features';
import { addNodes, prepareNodeAddition } from '../../../../src/topologies/scaling/add-nodes';
import { testLog } from '../../../lab/test-log';

/**
 * A window that crashes: adds a shard to the topology whose id is its argument and prints its steps until the test
 * kills it.
 */
async function main(): Promise<void> {
  const id = process.argv[2] ?? '';
  const monitor = createEngineMonitor({
    endpoint: () => resolveEngineEndpoint({ env: process.env, home: homedir() }),
    log: testLog,
  });
  await monitor.refresh();
  const step = (what: Parameters<typeof render>[0]) => process.stdout.write(`${render(what)}\n`);
  const plan = await prepareNodeAddition(monitor, id, { kind: 'shard', replicas: 1 });
  await addNodes({ monitor, operation: { signal: new AbortController().signal, reportStep: step } }, plan);
}

void main();
