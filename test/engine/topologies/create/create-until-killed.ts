import { homedir } from 'node:os';
import { resolveEngineEndpoint } from '../../../../src/core/docker/endpoint';
import type { Spec } from '../../../../src/core/model/spec';
import { render } from '../../../../src/core/model/text';
import { createEngineMonitor } from '../../../../src/features';
import { createTopology } from '../../../../src/topologies/create/create-topology';
import { testLog } from '../../../lab/test-log';

/**
 * A window in a process of its own: creates the topology whose spec is its argument, and prints its steps. Tests kill it
 * meanwhile, or run it elsewhere.
 */
async function main(): Promise<void> {
  const spec = JSON.parse(process.argv[2] ?? '') as Spec;
  const monitor = createEngineMonitor({
    endpoint: () => resolveEngineEndpoint({ env: process.env, home: homedir() }),
    log: testLog,
  });
  const step = (what: Parameters<typeof render>[0]) => process.stdout.write(`${render(what)}\n`);
  await createTopology(
    { monitor, operation: { signal: new AbortController().signal, reportStep: step } },
    spec,
    {},
  );
  monitor.dispose();
}

void main();
