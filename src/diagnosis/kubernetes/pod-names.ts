import { type PodFacts, withoutNamespace } from '../../core/model/observed/pod-facts';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';

/** Why the cluster's DNS has no such name, although it means this pod; undefined if it may have. */
export function whyNameIsNotInDns(
  host: string,
  { name, namespace, hasDnsRecord, hosts }: PodFacts,
): Text | undefined {
  const shortName = withoutNamespace(host, namespace) ?? host;
  if (shortName === name && hosts.filter((one) => one === name).length === 1)
    return text(
      'The name of a pod alone resolves only inside that pod. Others need the name of its headless Service after it.',
    );
  return shortName.startsWith(`${name}.`) && !hasDnsRecord
    ? text(
        'Its headless Service does not publish a pod that is not ready, unless it has “publishNotReadyAddresses: true”.',
      )
    : undefined;
}

/**
 * The domain after `.svc.` in a name, if it is not the usual one. A namespace does not show which domain the cluster
 * has.
 */
export function unusualClusterDomainOf(host: string): string | undefined {
  const domain = /\.svc\.(.+?)\.?$/.exec(host)?.[1];
  return domain === 'cluster.local' ? undefined : domain;
}

/** The likely reason why a server could not look up a name that means this pod. */
export function whyPodNameUnresolved(host: string, pod: PodFacts): Text | undefined {
  const domain = unusualClusterDomainOf(host);
  return (
    whyNameIsNotInDns(host, pod) ??
    (domain === undefined
      ? undefined
      : text('Check that {0} is the domain of this cluster, which charts call clusterDomain.', domain))
  );
}

/** DNS caches the absence of a name for 30 s, and a log keeps its last failure for as long again. */
const MAX_NEW_POD_UPTIME_SECONDS = 60;

/** Whether a failed lookup of a pod's name may be from the time before that pod was there. */
export const mayLookupPredatePod = (host: string, { pod, pollResult }: NodeSnapshot): boolean =>
  pod !== undefined &&
  whyPodNameUnresolved(host, pod) === undefined &&
  'server' in pollResult &&
  (pollResult.server.uptimeSeconds ?? 0) < MAX_NEW_POD_UPTIME_SECONDS;
