import type { NodeConnection } from '../redis/connection';
import type { ServerTarget } from '../redis/dial';
import type { ContainerLogSource } from './replication-logs';

/** Where losses are looked for. */
export interface LossSearchSource extends ContainerLogSource {
  now(): number;
  connectionTo?(nodeId: string): Promise<NodeConnection>;
  targetTo?(nodeId: string): ServerTarget | undefined;
}
