import { homedir } from 'node:os';
import { resolveEndpoint } from '../../../src/docker/connection/endpoint';
import { silentLog } from '../../../src/domain/model/log';
import type { Move } from '../../../src/domain/model/slots/move';
import { createMonitor } from '../../../src/features';
import { moveSlots } from '../../../src/operations/migration/move-slots';
import { Migrations } from '../../../src/operations/migration/running-migrations';

/** A mover that will be killed: moves the slots given as its second argument, and says when the first have moved. */
async function main(): Promise<void> {
  const [id = '', moves = '[]'] = process.argv.slice(2);
  const monitor = createMonitor({
    endpoint: () => resolveEndpoint({ env: process.env, home: homedir() }),
    log: silentLog,
  });
  await monitor.refresh();
  const migrations = new Migrations();
  // Not at the first step: on a busy machine, the preparations take so long that most kills would hit them.
  migrations.onChange(() => migrations.of(id)?.slotsDone && process.stdout.write('moving\n'));
  const work = { signal: new AbortController().signal, step() {} };
  await moveSlots(monitor, migrations, id, JSON.parse(moves) as Move[], { method: 'keyByKey' }, work);
  monitor.dispose();
}

void main();
