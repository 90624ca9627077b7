import { homedir } from 'node:os';
import { resolveEndpoint } from '../../../../src/core/docker/endpoint';
import { requireExisting } from '../../../../src/core/model/failure';
import { createMonitor } from '../../../../src/features';
import { withReadAccess } from '../../../../src/topologies/compare-data/compare-contents';
import {
  changeSettingsTemporarily,
  noteRestart,
} from '../../../../src/topologies/temporary-changes/note-changes';
import { testLog } from '../../../lab/test-log';

/** Begins a temporary change of a node, prints a line, and waits until the test kills it. */
async function main(): Promise<void> {
  const [, , topologyId = '', nodeId, change] = process.argv;
  const monitor = createMonitor({
    endpoint: () => resolveEndpoint({ env: process.env, home: homedir() }),
    log: testLog,
  });
  await monitor.refresh();
  const node = requireExisting((await monitor.query(topologyId)).nodes.find(({ id }) => id === nodeId));
  const wait = (): Promise<never> => {
    process.stdout.write('changed\n');
    return new Promise(() => setInterval(() => {}, 1000));
  };
  if (change === 'compare') await withReadAccess(monitor, node, wait);
  else if (change === 'restart') await noteRestart(monitor, node);
  else await changeSettingsTemporarily(monitor, [node], { 'maxmemory-policy': 'noeviction', maxmemory: '1' });
  await wait();
}

void main();
