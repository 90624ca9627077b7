type Variables = Readonly<Record<string, string | undefined>>;

/** Those that only some topologies have, with or without `--spring`. */
const OPTIONAL =
  /^REDIS_(?:SENTINELS|SENTINEL_MASTER|CLUSTER_NODES|USERNAME|PASSWORD|CA_FILE|NAT_MAP|CONTAINER_URL)$/;
const OPTIONAL_FOR_SPRING =
  /^SPRING_DATA_REDIS_(?:USERNAME|PASSWORD|CLUSTER_NODES|SENTINEL_(?:MASTER|NODES|USERNAME|PASSWORD)|SSL_BUNDLE)$/;

/**
 * The variables that an outer `run`, or `env` in this shell, has set for another topology, and that these do not replace.
 * Without REDIS_TOPOLOGY, they are the user's own.
 */
export function staleVariables(variables: Variables, present: Variables = process.env): string[] {
  if (!present.REDIS_TOPOLOGY || present.REDIS_TOPOLOGY === variables.REDIS_TOPOLOGY) return [];
  const isOurs = (name: string): boolean =>
    OPTIONAL.test(name) || ('SPRING_DATA_REDIS_URL' in variables && OPTIONAL_FOR_SPRING.test(name));
  return Object.keys(present).filter((name) => isOurs(name) && !(name in variables));
}

/** The environment of a program that is to use one topology. */
export function environmentWith(variables: Variables): NodeJS.ProcessEnv {
  const stale = staleVariables(variables);
  const inherited = Object.entries(process.env).filter(([name]) => !stale.includes(name));
  return { ...Object.fromEntries(inherited), ...variables };
}
