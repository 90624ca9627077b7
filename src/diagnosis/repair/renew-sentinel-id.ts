import { posix } from 'node:path';
import { putFiles, readPlainFile } from '../../core/docker/files/files';
import { Failure } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { containerOf } from '../../core/model/topology';
import type { Provisioner } from '../../core/monitor/roles';
import { restartNodes } from '../../topologies/start-stop/lifecycle';

/** Restarts a sentinel without the id in its file, so that it picks a new one. @throws Failure, Cancelled */
export async function renewSentinelId(
  monitor: Provisioner,
  node: NodeSnapshot,
  path: string,
  operation: OperationContext,
): Promise<void> {
  const engine = await monitor.connect();
  const containerId = containerOf(node).id;
  const file = await readPlainFile(engine, containerId, path, operation.signal);
  if (!file)
    throw new Failure(text('{0} no longer has a file {1}', node.name, path), { remedies: ['showLog'] });
  // Latin-1 preserves every byte: a password may not be valid UTF-8.
  const content = file.content.toString('latin1').replace(/^[ \t]*sentinel\s+myid\b.*$/gim, '');
  const edited = { ...file, path: posix.basename(path), content: Buffer.from(content, 'latin1') };
  await putFiles(engine, containerId, posix.dirname(path), [edited], { signal: operation.signal });
  await restartNodes(monitor, [node.id], operation);
}
