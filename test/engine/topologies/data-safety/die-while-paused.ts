import { execFileSync } from 'node:child_process';
import { createApplication } from '../../../../src/cli/core/application';
import { silentLog } from '../../../../src/core/model/log';
import { NEVER_ABORTED } from '../../../../src/core/model/operation-context';
import { findNodeByName } from '../../../../src/core/model/topology';
import { readTopology } from '../../../../src/topologies/find-topologies';
import { withOutdatedSentinelsPaused } from '../../../../src/topologies/start-stop/outdated-sentinels';

/**
 * A process that is killed while it has misled sentinels paused. Arguments: the topology, its new master, and
 * the container of the old master if that is started first.
 */
async function main(): Promise<void> {
  const [, , name = '', master = '', old] = process.argv;
  const app = createApplication({ discoversTopologies: true }, silentLog);
  const topology = await readTopology(app, name);
  await withOutdatedSentinelsPaused(
    { monitor: app.monitor, operation: { signal: NEVER_ABORTED, reportStep() {} } },
    topology.id,
    findNodeByName(topology, master),
    async () => {
      if (old) execFileSync('docker', ['start', old]);
      process.kill(process.pid, 'SIGKILL');
    },
  );
}

void main();
