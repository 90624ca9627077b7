type EnvironmentVariables = Readonly<Record<string, string | undefined>>;

/** The variables that only some topologies have, with or without `--spring`. */
const OPTIONAL_VARIABLE_PATTERN =
  /^REDIS_(?:SENTINELS|SENTINEL_MASTER|CLUSTER_NODES|USERNAME|PASSWORD|CA_FILE|NAT_MAP|CONTAINER_URL)$/;
const OPTIONAL_SPRING_VARIABLE_PATTERN =
  /^SPRING_DATA_REDIS_(?:USERNAME|PASSWORD|CLUSTER_NODES|SENTINEL_(?:MASTER|NODES|USERNAME|PASSWORD)|SSL_BUNDLE)$/;

/**
 * The variables that an outer `run`, or `env` in this shell, has set for another topology, and that `variables` does
 * not replace. If REDIS_TOPOLOGY is not set, all variables are the user's own.
 */
export function staleTopologyVariableNames(
  variables: EnvironmentVariables,
  currentEnv: EnvironmentVariables = process.env,
): string[] {
  if (!currentEnv.REDIS_TOPOLOGY || currentEnv.REDIS_TOPOLOGY === variables.REDIS_TOPOLOGY) return [];
  const isTopologyVariable = (name: string): boolean =>
    OPTIONAL_VARIABLE_PATTERN.test(name) ||
    ('SPRING_DATA_REDIS_URL' in variables && OPTIONAL_SPRING_VARIABLE_PATTERN.test(name));
  return Object.keys(currentEnv).filter((name) => isTopologyVariable(name) && !(name in variables));
}

/** The environment of a program that is to use one topology. */
export function programEnvironmentWith(variables: EnvironmentVariables): NodeJS.ProcessEnv {
  const staleNames = staleTopologyVariableNames(variables);
  const inheritedEntries = Object.entries(process.env).filter(([name]) => !staleNames.includes(name));
  return { ...Object.fromEntries(inheritedEntries), ...variables };
}
