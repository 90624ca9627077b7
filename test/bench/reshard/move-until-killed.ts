import { homedir } from 'node:os';
import { MigrationRegistry } from '../../../src/core/activity/running-migrations';
import { resolveEngineEndpoint } from '../../../src/core/docker/endpoint';
import { silentLog } from '../../../src/core/model/log';
import type { SlotMove } from '../../../src/core/model/slots/migration-progress';
import { createEngineMonitor } from '../../../src/features';
import { moveSlots } from '../../../src/topologies/slots/move-slots';

/** A mover that will be killed: moves the slots given as its second argument, and says when the first have moved. */
async function main(): Promise<void> {
  const [id = '', moves = '[]'] = process.argv.slice(2);
  const monitor = createEngineMonitor({
    endpoint: () => resolveEngineEndpoint({ env: process.env, home: homedir() }),
    log: silentLog,
  });
  await monitor.refresh();
  const migrations = new MigrationRegistry();
  // Not at the first step: on a busy machine, the preparations take so long that most kills would hit them.
  migrations.onChange(() => migrations.progressOf(id)?.slotsDone && process.stdout.write('moving\n'));
  const work = { signal: new AbortController().signal, reportStep() {} };
  await moveSlots({ monitor, operation: work }, migrations, id, JSON.parse(moves) as SlotMove[], {
    method: 'keyByKey',
  });
  monitor.dispose();
}

void main();
