import { OWN_CLIENT_NAME } from './parse/client-list';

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
export const SENDER_KEY = `${SAMPLE_KEY_PREFIX}sender`;

/** The values that a removal and a restore write to {@link SENDER_KEY}. */
export const SENDER_STOPPED = 'stopped';
export const SENDER_STOPPED_BY_RESTORE = 'stopped by a restore';

/**
 * The name prefixes of the connections that change sample keys, and of those that restore data. Each side connects
 * first and then looks for the other in CLIENT LIST, so at least one sees the other, and a process that dies leaves no
 * lock behind.
 */
export const SAMPLE_CLIENT_PREFIX = `${OWN_CLIENT_NAME}:sample`;
export const RESTORE_CLIENT_PREFIX = `${OWN_CLIENT_NAME}:restore`;

/** The name of a sender's connections, from which every window learns what it sends. */
export const senderClientName = ({ rate, hotKey }: SampleTrafficOptions): string =>
  `${SAMPLE_CLIENT_PREFIX}:${rate}:${hotKey ? 'hot' : 'even'}`;

/** The reverse of {@link senderClientName}; undefined for any other name. */
export function parseSenderClientName(name: string): SampleTrafficOptions | undefined {
  const [, , rate, pattern] = name.split(':');
  const traffic = { rate: Number(rate), hotKey: pattern === 'hot' };
  return isValidTrafficRate(traffic.rate) && senderClientName(traffic) === name ? traffic : undefined;
}
