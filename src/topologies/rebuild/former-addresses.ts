import { hostAddresses, isInSubnet } from '../../core/model/addresses/subnets';

/** Docker's default address pools, with the prefix length of the networks that it makes from each. */
const DEFAULT_POOLS = [
  ['172.16.0.0/12', 16],
  ['192.168.0.0/16', 20],
] as const;

/**
 * Whether an address in a node's file can be one that a node of the topology has or had. An outside server may use the
 * same port as a node, and a replica that is redirected from it to that node loses its data.
 * @param subnet that of the topology's network now
 * @param known addresses that nodes are known to have or have had
 */
export function couldBeNodeAddress(address: string, subnet: string, known: readonly string[]): boolean {
  if (known.includes(address)) return true;
  const prefix = Number(subnet.split('/')[1]);
  if (isInSubnet(address, subnet)) return isAmongFirst(address, prefix);
  if (known.length > 0)
    return !address.endsWith('.1') && known.some((one) => isInSubnet(address, `${one}/25`));
  // Nothing records the former subnet, but the same engine chose it.
  const pools = [[subnet.replace(/\d+$/, '8'), prefix] as const, ...DEFAULT_POOLS];
  return pools.some(([pool, length]) => isInSubnet(address, pool) && isAmongFirst(address, length));
}

/** Nodes, of which there are at most 100, get the first addresses of their subnet after the gateway's. */
function isAmongFirst(address: string, prefix: number): boolean {
  const gateway = hostAddresses(`${address}/${prefix}`, '')(0);
  return address !== gateway && isInSubnet(address, `${gateway}/${Math.max(prefix, 25)}`);
}
