import { flatRepliesToMaps } from './sentinel';

/** State of an atomic migration run by the servers. */
export type AtomicMigrationState =
  { readonly state: 'running' | 'done' | 'cancelled' } | { readonly state: 'failed'; readonly why: string };

/** An atomic migration as a server lists it. */
export interface AtomicMigrationJob {
  readonly name: string;
  /** Cluster node ids. */
  readonly source: string;
  readonly target: string;
  readonly status: AtomicMigrationState;
  /** Whether its source has let the target take over, and has not heard yet that it did. */
  readonly isHandingOver: boolean;
}

/** Every state not listed here is a stage of a running job. Redis and Valkey spell "canceled" differently. */
export function parseAtomicMigrationState(
  state: string | undefined,
  message: string | undefined,
): AtomicMigrationState {
  if (state === 'success' || state === 'completed') return { state: 'done' };
  if (state === 'canceled' || state === 'cancelled') return { state: 'cancelled' };
  return state === 'failed' ? { state, why: message || 'failed' } : { state: 'running' };
}

/**
 * Parses Valkey's CLUSTER GETSLOTMIGRATIONS (valkey.io/commands/cluster-getslotmigrations). A job has the same name on
 * both sides.
 * @param side whether to list the slots the node gives away or those it receives
 */
export function parseAtomicMigrationJobs(reply: unknown, side: 'EXPORT' | 'IMPORT'): AtomicMigrationJob[] {
  return flatRepliesToMaps(reply)
    .filter((job) => job.get('operation') === side)
    .map((job) => ({
      name: job.get('name') ?? '',
      source: job.get('source_node') ?? '',
      target: job.get('target_node') ?? '',
      status: parseAtomicMigrationState(job.get('state'), job.get('message')),
      isHandingOver: job.get('state') === 'failover-granted',
    }));
}
