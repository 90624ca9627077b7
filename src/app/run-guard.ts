/**
 * On the engine, a small container represents the process that uses a temporary topology: it exits when our connection to
 * it breaks. Unlike a lease, which has to be renewed, this does not mistake a process for dead that is merely suspended,
 * such as a test that is being debugged. It is named after the topology, so no two processes can have one.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import type { Engine } from '../docker/engine';
import { isConflict } from '../docker/engine-errors';
import {
  abandonedHelpers,
  type HelperContainer,
  holdContainer,
  takeOverHeld,
} from '../docker/helper-container';
import { LABEL } from '../docker/labels';
import { type ReuseOffer, readOffers } from '../docker/reuse-offers';
import { hasVolume, removeVolume } from '../docker/volumes';
import { NEVER, type OperationContext } from '../domain/operation-context';
import { removeByLabel } from '../operations/remove-topology';
import type { Application } from './application';
import { removeTopology } from './create';

/**
 * Exits with 0 when its input closes, and also when the engine stops it: its owner then has no topology left either.
 */
const UNTIL_ABANDONED = 'exec 3<&0; trap "exit 0" TERM; cat <&3 >/dev/null & wait';

/** What cleans up must not be canceled with what it cleans up after. */
export const unstoppable: OperationContext = { signal: NEVER, step() {} };

/** Another process was quicker to take an unused topology. */
export class OfferTaken extends Error {
  override readonly name = 'OfferTaken';
}

/** A topology that is about to be created, or an unused one with the volume that offers it. */
export type Guarded = Pick<ReuseOffer, 'topology' | 'image'> & { readonly volume?: string };

/**
 * Starts the guard, and meanwhile begins to prepare the topology. The guard exists before that, so whatever a killed
 * process leaves behind is found.
 * @throws OfferTaken; Failure, Cancelled if the guard could not be started, and what was begun is removed then
 */
export async function underGuard<T>(
  engine: Engine,
  { topology, image, volume }: Guarded,
  signal: AbortSignal,
  prepare: () => Promise<T>,
): Promise<{ readonly guard: HelperContainer; readonly preparing: Promise<T> }> {
  let preparing: Promise<T> | undefined;
  let settled: Promise<unknown> | undefined;
  const begin = async (): Promise<void> => {
    if (volume !== undefined) {
      if (!(await hasVolume(engine, volume))) throw new OfferTaken();
      await removeVolume(engine, volume);
    }
    preparing = prepare();
    settled = Promise.allSettled([preparing]);
  };
  try {
    const held = {
      name: `redis-topology-lab-run-${topology}`,
      image,
      script: UNTIL_ABANDONED,
      networkDisabled: true,
      labels: { [LABEL.temporary]: topology },
    };
    const guard = await holdContainer(engine, held, begin, signal);
    return { guard, preparing: preparing as Promise<T> };
  } catch (error) {
    if (!settled) throw volume !== undefined && isConflict(error) ? new OfferTaken() : error;
    await settled;
    await removeByLabel(engine, topology);
    throw error;
  }
}

/** Removes a topology, and then its guard. @throws Failure; whoever creates the next one tries again */
export async function removeGuarded(
  app: Application,
  id: string,
  guard: HelperContainer,
  operation: OperationContext,
): Promise<void> {
  const { monitor } = app;
  try {
    await monitor.relist();
    const topology = monitor.store.get(id);
    if (topology) await removeTopology(app, topology, operation);
    // Without containers, a topology is not listed at once.
    else await removeByLabel(await monitor.connect(), id);
    await guard.release();
  } catch (error) {
    guard.abandon();
    throw error;
  }
}

/** An owner that is alive and only lost its connection to the engine takes its container back within this time, ms. */
const RETURN_MS = 3000;

/** Removes the temporary topologies of processes that were killed. @throws Failure */
export async function removeAbandoned(app: Application): Promise<void> {
  const engine = await app.monitor.connect();
  const abandoned = await abandonedHelpers(engine, LABEL.temporary);
  if (abandoned.length > 0) await sleep(RETURN_MS);
  for (const { id, value } of abandoned) {
    const guard = await takeOverHeld(engine, id);
    if (guard) await removeGuarded(app, value, guard, unstoppable);
  }
}

/** Removes some of the topologies that wait to be reused. @throws Failure */
export async function removeUnused(app: Application, isDue: (offer: ReuseOffer) => boolean): Promise<void> {
  const engine = await app.monitor.connect();
  for (const offer of (await readOffers(engine)).filter(isDue)) {
    try {
      const { guard } = await underGuard(engine, offer, NEVER, async () => {});
      await removeGuarded(app, offer.topology, guard, unstoppable);
    } catch (error) {
      if (!(error instanceof OfferTaken)) throw error;
    }
  }
}
