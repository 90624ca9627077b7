import type { Engine } from '../../core/docker/engine';
import { networkAddresses } from '../../core/docker/networks/networks';
import { debugOf, isFailure } from '../../core/model/failure';
import type { Log } from '../../core/model/log';

/** An entry for a map of networks; none if the network does not exist yet, or has no IPv4 subnet. */
export async function presentNetwork(
  engine: Engine,
  name: string,
  log: Log,
): Promise<(readonly [string, Awaited<ReturnType<typeof networkAddresses>>])[]> {
  const addresses = await networkAddresses(engine, name).catch(debugOf(log, name, isFailure));
  return addresses ? [[name, addresses]] : [];
}
