/** Does nothing until it is stopped. Process 1 ignores SIGTERM unless it handles it. */
export const NETWORK_HOLDER_SCRIPT = 'trap "exit 0" TERM; while :; do sleep 86400 & wait; done';

/** The ports that the holder publishes, in use or not. */
export interface NetworkHolderPorts {
  readonly data: readonly number[];
  readonly sentinels: readonly number[];
}

/**
 * How many ports are published for nodes that may be added later, because a container cannot publish more once it
 * exists. Docker runs a proxy process for each.
 */
export const SPARE_PORT_COUNTS = { data: 3, sentinels: 2 } as const;
