import { exitReport } from '../../core/docker/containers/logs';
import { errorMessage, Failure } from '../../core/model/failure';
import { NEVER } from '../../core/model/operation-context';
import { parseInfo } from '../../core/model/parse/info';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import type { NodeControl } from '../../core/monitor/roles';
import { NotYet, waitUntil } from '../nodes/wait';
import { LOADED_MS } from './temporary-server';

/** A server responds while it loads its data, and may still exit over it. */
export async function waitUntilLoaded(
  monitor: NodeControl,
  node: NodeSnapshot,
  containerId: string,
): Promise<void> {
  const hasLoaded = async (): Promise<true | NotYet> => {
    const exit = await exitReport(await monitor.connect(), containerId);
    if (exit !== undefined) throw new Failure(text('{0}: its server exited', node.name), { why: exit });
    return (await monitor.connectionTo(node.id)).run(['INFO']).then(
      (info) => parseInfo(String(info)).get('loading') !== '1' || new NotYet('loading:1'),
      (error: unknown) => new NotYet(errorMessage(error)),
    );
  };
  await waitUntil(text('{0} is loading its data', node.name), hasLoaded, {
    signal: NEVER,
    timeoutMs: LOADED_MS,
    everyMs: 50,
  });
}
