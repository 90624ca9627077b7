import { writeSync } from 'node:fs';
import { homedir } from 'node:os';
import { resolveEngineEndpoint } from '../../../../src/core/docker/endpoint';
import { NEVER_ABORTED } from '../../../../src/core/model/operation-context';
import { createEngineMonitor, createHeadlessApplication } from '../../../../src/features';
import { proposeApply } from '../../../../src/topologies/apply/apply';
import { queryTopology } from '../../../../src/topologies/find-topologies';
import { testLog } from '../../../lab/test-log';
import { atNewPoint } from './interrupt';

/** A process that applies a request, and is killed at a point that it prints. */
async function main(): Promise<void> {
  const { id, request, passed, steps } = JSON.parse(process.argv[2] ?? '');
  const monitor = createEngineMonitor({
    endpoint: () => resolveEngineEndpoint({ env: process.env, home: homedir() }),
    log: testLog,
  });
  const app = createHeadlessApplication(monitor, 'a test', '0.0.0');
  await monitor.connect();
  const proposal = await proposeApply(app, await queryTopology(app, id), request, {
    signal: NEVER_ABORTED,
    reportStep: () => {},
  });
  const step = atNewPoint(
    passed,
    (point) => {
      writeSync(1, point);
      process.kill(process.pid, 'SIGKILL');
    },
    new RegExp(steps),
  );
  await proposal.run({ signal: NEVER_ABORTED, reportStep: step });
  await app.close();
  process.exit(0);
}

void main();
