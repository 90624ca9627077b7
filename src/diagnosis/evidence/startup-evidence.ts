import type { ServerStartup } from '../../core/docker/servers/read-startup';
import type { ObservedSettings } from '../../core/model/observed/evidence/settings';
import type { StartupEvidence } from '../../core/model/observed/evidence/startup';
import { pickStartupChoices } from '../../core/model/rules/owners-choice';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { masterOf, observedRole, replicationOf } from '../../core/model/topology';
import { isMasterLinkDown } from './log-evidence';

const runsAsPid1 = ({ pollResult }: NodeSnapshot): boolean =>
  'server' in pollResult && pollResult.server.processId === 1;

/** Whether a rule may ask how a node starts. @param settings the settings that its server has reported */
export const needsStartupEvidence = (
  node: NodeSnapshot,
  settings: ObservedSettings | undefined,
  topology: TopologySnapshot,
): boolean =>
  observedRole(node) === 'master' ||
  isMasterLinkDown(node) ||
  !runsAsPid1(node) ||
  sharesSentinelId(node, topology) ||
  hasPossiblyIntendedSetting(node, settings, topology);

/** @param startup undefined if it was not read */
export function toStartupEvidence(node: NodeSnapshot, startup: ServerStartup | undefined): StartupEvidence {
  const isMaster = observedRole(node) === 'master';
  return {
    startsAsMaster: startup?.persistence !== undefined && startup.replicaOf === undefined,
    settingsAtStart:
      startup?.isServer && !startup.mayStartSeveralServers
        ? pickStartupChoices(startup.directives)
        : undefined,
    isStartedByHand: startup && !runsAsPid1(node) && !startupStartsNode(startup, node),
    getsSameIdAtStart: startup?.getsSameIdAtStart,
    replicaOfAtStart: isMaster ? startup?.replicaOf : undefined,
    persistenceAtStart: isMaster ? startup?.persistence : undefined,
  };
}

const startupStartsNode = (
  { isServer, mayStartSeveralServers: mayStartSeveral, expectedPort, otherPort }: ServerStartup,
  { port }: NodeSnapshot,
): boolean => isServer && (mayStartSeveral || port === expectedPort || port === otherPort);

const sharesSentinelId = (
  { id, pollResult: nodePollResult }: NodeSnapshot,
  { nodes }: TopologySnapshot,
): boolean =>
  nodePollResult.kind === 'sentinel' &&
  nodes.some(
    (other) =>
      other.id !== id &&
      other.pollResult.kind === 'sentinel' &&
      other.pollResult.myId === nodePollResult.myId,
  );

/**
 * Whether a replica has a setting that a finding excuses if it was configured on purpose. Reading the startup of every
 * replica would be slow.
 */
function hasPossiblyIntendedSetting(
  node: NodeSnapshot,
  settings: ObservedSettings | undefined,
  topology: TopologySnapshot,
): boolean {
  const replication = replicationOf(node);
  if (topology.origin !== 'discovered' || replication?.role !== 'replica') return false;
  const upstream = masterOf(node, topology);
  return (
    !replication.readOnly ||
    settings?.['cluster-replica-no-failover'] === 'yes' ||
    (upstream !== undefined && observedRole(upstream) === 'replica')
  );
}
