import { homedir } from 'node:os';
import { resolveEngineEndpoint } from '../../../../src/core/docker/endpoint';
import { errorMessage } from '../../../../src/core/model/failure';
import { render } from '../../../../src/core/model/text';
import { createEngineMonitor, createHeadlessApplication } from '../../../../src/features';
import { failOver } from '../../../../src/topologies/failover/failover';
import { testLog } from '../../../lab/test-log';

/** A window that fails over a topology and stops at a given step until the test lets it continue. */
async function main([id = '', replica = '', atStep = '']: readonly string[]): Promise<void> {
  const endpoint = () => resolveEngineEndpoint({ env: process.env, home: homedir() });
  const monitor = createEngineMonitor({ endpoint, log: testLog });
  await monitor.refresh();
  const topology = await monitor.queryNodes(id);
  if (!topology) throw new Error('no such topology');
  await failOver(createHeadlessApplication(monitor, 'the first window', '1.0.0'), topology, replica, {
    signal: new AbortController().signal,
    reportStep(what) {
      const step = render(what);
      process.stdout.write(`${step}\n`);
      if (step.includes(atStep)) process.kill(process.pid, 'SIGSTOP');
    },
  });
}

main(process.argv.slice(2)).then(
  () => process.stdout.write('done\n'),
  (error: unknown) => {
    process.stdout.write(`${errorMessage(error)}\n`);
    process.exit(1);
  },
);
