import { writeSync } from 'node:fs';
import { createApplication } from '../../../../src/cli/core/application';
import { listBackups } from '../../../../src/core/docker/volumes/volumes';
import { silentLog } from '../../../../src/core/model/log';
import { NEVER_ABORTED } from '../../../../src/core/model/operation-context';
import { render, type Text } from '../../../../src/core/model/text';
import { restoreTopology } from '../../../../src/topologies/backup/backup';
import { setUpTopology } from '../../../../src/topologies/create/create';
import { readTopology } from '../../../../src/topologies/find-topologies';
import { proposeHeal, proposePartition } from '../../../../src/topologies/partition/partition';
import { selectBackup } from '../../../../src/topologies/up/propose-restore';

/**
 * Another process, which gets no further than a given step.
 * - `create STEP SPEC` is killed at that step.
 * - So are `partition STEP TOPOLOGY`, which cuts off the master, and `heal STEP TOPOLOGY`.
 * - `frozen-heal STEP TOPOLOGY` prints a line at that step, stops until it gets SIGCONT, and then finishes.
 * - `restore STEP TOPOLOGY BACKUP` prints a line after that step, and waits there, alive and holding its lease.
 */
async function main([job, lastStep = '', subject = '', backup = '']: readonly string[]): Promise<void> {
  const app = createApplication({}, silentLog);
  const isLast = (what: Text): boolean => render(what).includes(lastStep);
  const doomed = {
    signal: NEVER_ABORTED,
    reportStep: (what: Text) => isLast(what) && process.kill(process.pid, 'SIGKILL'),
  };
  if (job === 'frozen-heal') {
    let hasStopped = false;
    const step = (what: Text): void => {
      if (hasStopped || !isLast(what)) return;
      hasStopped = true;
      writeSync(1, 'stopping\n');
      process.kill(process.pid, 'SIGSTOP');
    };
    await (await proposeHeal(app, await readTopology(app, subject))).run({
      signal: NEVER_ABORTED,
      reportStep: step,
    });
    if (hasStopped) process.exit(0);
  } else if (job === 'create') await setUpTopology(app, JSON.parse(subject), undefined, doomed);
  else if (job === 'partition')
    await proposePartition(app, await readTopology(app, subject), ['master']).run(doomed);
  else if (job === 'heal') await (await proposeHeal(app, await readTopology(app, subject))).run(doomed);
  else {
    const topology = await readTopology(app, subject);
    const { completed: saved } = await listBackups(await app.monitor.connect());
    let isThere = false;
    await restoreTopology(app, selectBackup(saved, backup), topology, {
      signal: NEVER_ABORTED,
      reportStep(what) {
        isThere ||= isLast(what);
      },
      async assertLockHeld() {
        if (!isThere) return;
        writeSync(1, 'waiting\n');
        // Ends with the test, should that be killed.
        await new Promise(() => process.stdin.resume().on('end', () => process.exit(1)));
      },
    });
  }
  throw new Error(`there was no step "${lastStep}"`);
}

void main(process.argv.slice(2));
