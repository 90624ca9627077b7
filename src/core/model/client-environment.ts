import { allAddressMappings, type ConnectionInfo, formatHostPort, natMapOf } from './connection-info';

/** The name that generated code gives its client, so that drills and CLIENT LIST can tell it from others. */
export const GENERATED_CLIENT_NAME = 'my-app';

/** The environment variable from which generated code reads the password. */
export const PASSWORD_VARIABLE = 'REDIS_PASSWORD';

/** The environment variable with the path of the authority's certificate. */
export const CA_FILE_VARIABLE = 'REDIS_CA_FILE';

/** The environment variable with {@link natMapOf}, as JSON. */
export const NAT_MAP_VARIABLE = 'REDIS_NAT_MAP';

/** {@link NAT_MAP_VARIABLE}, unless there is nothing to map. */
export const natMapEnvironment = (info: ConnectionInfo): Record<string, string> =>
  allAddressMappings(info).length > 0 ? { [NAT_MAP_VARIABLE]: JSON.stringify(natMapOf(info)) } : {};

/**
 * The environment variables from which applications commonly read their Redis connection.
 * @param password included if given
 */
export function clientEnvironmentOf(info: ConnectionInfo, password?: string): Record<string, string> {
  const [firstNode] = info.nodes;
  const env: Record<string, string> = {};
  if (firstNode) {
    const passwordPart = password === undefined ? '' : `:${encodeURIComponent(password)}`;
    // redis-cli takes an empty name for a user of that name.
    const user = info.user ?? (passwordPart && !info.lacksAclSupport ? 'default' : '');
    const login = `${user}${passwordPart}`;
    env.REDIS_URL = `${info.tls ? 'rediss' : 'redis'}://${login && `${login}@`}${formatHostPort(firstNode)}`;
    if (info.user) env.REDIS_USERNAME = info.user;
    env.REDIS_HOST = firstNode.host;
    env.REDIS_PORT = String(firstNode.port);
  }
  if (info.shape === 'cluster') env.REDIS_CLUSTER_NODES = info.nodes.map(formatHostPort).join(',');
  if (info.shape === 'sentinel') {
    env.REDIS_SENTINELS = info.sentinels.map(formatHostPort).join(',');
    env.REDIS_SENTINEL_MASTER = info.masterName;
  }
  if (password !== undefined) env[PASSWORD_VARIABLE] = password;
  return env;
}
