type EnvironmentVariables = Readonly<Record<string, string>>;

export interface SpringOptions {
  readonly spring?: true;
}

export const SPRING_OPTION = [
  '--spring',
  'also set the SPRING_DATA_REDIS_* variables, for Spring Boot',
] as const;

/** One lowercase word, because Spring Boot derives it from the name of a variable. */
const SSL_BUNDLE_NAME = 'topologylab';

/**
 * Adds the same connection under the names of Spring Boot 3.1 and later, if that is wanted. The URL is set for every
 * shape: one in the application's own files would override host, port and login, also for Sentinel and Cluster
 * (PropertiesDataRedisConnectionDetails). Sentinels and cluster nodes in turn override its address.
 */
export function withSpringVariables(
  variables: EnvironmentVariables,
  { spring }: SpringOptions,
): EnvironmentVariables {
  if (!spring) return variables;
  const { REDIS_URL, REDIS_USERNAME, REDIS_PASSWORD, REDIS_SENTINELS, REDIS_CA_FILE } = variables;
  const springVariables = {
    SPRING_DATA_REDIS_URL: REDIS_URL,
    SPRING_DATA_REDIS_HOST: variables.REDIS_HOST,
    SPRING_DATA_REDIS_PORT: variables.REDIS_PORT,
    SPRING_DATA_REDIS_USERNAME: REDIS_USERNAME,
    SPRING_DATA_REDIS_PASSWORD: REDIS_PASSWORD,
    SPRING_DATA_REDIS_CLUSTER_NODES: variables.REDIS_CLUSTER_NODES,
    SPRING_DATA_REDIS_SENTINEL_MASTER: variables.REDIS_SENTINEL_MASTER,
    SPRING_DATA_REDIS_SENTINEL_NODES: REDIS_SENTINELS,
    // Sentinels only require a login if the topology has ACL users.
    ...(REDIS_SENTINELS &&
      REDIS_USERNAME && {
        SPRING_DATA_REDIS_SENTINEL_USERNAME: REDIS_USERNAME,
        SPRING_DATA_REDIS_SENTINEL_PASSWORD: REDIS_PASSWORD,
      }),
    SPRING_DATA_REDIS_SSL_ENABLED: String(REDIS_URL?.startsWith('rediss:') === true),
    ...(REDIS_CA_FILE && {
      SPRING_DATA_REDIS_SSL_BUNDLE: SSL_BUNDLE_NAME,
      [`SPRING_SSL_BUNDLE_PEM_${SSL_BUNDLE_NAME.toUpperCase()}_TRUSTSTORE_CERTIFICATE`]: `file:${REDIS_CA_FILE}`,
    }),
  };
  const definedEntries = Object.entries(springVariables).flatMap(([name, value]) =>
    value === undefined ? [] : [[name, value]],
  );
  return { ...variables, ...Object.fromEntries(definedEntries) };
}
