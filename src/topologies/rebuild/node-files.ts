/** Where the files of a topology's nodes name each other. Each node has its own port, which outlasts any address. */

/** Not all of the loopback range: the networks of the built-in engine lie in it. */
const LOCALHOST = '127.0.0.1';

/** `replicaof`, and what sentinels write about the master, its replicas and each other. */
const IN_CONFIGURATION =
  /^([ \t]*(?:replicaof|slaveof|sentinel (?:monitor|known-\S+) \S+) "?)(\d+\.\d+\.\d+\.\d+)(?="? (\d+))/gim;

/** A line of nodes.conf. With TLS, only the bus port is in the same place in every version. */
const IN_CLUSTER_FILE = /^([0-9a-f]{40} )(\d+\.\d+\.\d+\.\d+)(?=:\d+@(\d+))/gm;

const BUS_OFFSET = 10_000;

export interface Mention {
  readonly address: string;
  readonly port: number;
}

/** The addresses of nodes in a redis.conf, a sentinel.conf or a nodes.conf. */
export function mentionsIn(content: string): Mention[] {
  const found: Mention[] = [];
  withAddresses(content, (mention) => {
    found.push(mention);
    return undefined;
  });
  return found;
}

/** The address that a cluster node has recorded for itself in its nodes.conf; undefined if there is none. */
export const ownAddressIn = (content: string): string | undefined =>
  /^[0-9a-f]{40} (\d+\.\d+\.\d+\.\d+):\S+ myself\b/m.exec(content)?.[1];

/** Such a file with other addresses. @param addressFor returns undefined to leave one as it is */
export function withAddresses(content: string, addressFor: (mention: Mention) => string | undefined): string {
  const replace = (offset: number) => (all: string, before: string, address: string, port: string) =>
    address === LOCALHOST ? all : before + (addressFor({ address, port: Number(port) - offset }) ?? address);
  return content.replace(IN_CONFIGURATION, replace(0)).replace(IN_CLUSTER_FILE, replace(BUS_OFFSET));
}
