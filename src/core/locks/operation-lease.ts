/**
 * A creation, an addition, a restore and an import leave the same traces while they run as when they were killed. So each
 * holds a lease of its own (lease.ts), and names it as the `creator` of what it makes. lease-watch.ts tells from that
 * whether it is still at work. An operation that takes no lock holds one too, to announce its effects.
 */

import { randomUUID } from 'node:crypto';
import type { Engine } from '../docker/engine';
import { listAllLeaseVolumes, removeVolume } from '../docker/volumes/volumes';
import { warnOnError } from '../model/failure';
import type { Log } from '../model/log';
import { LABEL } from '../stored/labels';
import type { OperationAnnouncement } from './announcement';
import { type Lease, takeLease } from './lease';

export interface OperationLease extends Pick<Lease, 'assertHeld'> {
  readonly creator: string;
  /** Never rejects: a lease that is not released lapses. */
  release(): Promise<void>;
}

const OPERATION_LEASE_INFIX = '-work-';

export const isOperationLeaseOf = (topologyId: string, leaseName: string): boolean =>
  leaseName.startsWith(topologyId + OPERATION_LEASE_INFIX);

const heldOperationLeases = new Set<string>();

/** Whether this process holds an operation lease. */
export const holdsOperationLease = (leaseName: string): boolean => heldOperationLeases.has(leaseName);

/** @param renewIntervalMs see {@link takeLease} @throws Failure */
export async function takeOperationLease(
  engine: Engine,
  topologyId: string,
  log: Log,
  renewIntervalMs?: number,
  announcement?: OperationAnnouncement,
): Promise<OperationLease> {
  const creator = topologyId + OPERATION_LEASE_INFIX + randomUUID().slice(0, 8);
  const holderDescription = announcement ? JSON.stringify({ creator, announcement }) : 'work';
  const lease = await takeLease(engine, creator, holderDescription, { renewIntervalMs });
  heldOperationLeases.add(creator);
  return {
    creator,
    assertHeld: () => lease.assertHeld(),
    async release() {
      await lease.release().catch(warnOnError(log, `releasing ${creator}`));
      heldOperationLeases.delete(creator);
    },
  };
}

/**
 * Removes the chosen operation leases of a topology. A holder that was only suspended finds its lease lost.
 * @throws Failure
 */
export async function revokeOperationLeases(
  engine: Engine,
  topologyId: string,
  shouldRevoke: (lease: string) => boolean = () => true,
): Promise<void> {
  for (const { name, labels } of await listAllLeaseVolumes(engine)) {
    const leaseName = labels[LABEL.lease] ?? '';
    if (isOperationLeaseOf(topologyId, leaseName) && shouldRevoke(leaseName))
      await removeVolume(engine, name);
  }
}
