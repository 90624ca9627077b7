import { homedir } from 'node:os';
import { resolveEndpoint } from '../../../src/docker/connection/endpoint';
import type { Fault } from '../../../src/domain/model/observed/drill-report';
import { render } from '../../../src/domain/model/text';
import { createMonitor } from '../../../src/features';
import { drill } from '../../../src/operations/drill/run-drill';
import { testLog } from '../../lab/test-log';

/** A window that crashes: starts the drill that its arguments describe and prints its steps until the test kills it. */
async function main(): Promise<void> {
  const [, , topology = '', node = '', fault = ''] = process.argv;
  const monitor = createMonitor({
    endpoint: () => resolveEndpoint({ env: process.env, home: homedir() }),
    log: testLog,
  });
  await monitor.refresh();
  const tell = (what: Parameters<typeof render>[0]) => process.stdout.write(`${render(what)}\n`);
  const work = { signal: new AbortController().signal, step: tell, report: tell };
  await drill(monitor, topology, node, fault as Fault, work);
}

void main();
