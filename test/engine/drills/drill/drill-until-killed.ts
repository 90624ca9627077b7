import { homedir } from 'node:os';
import { resolveEngineEndpoint } from '../../../../src/core/docker/endpoint';
import type { Fault } from '../../../../src/core/model/observed/drill-report';
import { render } from '../../../../src/core/model/text';
import { executeDrill } from '../../../../src/drills/drill/run-drill';
import { createEngineMonitor } from '../../../../src/features';
import { testLog } from '../../../lab/test-log';

/** A window that crashes: starts the drill that its arguments describe and prints its steps until the test kills it. */
async function main(): Promise<void> {
  const [, , topology = '', node = '', fault = ''] = process.argv;
  const monitor = createEngineMonitor({
    endpoint: () => resolveEngineEndpoint({ env: process.env, home: homedir() }),
    log: testLog,
  });
  await monitor.refresh();
  const tell = (what: Parameters<typeof render>[0]) => process.stdout.write(`${render(what)}\n`);
  const work = { signal: new AbortController().signal, reportStep: tell, report: tell };
  await executeDrill(monitor, topology, node, fault as Fault, work);
}

void main();
