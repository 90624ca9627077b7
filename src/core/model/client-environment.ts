import { allMapped, type ConnectionInfo, hostPort, natMapOf } from './connection-info';

/** The name that generated code gives its client, so that drills and CLIENT LIST can tell it from others. */
export const CLIENT_NAME = 'my-app';

/** The environment variable from which generated code reads the password. */
export const PASSWORD_VARIABLE = 'REDIS_PASSWORD';

/** The environment variable with the path of the authority's certificate. */
export const CA_VARIABLE = 'REDIS_CA_FILE';

/** The environment variable with {@link natMapOf}, as JSON. */
export const NAT_MAP_VARIABLE = 'REDIS_NAT_MAP';

/** {@link NAT_MAP_VARIABLE}, unless there is nothing to map. */
export const natMapVariable = (info: ConnectionInfo): Record<string, string> =>
  allMapped(info).length > 0 ? { [NAT_MAP_VARIABLE]: JSON.stringify(natMapOf(info)) } : {};

/**
 * The environment variables from which applications commonly read their Redis connection.
 * @param password included if given
 */
export function environmentOf(info: ConnectionInfo, password?: string): Record<string, string> {
  const [first] = info.nodes;
  const found: Record<string, string> = {};
  if (first) {
    const secret = password === undefined ? '' : `:${encodeURIComponent(password)}`;
    // redis-cli takes an empty name for a user of that name.
    const user = info.user ?? (secret && !info.lacksUsers ? 'default' : '');
    const login = `${user}${secret}`;
    found.REDIS_URL = `${info.tls ? 'rediss' : 'redis'}://${login && `${login}@`}${hostPort(first)}`;
    if (info.user) found.REDIS_USERNAME = info.user;
    found.REDIS_HOST = first.host;
    found.REDIS_PORT = String(first.port);
  }
  if (info.shape === 'cluster') found.REDIS_CLUSTER_NODES = info.nodes.map(hostPort).join(',');
  if (info.shape === 'sentinel') {
    found.REDIS_SENTINELS = info.sentinels.map(hostPort).join(',');
    found.REDIS_SENTINEL_MASTER = info.masterName;
  }
  if (password !== undefined) found[PASSWORD_VARIABLE] = password;
  return found;
}
