import type { NodeSnapshot } from '../snapshot';

/** The host at which other nodes reach it; undefined if its container has no address now. */
export const hostOf = ({ container, host }: Pick<NodeSnapshot, 'container' | 'host'>): string | undefined =>
  container?.ip ?? host;

/** Whether others use this address for the node. */
export function isAt(node: NodeSnapshot, ip: string, port: number): boolean {
  const { name, container, addresses } = node;
  if (addresses?.includes(`${ip}:${port}`)) return true;
  return node.port === port && (hostOf(node) === ip || name === ip || container?.name === ip);
}

/** Where a server sees itself. */
export interface OwnAddress {
  /** Whether we reach it without a port forward, proxy or address translation. */
  readonly isDirect: boolean;
  /** An address of its own network interface; undefined if no connection shows one. */
  readonly host: string | undefined;
  readonly port: number;
}
