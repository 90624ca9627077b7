import { homedir } from 'node:os';
import { resolveEngineEndpoint } from '../../../../src/core/docker/endpoint';
import { listBackups } from '../../../../src/core/docker/volumes/volumes';
import { render } from '../../../../src/core/model/text';
import { createEngineMonitor } from '../../../../src/features';
import { restoreBackup } from '../../../../src/topologies/backup/restore-backup';
import { testLog } from '../../../lab/test-log';

/** A window that crashes: restores a backup into a topology and prints its steps until the test kills it. */
async function main(): Promise<void> {
  const [, , savedId, topologyId = ''] = process.argv;
  const monitor = createEngineMonitor({
    endpoint: () => resolveEngineEndpoint({ env: process.env, home: homedir() }),
    log: testLog,
  });
  const { completed: backups } = await listBackups(await monitor.connect());
  const wanted = backups.find(({ id }) => id === savedId);
  if (!wanted) throw new Error(`nothing is saved as ${savedId}`);
  const step = (what: Parameters<typeof render>[0]) => process.stdout.write(`${render(what)}\n`);
  await restoreBackup(
    { monitor, operation: { signal: new AbortController().signal, reportStep: step } },
    wanted,
    topologyId,
  );
}

void main();
