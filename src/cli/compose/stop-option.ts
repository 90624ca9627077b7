export interface StopServersOptions {
  readonly stopServers?: true;
}

export const STOP_SERVERS_OPTION = [
  '--stop-servers',
  'stop the running servers whose keys the changed files could cost, right after their backup',
] as const;
