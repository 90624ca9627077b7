import { once } from 'node:events';
import { Fixture } from '../../fixtures/fixture';
import { underWrite } from './under-write';

/** Writes to the topology with the given id until its parent sends a message (under-write-apart.ts). */
async function main(): Promise<void> {
  process.on('disconnect', () => process.exit());
  const { monitor } = new Fixture();
  await monitor.connect();
  await monitor.relistTopologies();
  const observed = await underWrite(monitor, process.argv[2] ?? '', 500, async (master) => {
    process.send?.(master.id);
    await once(process, 'message');
    await monitor.relistTopologies();
  });
  process.send?.(observed);
}

void main();
