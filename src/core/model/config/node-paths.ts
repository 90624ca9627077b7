/** Where every node keeps its configuration and data: the images' own working directory, on a named volume. */
export const DATA_DIR = '/data';

export const DATA_CONF_PATH = `${DATA_DIR}/redis.conf`;

export const SENTINEL_CONF_PATH = `${DATA_DIR}/sentinel.conf`;

/**
 * File in the first node's volume, written once readiness has been proven; without it a topology is incomplete. It is a
 * file because labels cannot be changed after a container is created.
 */
export const COMPLETION_MARKER_FILE = '.topology-complete';

/** During a partition, its record follows this line (partition-copy.ts). */
export const COMPLETION_MARKER_CONTENT = 'proven\n';

/** Relative to a node's data directory. Whoever can read it can impersonate the node. */
export const TLS_FOLDER = 'tls';

export const CA_CERTIFICATE_PATH = `${TLS_FOLDER}/ca.crt`;
