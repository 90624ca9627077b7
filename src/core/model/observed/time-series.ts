/** The first version of the time series module that follows the cluster by itself: a release candidate of 8.10. */
const FIRST_CLUSTER_AWARE_VERSION = 80_990;

/** Whether a reply to INFO lists a time series module that knows the other masters only from TIMESERIES.REFRESHCLUSTER. */
export const timeSeriesNeedsClusterRefresh = (info: string): boolean =>
  Number(/^module:name=timeseries,ver=(\d+)/m.exec(info)?.[1]) < FIRST_CLUSTER_AWARE_VERSION;

/** The time series commands that a server has been sent since its start, or since CONFIG RESETSTAT. */
export interface TimeSeriesCommandUsage {
  readonly isUsed: boolean;
  readonly isQueriedByLabel: boolean;
  readonly wasRefreshed: boolean;
}

/** The module shows its own list of masters only to internal connections, so the command counts have to tell. */
export function parseTimeSeriesUse(commandStats: string): TimeSeriesCommandUsage {
  const called = [...commandStats.toLowerCase().matchAll(/^cmdstat_(\S+?):calls=[1-9]/gm)];
  const wasCalled = (pattern: RegExp): boolean => called.some(([, name = '']) => pattern.test(name));
  return {
    isUsed: wasCalled(/^ts\./),
    isQueriedByLabel: wasCalled(/^ts\.(?:mrange|mrevrange|mget|queryindex)$/),
    wasRefreshed: wasCalled(/^timeseries\.(?:refreshcluster|clusterset)/),
  };
}
