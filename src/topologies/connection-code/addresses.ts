import { type Address, type ConnectionInfo, hostPort } from '../../core/model/connection-info';

/** The master, or where a cluster client begins. */
export const firstNode = ({ nodes }: ConnectionInfo): Address =>
  nodes[0] ?? { host: '127.0.0.1', port: 6379 };

export const urlOf = ({ tls }: ConnectionInfo, address: Address): string =>
  `${tls ? 'rediss' : 'redis'}://${hostPort(address)}`;
