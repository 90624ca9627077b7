import { shortContainerId } from '../../model/format';
import { text } from '../../model/text';
import { type Engine, request } from '../engine';
import { ignoring, isConflict } from '../engine-errors';

/** A server names its process after its program, as in `/usr/bin/redis-server *:6379`, or at least after its address. */
const SERVER_TITLE =
  /^(?:\S*\/)?(?:redis|valkey|keydb)-server\b|^\S+ (?:\S+:\d+|unixsocket:\S+)(?: \[cluster\])?$/;

/** Whether a server runs in a container, also one that nobody can reach. @throws Failure, Cancelled */
export async function hasServerProcess(engine: Engine, id: string, signal: AbortSignal): Promise<boolean> {
  const what = text('The processes of container {0} could not be listed', shortContainerId(id));
  const ask = (abortSignal: AbortSignal): Promise<{ Processes: string[][] | null }> =>
    engine.docker.getContainer(id).top({ abortSignal });
  // In a conflict, the container has stopped meanwhile, or waits for its restart.
  const listed = await request(engine, what, ask, { signal }).catch(ignoring(isConflict));
  return (listed?.Processes ?? []).some((columns) => SERVER_TITLE.test(columns.at(-1)?.trim() ?? ''));
}
