import { type Connections, waitFor } from './connections';
import type { Shard, View } from './shard';
import type { Topology } from './topology';

/** How long a master may be silent while an election is wanted. ms */
const IMPATIENT_MS = 1500;

const ELECTED_MS = 25_000;

/**
 * Lets the time pass after which a missing master is replaced, by shortening it for a while.
 * @returns why nobody was elected
 */
export async function holdElection(
  { running, serving }: View,
  topology: Topology,
  shard: Shard,
  connections: Connections,
): Promise<string | undefined> {
  if (serving) return 'a master runs';
  if (shard.voters.length === 0) return 'no voter runs';
  if (running.every(({ isHeld, isMaster }) => isHeld || isMaster)) return 'no replica may be elected';
  const isCluster = topology.setup.shape === 'cluster';
  const ports = [...shard.voters, ...(isCluster ? running.map(({ node }) => topology.portOf(node)) : [])];
  const timeoutOf = async (port: number): Promise<string> => {
    if (isCluster) return connections.setting(port, 'cluster-node-timeout');
    const fields = (await connections.send(port, 'SENTINEL', 'MASTER', topology.name)) as string[];
    return fields[fields.indexOf('down-after-milliseconds') + 1] ?? '';
  };
  const setTimeouts = (ms: (i: number) => string | number) =>
    Promise.all(
      ports.map((port, i) =>
        isCluster
          ? connections.send(port, 'CONFIG', 'SET', 'cluster-node-timeout', ms(i))
          : connections.send(port, 'SENTINEL', 'SET', topology.name, 'down-after-milliseconds', ms(i)),
      ),
    );
  const before = await Promise.all(ports.map(timeoutOf));
  await setTimeouts(() => IMPATIENT_MS);
  const failure = await waitFor(ELECTED_MS, async () =>
    (await shard.hasMaster()) ? undefined : `nobody was elected within ${ELECTED_MS / 1000} s`,
  );
  await setTimeouts((i) => before[i] ?? '');
  return failure;
}
