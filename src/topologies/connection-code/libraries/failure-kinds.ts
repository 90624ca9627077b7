/** The failures for which the catalog has code, as the manual names them. */
export const CLIENT_FAILURE_TITLES = {
  silentEndpoint: 'Hangs behind one address',
  blocking: 'A blocking command hangs',
  subscription: 'A subscription hangs',
  readOnly: 'Gets `READONLY` behind one address',
  silentSentinel: 'Hangs under Sentinel',
  silentCluster: 'Hangs in a cluster',
  fixedSentinel: 'Does not ask the sentinels',
  fixedCluster: 'Gets `MOVED`',
  script: 'Gets `NOSCRIPT`',
  exit: 'Exits when a connection breaks',
  stopped: 'A worker stops after `UNBLOCKED` or `READONLY`',
} as const;

export type ClientFailureKind = keyof typeof CLIENT_FAILURE_TITLES;

/**
 * Whether the failure is that a program's commands, rather than a subscription, hang on a master that no longer
 * answers.
 */
export const isUnresponsiveMasterFailure = (failure: ClientFailureKind | undefined): boolean =>
  failure === 'blocking' || failure?.startsWith('silent') === true;
