import { TOPOLOGY_LAB_CLIENT_NAME } from './parse/client-list';

export interface SampleTrafficOptions {
  /** Commands per second, on all masters together. */
  readonly rate: number;
  /** Whether half of the commands go to a single key. */
  readonly hotKey: boolean;
}

export const DEFAULT_TRAFFIC: SampleTrafficOptions = { rate: 200, hotKey: false };

/** The traffic shares its process with the editor's other extensions. It is not a benchmark. */
export const MAX_TRAFFIC_RATE = 10_000;

export const isValidTrafficRate = (rate: number): boolean =>
  Number.isInteger(rate) && rate >= 1 && rate <= MAX_TRAFFIC_RATE;

export const SAMPLE_KEY_PREFIX = 'topology-lab:sample:';

/**
 * Holds the id of the sender, which stops as soon as it reads anything else: that is how any window stops it. The key is
 * written first and deleted last, so it also tells whether there is sample data.
 */
export const TRAFFIC_SENDER_ID_KEY = `${SAMPLE_KEY_PREFIX}sender`;

/** The values that a removal and a restore write to {@link TRAFFIC_SENDER_ID_KEY}. */
export const TRAFFIC_STOPPED_VALUE = 'stopped';
export const TRAFFIC_STOPPED_BY_RESTORE_VALUE = 'stopped by a restore';

/**
 * The name prefixes of the connections that change sample keys, and of those that restore data. Each side connects
 * first and then looks for the other in CLIENT LIST, so at least one sees the other, and a process that dies leaves no
 * lock behind.
 */
export const SAMPLE_TRAFFIC_CLIENT_PREFIX = `${TOPOLOGY_LAB_CLIENT_NAME}:sample`;
export const RESTORE_CLIENT_PREFIX = `${TOPOLOGY_LAB_CLIENT_NAME}:restore`;

/** The name of a sender's connections, from which every window learns what it sends. */
export const trafficSenderClientName = ({ rate, hotKey }: SampleTrafficOptions): string =>
  `${SAMPLE_TRAFFIC_CLIENT_PREFIX}:${rate}:${hotKey ? 'hot' : 'even'}`;

/** The reverse of {@link trafficSenderClientName}; undefined for any other name. */
export function parseTrafficSenderClientName(name: string): SampleTrafficOptions | undefined {
  const [, , rate, pattern] = name.split(':');
  const traffic = { rate: Number(rate), hotKey: pattern === 'hot' };
  return isValidTrafficRate(traffic.rate) && trafficSenderClientName(traffic) === name ? traffic : undefined;
}
