/** What a migration reports after another operation has taken over, which may have closed or opened any slot. */

import { errorMessage, Failure } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import { LockLost } from '../../core/model/operation-context';
import { openSlots } from '../../core/model/slots/slot-owners';
import { joinTexts, type Text, text } from '../../core/model/text';
import { isUp, mastersOf, observedRole } from '../../core/model/topology';
import type { TopologyReader } from '../../core/monitor/roles';

/** A process that has stood still often notices something else first: a timeout, or keys that a closed slot refuses. */
export async function lostLock(
  error: unknown,
  proveLock: () => Promise<void>,
  log: Log,
): Promise<LockLost | undefined> {
  if (error instanceof LockLost) return error;
  try {
    await proveLock();
    return undefined;
  } catch (found) {
    if (!(found instanceof Failure)) throw found;
    log.warn(`${errorMessage(error)}; after that: ${errorMessage(found)}`);
    return found instanceof LockLost ? found : undefined;
  }
}

/** Adds warnings, and how many slots the servers now report as open. */
export async function withOpenSlots(
  lost: LockLost,
  monitor: TopologyReader,
  topologyId: string,
  warnings: readonly Text[],
): Promise<LockLost> {
  const now = await openNow(monitor, topologyId).catch((error: unknown) => {
    if (!(error instanceof Failure)) throw error;
    return text('Whether slots are open could not be checked ({0}).', errorMessage(error));
  });
  return new LockLost(lost.what, {
    next: joinTexts([...warnings, now, ...(lost.next ? [lost.next] : [])], ' '),
    remedies: lost.remedies,
    about: lost.about,
    cause: lost,
  });
}

async function openNow(monitor: TopologyReader, topologyId: string): Promise<Text> {
  const topology = await monitor.query(topologyId, { retry: true });
  const masters = mastersOf(topology);
  const open = openSlots({ ...topology, nodes: masters }).length;
  if (open > 0) return text('{0} slots are still open: finish or undo the migration.', open);
  const silent = topology.nodes.find((node) => isUp(node) && !observedRole(node));
  return silent
    ? text('{0} is not responding, so it may have open slots.', silent.name)
    : text('No slots are open now.');
}
