import type { NodeConnection } from '../redis/connection';
import type { ServerTarget } from '../redis/dial';
import type { LogSource } from './replication-logs';

/** Where losses are looked for. */
export interface LossSource extends LogSource {
  now(): number;
  connectionTo?(nodeId: string): Promise<NodeConnection>;
  targetTo?(nodeId: string): ServerTarget | undefined;
}
