// Finishes the interrupted creation with the given name, and prints the ports that its nodes then publish.

import { createApplication } from '../../../../src/cli/core/application';
import { silentLog } from '../../../../src/core/model/log';
import { findCreatedTopology } from '../../../../src/core/monitor/known-topologies';
import { finishInterruptedTopology } from '../../../../src/topologies/up/bring-up';
import { work } from '../../../fixtures/fixture';

async function main(name: string): Promise<void> {
  const app = createApplication({}, silentLog);
  await app.monitor.refresh();
  const interrupted = findCreatedTopology(app.monitor, name);
  if (interrupted?.state !== 'partial') throw new Error(`${name} is ${interrupted?.state}, not partial`);
  await finishInterruptedTopology(app, interrupted, work());
  const { nodes } = await app.monitor.queryNodesOrThrow(interrupted.id);
  process.stdout.write(JSON.stringify(nodes.map(({ container }) => container?.publishedPort)));
  await app.close();
}

void main(process.argv[2] ?? '');
