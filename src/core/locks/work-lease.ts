/**
 * A creation, an addition, a restore and an import leave the same traces while they run as when they were killed. So each
 * holds a lease of its own (lease.ts), and names it as the `creator` of what it makes. lease-watch.ts tells from that
 * whether it is still at work. An operation that takes no lock holds one too, to announce its effects.
 */

import { randomUUID } from 'node:crypto';
import type { Engine } from '../docker/engine';
import { LABEL } from '../docker/labels';
import { listAllLeaseVolumes, removeVolume } from '../docker/volumes/volumes';
import { warnOnError } from '../model/failure';
import type { Log } from '../model/log';
import { isSlotMoveList } from '../model/slots/migration-progress';
import type { OperationEffects, RunningOperation } from '../model/snapshot';
import { isText } from '../model/text';
import { isRecord, isStringArray, parseJson } from '../model/util/json';
import { type Lease, takeLease } from './lease';

/** What the holder of a lease says about its operation, so that the views of other windows can explain its symptoms. */
export interface OperationAnnouncement extends Pick<RunningOperation, 'doing' | 'effects'> {
  readonly topology: string;
  /** Lets the holder recognize its own announcements. */
  readonly origin: string;
}

const EFFECT_VALIDATORS: Readonly<Record<keyof OperationEffects, (value: unknown) => boolean>> = {
  starts: isStringArray,
  stops: isStringArray,
  switches: isStringArray,
  resets: isStringArray,
  loads: isStringArray,
  removesAll: (value) => typeof value === 'boolean',
  slots: (slots) => isSlotMoveList([{ from: '', to: '', slots }]),
};

/**
 * Undefined for a lease that announces nothing, and for anything else that anyone may have written into a label. Effects
 * that only later versions know are left out.
 */
export function readAnnouncement(holder: string | undefined): OperationAnnouncement | undefined {
  const parsed = parseJson(holder);
  if (!isRecord(parsed) || !isRecord(parsed.announcement)) return undefined;
  const { topology, origin, doing, effects } = parsed.announcement;
  if (typeof topology !== 'string' || typeof origin !== 'string' || !isText(doing) || !isRecord(effects))
    return undefined;
  const validEffects = Object.entries(EFFECT_VALIDATORS).filter(([kind, isValid]) => isValid(effects[kind]));
  return {
    topology,
    origin,
    doing,
    effects: Object.fromEntries(validEffects.map(([kind]) => [kind, effects[kind]])),
  };
}

export interface WorkLease extends Pick<Lease, 'prove'> {
  /** The name of the lease. */
  readonly creator: string;
  /** Never rejects: a lease that is not released lapses. */
  release(): Promise<void>;
}

const WORK_LEASE_INFIX = '-work-';

export const isWorkLeaseOf = (topologyId: string, lease: string): boolean =>
  lease.startsWith(topologyId + WORK_LEASE_INFIX);

const heldWorkLeases = new Set<string>();

/** Whether this process holds a work lease. */
export const holdsWorkLease = (lease: string): boolean => heldWorkLeases.has(lease);

/** @param renewMs see {@link takeLease} @throws Failure */
export async function takeWorkLease(
  engine: Engine,
  topologyId: string,
  log: Log,
  renewMs?: number,
  announcement?: OperationAnnouncement,
): Promise<WorkLease> {
  const creator = topologyId + WORK_LEASE_INFIX + randomUUID().slice(0, 8);
  const holder = announcement ? JSON.stringify({ creator, announcement }) : 'work';
  const lease = await takeLease(engine, creator, holder, { renewMs });
  heldWorkLeases.add(creator);
  return {
    creator,
    prove: () => lease.prove(),
    async release() {
      await lease.release().catch(warnOnError(log, `releasing ${creator}`));
      heldWorkLeases.delete(creator);
    },
  };
}

/**
 * Removes the chosen work leases of a topology. A holder that was only suspended finds its lease lost.
 * @throws Failure
 */
export async function revokeWorkLeases(
  engine: Engine,
  topologyId: string,
  isChosen: (lease: string) => boolean = () => true,
): Promise<void> {
  for (const { name, labels } of await listAllLeaseVolumes(engine)) {
    const lease = labels[LABEL.lease] ?? '';
    if (isWorkLeaseOf(topologyId, lease) && isChosen(lease)) await removeVolume(engine, name);
  }
}
