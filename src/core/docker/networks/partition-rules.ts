/** Reads a partition from the kernel's tables in a node's container, so it needs neither a record nor a reply of the server. */

import type { Engine } from '../engine';
import { ignoreNotFound } from '../engine-errors';
import { execInContainer } from '../exec/exec';

/**
 * Where a server listens instead of 127.0.0.1 while `bind` cuts it off. Programs in its container still reach it there,
 * and the address tells our setting from a user's.
 */
export const PARTITION_LOOPBACK_IP = '127.0.0.86';

export interface ObservedPartitionRules {
  /** The addresses to which the container has a rejecting route. */
  readonly blocked: readonly string[];
  /** Whether the server listens on {@link PARTITION_LOOPBACK_IP}. */
  readonly usesBind: boolean;
}

const RTF_REJECT = 0x200;

const TCP_LISTEN = '0A';

/** The kernel prints an address as a number in the machine's byte order, which is little-endian on x86 and ARM. */
const parseHexAddress = (hex: string): string => Buffer.from(hex, 'hex').reverse().join('.');

/** @param tables the contents of /proc/net/route and /proc/net/tcp */
export function parsePartitionRules(tables: string, port: number): ObservedPartitionRules {
  const rows = tables.split('\n').map((line) => line.trim().split(/\s+/));
  const blockedAddresses = rows.flatMap(([, destination = '', , flags = '', , , , mask]) =>
    mask === 'FFFFFFFF' && Number.parseInt(flags, 16) & RTF_REJECT ? [parseHexAddress(destination)] : [],
  );
  const isPartitionedByBind = rows.some(([, local = '', , state]) => {
    const [address = '', hexPort = ''] = local.split(':');
    return (
      state === TCP_LISTEN &&
      parseHexAddress(address) === PARTITION_LOOPBACK_IP &&
      Number.parseInt(hexPort, 16) === port
    );
  });
  return { blocked: blockedAddresses, usesBind: isPartitionedByBind };
}

/** @returns undefined if the container is gone or does not tell @throws Failure, also if it is not running */
export async function readPartitionRules(
  engine: Engine,
  containerId: string,
  port: number,
): Promise<ObservedPartitionRules | undefined> {
  const command = ['cat', '/proc/net/route', '/proc/net/tcp'];
  const result = await execInContainer(engine, containerId, command).catch(ignoreNotFound);
  return result?.exitCode === 0 ? parsePartitionRules(result.stdout, port) : undefined;
}
