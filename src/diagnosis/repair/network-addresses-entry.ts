import type { Engine } from '../../core/docker/engine';
import { readNetworkAddresses } from '../../core/docker/networks/networks';
import { debugOnError, isFailure } from '../../core/model/failure';
import type { Log } from '../../core/model/log';

/** An entry for a map of networks; none if the network does not exist yet, or has no IPv4 subnet. */
export async function readNetworkAddressesEntry(
  engine: Engine,
  name: string,
  log: Log,
): Promise<(readonly [string, Awaited<ReturnType<typeof readNetworkAddresses>>])[]> {
  const addresses = await readNetworkAddresses(engine, name).catch(debugOnError(log, name, isFailure));
  return addresses ? [[name, addresses]] : [];
}
