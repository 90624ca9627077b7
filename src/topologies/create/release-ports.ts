import type { Engine } from '../../core/docker/engine';
import { isHostPortFree, takenPorts } from '../../core/docker/networks/ports';
import { scaled } from '../../core/time-limits';
import { rest } from '../../core/wait';

/** Lima looks at its ports every three seconds. ms */
const RELEASED_WITHIN_MS = 5000;

/**
 * Removes containers whose ports are about to be used again, and waits until those are free. An engine in a virtual
 * machine closes a port some time after its container has gone. A port that stays in use is no failure here: whoever
 * needs it next reports it, or takes another.
 * @param isWanted whether a port is worth the wait
 * @throws Failure, Cancelled
 */
export async function releasePorts(
  engine: Engine,
  remove: () => Promise<unknown>,
  signal: AbortSignal,
  isWanted: (port: number) => boolean = () => true,
): Promise<void> {
  const before = engine.local ? [...(await takenPorts(engine, signal))].filter(isWanted) : [];
  await remove();
  if (before.length === 0) return;
  const kept = await takenPorts(engine, signal);
  const end = performance.now() + scaled(RELEASED_WITHIN_MS);
  for (const port of before.filter((one) => !kept.has(one)))
    while (performance.now() < end && !(await isHostPortFree(port))) await rest(100, signal);
}
