import { joinNames } from '../../core/model/node-names';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { masterOf, observedRole, sentinelViewsOf } from '../../core/model/topology';
import { toNodeRef } from '../../topologies/failover/failover-plan';
import { CONFIG_REWRITE_COMMAND } from '../../topologies/nodes/commands';
import { settingValueOf } from '../links/link-ends';
import { createRepairPlan, type RepairOf, type RepairPlanResult, refuseRepair } from './repair-plan';
import {
  type CommandStep,
  type ConfigValues,
  configSetStep,
  NO_CONFIG_FILE_ERRORS,
  type RepairStep,
} from './repair-step';
import {
  describeSettingsReset,
  sentinelMonitorStep,
  sentinelRemoveSteps,
  sentinelResetStep,
} from './sentinels';
import { type StepCondition, waitAfterLastStep } from './step-condition';

/** Sentinels ask the master for its replicas every ten seconds, and the replica may need a full sync. */
const REPLICA_DISCOVERY_TIMEOUT_MS = 60_000;

/** Why a node must not be made master again. Sentinels may have made it its own replica. */
function whyNotRestoreMaster(master: NodeSnapshot, latestSnapshot: TopologySnapshot): Text | undefined {
  // A sentinel that keeps the wrong entry would make the master its own replica again.
  const unresponsiveNode = latestSnapshot.nodes.find(({ pollResult }) => !('server' in pollResult));
  if (unresponsiveNode)
    return text(
      '{0} is not responding, but this operation has to reconfigure every node',
      unresponsiveNode.name,
    );
  const rootNodes = latestSnapshot.nodes.filter(
    (n) => observedRole(n) === 'master' || masterOf(n, latestSnapshot) === n,
  );
  const isOnlyRoot = rootNodes.length === 1 && rootNodes[0]?.id === master.id;
  return isOnlyRoot ? undefined : text('First decide which node should be the master.');
}

const restoreMasterStep = (master: NodeSnapshot): CommandStep => ({
  kind: 'command',
  what: text('{0} is master', master.name),
  node: toNodeRef(master),
  commands: [['REPLICAOF', 'NO', 'ONE'], CONFIG_REWRITE_COMMAND],
  ignoredErrorPrefixes: NO_CONFIG_FILE_ERRORS,
  whyMustNotRun: (latestSnapshot) => whyNotRestoreMaster(master, latestSnapshot),
});

/** A replica announces its address only when it connects, so the step also drops its link to the master. */
function announceStep(node: NodeSnapshot, what: Text, settings: ConfigValues): CommandStep {
  const step = configSetStep(toNodeRef(node), what, settings);
  return { ...step, commands: [...step.commands, ['CLIENT', 'KILL', 'TYPE', 'master']] };
}

const sentinelsKnowReplicas = (replicas: readonly NodeSnapshot[]): StepCondition => ({
  what: text('The sentinels know {0} and each other', joinNames(replicas)),
  timeoutMs: REPLICA_DISCOVERY_TIMEOUT_MS,
  describeUnmet: ({ nodes }) => {
    const runIds = replicas.map(({ pollResult }) => pollResult.kind === 'data' && pollResult.server.runId);
    const peerCount = nodes.filter(({ intendedRole: intended }) => intended === 'sentinel').length - 1;
    const unawareSentinel = nodes.find(
      ({ pollResult }) =>
        pollResult.kind === 'sentinel' &&
        !pollResult.masterViews.every(
          (view) =>
            view.otherSentinels.length >= peerCount &&
            runIds.every((runId) => view.replicas.some((one) => one.runId === runId && one.isMasterLinkUp)),
        ),
    );
    return unawareSentinel && `${unawareSentinel.name} does not know them yet`;
  },
});

/** Corrects what a replica announces, and undoes what the sentinels did because they took its master for a replica. */
export function planStopAnnouncingMaster(
  repair: RepairOf<'stopAnnouncingMaster'>,
  snapshot: TopologySnapshot,
): RepairPlanResult {
  const replica = snapshot.nodes.find(({ id }) => id === repair.replica);
  const master = snapshot.nodes.find(({ id }) => id === repair.master);
  if (!replica || master?.pollResult.kind !== 'data')
    return refuseRepair(text('The master is not responding.'));
  const refusal = whyNotRestoreMaster(master, snapshot);
  if (refusal) return refuseRepair(refusal);
  const clearedSettings = Object.fromEntries(
    repair.directives.map((name) => [name, name.endsWith('port') ? '0' : '']),
  );
  return createRepairPlan(repair, [
    announceStep(replica, text('{0} announces its own address', replica.name), clearedSettings),
    ...snapshot.nodes.flatMap((node) =>
      sentinelViewsOf(node).map(({ masterName }) => sentinelResetStep(node, masterName)),
    ),
    { ...restoreMasterStep(master), until: sentinelsKnowReplicas([replica]) },
  ]);
}

/**
 * Makes the data nodes announce their published ports at the host that the replicas use for their master. The sentinels
 * may have moved the master to the gateway's address by now, so they start again from nothing.
 */
export function planAnnouncePublishedPorts(
  repair: RepairOf<'announcePublishedPorts'>,
  snapshot: TopologySnapshot,
): RepairPlanResult {
  const { host } = repair;
  const master = snapshot.nodes.find(({ id }) => id === repair.master);
  const port = master?.container?.publishedPort;
  if (master?.pollResult.kind !== 'data' || port === undefined)
    return refuseRepair(text('The master is not responding.'));
  const refusal = whyNotRestoreMaster(master, snapshot);
  if (refusal) return refuseRepair(refusal);
  const replicas = snapshot.nodes.filter(({ id }) => repair.replicas.includes(id));
  const views = snapshot.nodes.flatMap((node) => sentinelViewsOf(node).map((view) => ({ node, view })));
  const announcePortStep = (node: NodeSnapshot): RepairStep => {
    const publishedPort = String(node.container?.publishedPort);
    const what = text('{0} announces itself as {1}', node.name, `${host}:${publishedPort}`);
    return announceStep(node, what, { 'replica-announce-ip': host, 'replica-announce-port': publishedPort });
  };
  const publishedMaster = { ...toNodeRef(master), ip: host, port };
  const monitorSteps = views.map(({ node, view }) =>
    sentinelMonitorStep(node, view.masterName, publishedMaster, view, snapshot),
  );
  return createRepairPlan(
    repair,
    [
      // The sentinels' failovers never end here, so these steps do not wait for them.
      ...views
        .flatMap(({ node, view }) => sentinelRemoveSteps(node, view.masterName))
        .map((step) => ({
          ...step,
          whyMustNotRun: (latestSnapshot: TopologySnapshot) => whyNotRestoreMaster(master, latestSnapshot),
        })),
      restoreMasterStep(master),
      // The master needs these settings after the next failover, when it is a replica.
      ...[...replicas, ...(settingValueOf(master, 'replica-announce-ip') ? [] : [master])].map(
        announcePortStep,
      ),
      ...waitAfterLastStep(monitorSteps, sentinelsKnowReplicas(replicas)),
    ],
    [...new Set(views.map(({ view }) => view.masterName))].map(describeSettingsReset),
  );
}
