/**
 * A creation, an addition, a restore and an import leave the same traces while they run as when they were killed. So each
 * holds a lease of its own (lease.ts), and names it as the `creator` of what it makes. lease-watch.ts tells from that
 * whether it is still at work. An operation that takes no lock holds one too, to announce its effects.
 */

import { randomUUID } from 'node:crypto';
import type { Engine } from '../docker/engine';
import { LABEL } from '../docker/labels';
import { listAllLeaseVolumes, removeVolume } from '../docker/volumes/volumes';
import { warnOf } from '../model/failure';
import type { Log } from '../model/log';
import { areMoves } from '../model/slots/migration-progress';
import type { Activity, Effects } from '../model/snapshot';
import { isText } from '../model/text';
import { isRecord, isStrings, parseJson } from '../model/util/json';
import { type Lease, takeLease } from './lease';

/** What the holder of a lease says about its operation, so that the views of other windows can explain its symptoms. */
export interface Announcement extends Pick<Activity, 'doing' | 'effects'> {
  readonly topology: string;
  /** Lets the holder recognize its own. */
  readonly origin: string;
}

const IS_VALID: Readonly<Record<keyof Effects, (value: unknown) => boolean>> = {
  starts: isStrings,
  stops: isStrings,
  switches: isStrings,
  resets: isStrings,
  loads: isStrings,
  removesAll: (value) => typeof value === 'boolean',
  slots: (slots) => areMoves([{ from: '', to: '', slots }]),
};

/**
 * Undefined for a lease that announces nothing, and for anything else that anyone may have written into a label. Effects
 * that only later versions know are left out.
 */
export function readAnnouncement(holder: string | undefined): Announcement | undefined {
  const said = parseJson(holder);
  if (!isRecord(said) || !isRecord(said.announcement)) return undefined;
  const { topology, origin, doing, effects } = said.announcement;
  if (typeof topology !== 'string' || typeof origin !== 'string' || !isText(doing) || !isRecord(effects))
    return undefined;
  const known = Object.entries(IS_VALID).filter(([kind, isValid]) => isValid(effects[kind]));
  return {
    topology,
    origin,
    doing,
    effects: Object.fromEntries(known.map(([kind]) => [kind, effects[kind]])),
  };
}

export interface WorkLease extends Pick<Lease, 'prove'> {
  /** The name of the lease. */
  readonly creator: string;
  /** Never rejects: a lease that is not released lapses. */
  release(): Promise<void>;
}

const INFIX = '-work-';

export const isWorkOn = (topologyId: string, lease: string): boolean => lease.startsWith(topologyId + INFIX);

const own = new Set<string>();

/** Whether this process holds a work lease. */
export const isOwnWork = (lease: string): boolean => own.has(lease);

/** @param renewMs see {@link takeLease} @throws Failure */
export async function beginWork(
  engine: Engine,
  topologyId: string,
  log: Log,
  renewMs?: number,
  announcement?: Announcement,
): Promise<WorkLease> {
  const creator = topologyId + INFIX + randomUUID().slice(0, 8);
  const holder = announcement ? JSON.stringify({ creator, announcement }) : 'work';
  const lease = await takeLease(engine, creator, holder, { renewMs });
  own.add(creator);
  return {
    creator,
    prove: () => lease.prove(),
    async release() {
      await lease.release().catch(warnOf(log, `releasing ${creator}`));
      own.delete(creator);
    },
  };
}

/**
 * Removes the chosen leases of work on a topology. A holder that was only standing still finds its lease lost.
 * @throws Failure
 */
export async function revokeWork(
  engine: Engine,
  topologyId: string,
  isChosen: (lease: string) => boolean = () => true,
): Promise<void> {
  for (const { name, labels } of await listAllLeaseVolumes(engine)) {
    const lease = labels[LABEL.lease] ?? '';
    if (isWorkOn(topologyId, lease) && isChosen(lease)) await removeVolume(engine, name);
  }
}
