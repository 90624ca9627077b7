// Finishes the interrupted creation with the given name, and prints the ports that its nodes then publish.
import { finishTopology } from '../../../src/app/create/bring-up';
import { createApplication } from '../../../src/cli/application';
import { silentLog } from '../../../src/domain/model/log';
import { ofName } from '../../../src/monitor/known-topologies';
import { work } from '../../fixtures/fixture';

async function main(name: string): Promise<void> {
  const app = createApplication({}, silentLog);
  await app.monitor.refresh();
  const interrupted = ofName(app.monitor, name);
  if (interrupted?.state !== 'partial') throw new Error(`${name} is ${interrupted?.state}, not partial`);
  await finishTopology(app, interrupted, work());
  const { nodes } = await app.monitor.query(interrupted.id);
  process.stdout.write(JSON.stringify(nodes.map(({ container }) => container?.publishedPort)));
  await app.close();
}

void main(process.argv[2] ?? '');
