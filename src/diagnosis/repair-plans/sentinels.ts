import { isIpAddress, isLocalhost } from '../../core/model/addresses/addresses';
import { joinNames } from '../../core/model/node-names';
import type { NodeRef } from '../../core/model/node-ref';
import { majorityOf } from '../../core/model/sizes';
import type { NodeSnapshot, SentinelView, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import {
  dataNodes,
  findNodeAt,
  mastersOf,
  onlyMaster,
  replicaEntryOnMaster,
  sentinelViewsOf,
} from '../../core/model/topology';
import { toNodeRef } from '../../topologies/failover/failover-plan';
import { sentinelResetCommand } from '../../topologies/failover/sentinel-reset';
import type { RedisCommand } from '../../topologies/nodes/commands';
import { findFailingOverSentinel } from '../../topologies/nodes/shard-roles';
import { isLinkBlockedBySettings } from '../links/check-link';
import { manualStartOrUnpauseSteps, refuseAsNotResponding } from './manual-steps';
import {
  createRepairPlan,
  type RepairOf,
  type RepairPlanResult,
  reachableMasterRef,
  refuseForUnknownAddress,
  refuseRepair,
  resolvableHostOf,
  withPlanRemarks,
} from './repair-plan';
import { type CommandStep, type ConfigValues, PASSWORD_PLACEHOLDER, type RepairStep } from './repair-step';
import { type StepCondition, waitAfterLastStep } from './step-condition';

/**
 * Makes these sentinels forget what they monitor and monitor the current master instead. All forget before the first is
 * configured again, because one that still has the old view, with its higher epoch, would pass it on to the others.
 */
export function planMonitorMaster(
  repair: RepairOf<'monitorMaster'>,
  snapshot: TopologySnapshot,
): RepairPlanResult {
  const { masterName } = repair;
  const sentinels = respondingSentinels(snapshot, repair.sentinels);
  if (sentinels.length === 0) return refuseForUnresponsiveSentinels(snapshot, repair.sentinels);
  const obstacle =
    findSentinelChangeObstacle(snapshot) ?? findWrongPromotionRisk(snapshot, masterName, repair.sentinels);
  if (obstacle) return refuseRepair(obstacle);
  const master = onlyMaster(snapshot);
  if (!master)
    return refuseRepair(
      text('No master is responding'),
      undefined,
      manualStartOrUnpauseSteps(dataNodes(snapshot)),
    );
  const masterRef = masterRefToMonitor(snapshot, master);
  if (masterRef.ip === '') return refuseForUnknownAddress(masterRef.name);
  const settingsTemplateView = findSettingsTemplateView(snapshot, repair);
  const removeSteps = sentinels.flatMap((sentinel) => sentinelRemoveSteps(sentinel, masterName));
  const monitorSteps = sentinels.map((sentinel) =>
    sentinelMonitorStep(
      sentinel,
      masterName,
      masterRef,
      sentinelViewOf(sentinel, masterName) ?? settingsTemplateView,
      snapshot,
    ),
  );
  // Sentinels discover each other only once they monitor the same master, so wait after the last one, not after each.
  const conditions = sentinels.map((sentinel) =>
    sentinelKnowsAllNodesCondition(sentinel, masterName, masterRef, snapshot),
  );
  const allDiscoveredCondition: StepCondition = {
    what: text('All sentinels know the master, all replicas and each other'),
    timeoutMs: DISCOVERY_TIMEOUT_MS,
    describeUnmet: (latest) => conditions.map(({ describeUnmet }) => describeUnmet(latest)).find(Boolean),
  };
  const resetsSettings = removeSteps.length > 0 && snapshot.origin === 'discovered';
  const repairPlan = createRepairPlan(
    repair,
    [...removeSteps, ...waitAfterLastStep(monitorSteps, allDiscoveredCondition)],
    resetsSettings ? [describeSettingsReset(masterName)] : [],
  );
  // Sentinels demote a master that returns only if they remember it.
  const remarks = snapshot.nodes
    .filter((node) => node.container?.state === 'exited')
    .filter((node) =>
      respondingSentinels(snapshot).every(
        (sentinel) => masterReportedInView(snapshot, sentinelViewOf(sentinel, masterName)) === node,
      ),
    )
    .map(({ name }) => text('{0} may come back as a second master. If it does, make it a replica', name));
  const { masterIp = '', masterPort } =
    sentinels.map((sentinel) => sentinelViewOf(sentinel, masterName)).find(Boolean) ?? {};
  if (isLocalhost(masterIp) && !isLocalhost(masterRef.ip) && masterPort === master.container?.publishedPort)
    remarks.push(
      text(
        'Clients on the Docker host are sent to {0} instead of the published port. With Docker Desktop they cannot reach it, and then need the settings that the diagnosis gives',
        masterRef.ip,
      ),
    );
  return remarks.length > 0 ? withPlanRemarks(repairPlan, remarks) : repairPlan;
}

export const describeSettingsReset = (masterName: string): Text =>
  text(
    'Settings for {0} that are not shown here, such as parallel-syncs and scripts, are reset.',
    masterName,
  );

/**
 * Sentinels that announce hostnames keep doing so. The others may be unable to resolve names, even if the replicas use
 * one.
 */
function masterRefToMonitor(snapshot: TopologySnapshot, master: NodeSnapshot): NodeRef {
  const masterRef = reachableMasterRef(snapshot, master);
  const hostnameViews = snapshot.nodes.flatMap(viewsWithHostname);
  if (hostnameViews.length === 0) return isIpAddress(masterRef.ip) ? masterRef : toNodeRef(master);
  const workingView = hostnameViews.find(
    (view) => view.flags.join() === 'master' && masterReportedInView(snapshot, view) === master,
  );
  return {
    ...masterRef,
    ip: workingView?.masterIp ?? resolvableHostOf(master),
    port: workingView?.masterPort ?? master.port,
  };
}

const viewsWithHostname = (node: NodeSnapshot): SentinelView[] =>
  sentinelViewsOf(node).filter(({ masterIp }) => masterIp !== '' && !isIpAddress(masterIp));

const ENABLE_HOSTNAMES_COMMANDS: readonly RedisCommand[] = [
  ['SENTINEL', 'CONFIG', 'SET', 'resolve-hostnames', 'yes'],
  ['SENTINEL', 'CONFIG', 'SET', 'announce-hostnames', 'yes'],
];

/** The settings for sentinels that have none: those of a sentinel outside the repair, if there is one. */
function findSettingsTemplateView(
  snapshot: TopologySnapshot,
  repair: RepairOf<'monitorMaster'>,
): SentinelView | undefined {
  const { masterName, sentinels: repairedIds } = repair;
  const viewsOfNodes = (nodes: readonly NodeSnapshot[]) =>
    nodes.flatMap((n) => sentinelViewOf(n, masterName) ?? []);
  return (
    viewsOfNodes(snapshot.nodes.filter((n) => !repairedIds.includes(n.id)))[0] ??
    viewsOfNodes(snapshot.nodes)[0]
  );
}

export function sentinelRemoveSteps(sentinel: NodeSnapshot, masterName: string): CommandStep[] {
  if (!sentinelViewOf(sentinel, masterName)) return [];
  return [
    {
      kind: 'command',
      what: text('{0} forgets {1}', sentinel.name, masterName),
      node: toNodeRef(sentinel),
      commands: [['SENTINEL', 'REMOVE', masterName]],
      whyMustNotRun: findSentinelChangeObstacle,
    },
  ];
}

export const sentinelSetCommands = (masterName: string, settings: ConfigValues): RedisCommand[] =>
  Object.entries(settings).map(([option, value]) => ['SENTINEL', 'SET', masterName, option, value]);

export function sentinelMonitorStep(
  sentinel: NodeSnapshot,
  masterName: string,
  masterRef: NodeRef,
  settings: SentinelView | undefined,
  snapshot: TopologySnapshot,
): CommandStep {
  const sentinelCount = snapshot.nodes.filter(({ intendedRole: intended }) => intended === 'sentinel').length;
  const failoverTimeoutMs = [sentinel, ...snapshot.nodes]
    .flatMap(({ evidence }) => evidence?.monitoredMasters ?? [])
    .find(({ name }) => name === masterName)?.failoverTimeoutMs;
  const needsNoPassword = onlyMaster(snapshot)?.evidence?.config?.authRules.defaultUserAccess === 'open';
  const quorum = settings?.quorum ?? majorityOf(sentinelCount);
  return {
    kind: 'command',
    what: text('{0} monitors {1}', sentinel.name, masterRef.name),
    node: toNodeRef(sentinel),
    commands: [
      ...(isIpAddress(masterRef.ip) || viewsWithHostname(sentinel).length > 0
        ? []
        : ENABLE_HOSTNAMES_COMMANDS),
      ['SENTINEL', 'MONITOR', masterName, masterRef.ip, String(masterRef.port), String(quorum)],
      ...sentinelSetCommands(masterName, {
        ...(settings && { 'down-after-milliseconds': String(settings.downAfterMs) }),
        ...(failoverTimeoutMs && { 'failover-timeout': String(failoverTimeoutMs) }),
      }),
    ],
    commandsIfPasswordSet: needsNoPassword
      ? []
      : sentinelSetCommands(masterName, { 'auth-pass': PASSWORD_PLACEHOLDER }),
  };
}

export const sentinelResetStep = (sentinel: NodeSnapshot, masterName: string): CommandStep => ({
  kind: 'command',
  what: text('{0} forgets the replicas and the other sentinels, and discovers them again', sentinel.name),
  node: toNodeRef(sentinel),
  commands: [sentinelResetCommand(masterName)],
});

/** The recommended pause between the resets of two sentinels (Redis documentation, "Adding or removing Sentinels"). */
const RESET_INTERVAL_MS = 30_000;

/** Resets one sentinel after another, waiting each time until it has rediscovered all live replicas and sentinels. */
export function planResetSentinels(
  repair: RepairOf<'resetSentinels'>,
  snapshot: TopologySnapshot,
): RepairPlanResult {
  const { masterName } = repair;
  const sentinels = respondingSentinels(snapshot, repair.sentinels).filter((sentinel) =>
    sentinelViewOf(sentinel, masterName),
  );
  if (sentinels.length === 0) return refuseForUnresponsiveSentinels(snapshot, repair.sentinels);
  const obstacle = findResetObstacle(snapshot, masterName);
  if (obstacle) return refuseRepair(obstacle);
  const steps = sentinels.map((sentinel, index): RepairStep => {
    const view = sentinelViewOf(sentinel, masterName);
    const master = { ...toNodeRef(sentinel), ip: view?.masterIp ?? '', port: view?.masterPort ?? 0 };
    return {
      ...sentinelResetStep(sentinel, masterName),
      whyMustNotRun: (latest) => findResetObstacle(latest, masterName),
      until: sentinelKnowsAllNodesCondition(sentinel, masterName, master, snapshot),
      ...(index < sentinels.length - 1 ? { delayAfterMs: RESET_INTERVAL_MS } : {}),
    };
  });
  const sideEffect = text(
    'A sentinel does not take part in failovers until it has rediscovered the nodes. The other sentinels still do.',
  );
  return { ...createRepairPlan(repair, steps, [sideEffect]), routineSideEffects: [sideEffect] };
}

/** A sentinel that monitors a node other than the master would discover the wrong replicas and promote one of them. */
function findResetObstacle(snapshot: TopologySnapshot, masterName: string): Text | undefined {
  const generalObstacle = findSentinelChangeObstacle(snapshot);
  if (generalObstacle) return generalObstacle;
  const master = onlyMaster(snapshot);
  for (const sentinel of respondingSentinels(snapshot)) {
    const view = sentinelViewOf(sentinel, masterName);
    if (view && masterReportedInView(snapshot, view)?.id !== master?.id)
      return text(
        '{0} does not monitor {1}: resolve the disagreement between the sentinels first',
        sentinel.name,
        master?.name ?? '',
      );
  }
  return undefined;
}

/** Sentinels send INFO to the master every 10 s and hello messages every 2 s. */
const DISCOVERY_TIMEOUT_MS = 40_000;

/**
 * Met once a sentinel monitors the master at this address and knows its replicas and the other sentinels. It does not
 * wait for nodes that the sentinel cannot reach because of another problem: the check of the result reports them.
 */
function sentinelKnowsAllNodesCondition(
  sentinel: NodeSnapshot,
  masterName: string,
  master: NodeRef,
  snapshot: TopologySnapshot,
): StepCondition {
  const isUnreachable = (to: NodeSnapshot): boolean => {
    const kind = to.intendedRole === 'sentinel' ? 'voting' : 'monitoring';
    return to.id !== sentinel.id && isLinkBlockedBySettings({ kind, from: sentinel, to }, snapshot);
  };
  const unreachableIds = new Set(snapshot.nodes.filter(isUnreachable).map(({ id }) => id));
  return {
    what: text('{0} knows the master, all replicas and all sentinels', sentinel.name),
    timeoutMs: DISCOVERY_TIMEOUT_MS,
    describeUnmet: (latest) => {
      const view = findLatestSentinelView(latest, sentinel, masterName);
      if (!view) return `${sentinel.name} does not know ${masterName}`;
      if (view.masterIp !== master.ip || view.masterPort !== master.port)
        return `${sentinel.name} watches ${view.masterIp}:${view.masterPort}`;
      const replicaCount = latest.nodes.filter(
        (n) => !unreachableIds.has(n.id) && replicaEntryOnMaster(n, latest),
      ).length;
      const peerCount =
        respondingSentinels(latest).filter((n) => !unreachableIds.has(n.id) && sentinelViewOf(n, masterName))
          .length - 1;
      if (view.replicas.length < replicaCount || view.otherSentinels.length < peerCount)
        return `${sentinel.name} knows ${view.replicas.length} of ${replicaCount} replicas and ${view.otherSentinels.length} of ${peerCount} sentinels`;
      return view.flags.join() === 'master' ? undefined : `${sentinel.name}: ${view.flags.join()}`;
    },
  };
}

/** The responding sentinels; if ids are given, only those. */
export const respondingSentinels = ({ nodes }: TopologySnapshot, ids?: readonly string[]): NodeSnapshot[] =>
  nodes.filter((n) => n.pollResult.kind === 'sentinel' && (ids === undefined || ids.includes(n.id)));

/** A sentinel's view of the master with that name; undefined if it does not answer or does not monitor it. */
export const sentinelViewOf = (
  node: NodeSnapshot | undefined,
  masterName: string,
): SentinelView | undefined => node && sentinelViewsOf(node).find((v) => v.masterName === masterName);

export function findLatestSentinelView(
  latest: TopologySnapshot,
  { id }: NodeSnapshot,
  masterName: string,
): SentinelView | undefined {
  const node = latest.nodes.find((n) => n.id === id);
  return sentinelViewOf(node, masterName);
}

/** The node that a sentinel considers master, by run id, or by address if it has no run id yet. */
function masterReportedInView(
  snapshot: TopologySnapshot,
  view: SentinelView | undefined,
): NodeSnapshot | undefined {
  if (!view) return undefined;
  const byRunId = view.masterRunId
    ? snapshot.nodes.find(
        (n) => n.pollResult.kind === 'data' && n.pollResult.server.runId === view.masterRunId,
      )
    : undefined;
  return byRunId ?? findNodeAt(snapshot, view.masterIp, view.masterPort);
}

/**
 * Why the sentinels' state must not be changed now: a running failover would be cut short, and without exactly one
 * master it is unclear what they should monitor.
 */
function findSentinelChangeObstacle(snapshot: TopologySnapshot): Text | undefined {
  const failingOverName = findFailingOverSentinel(snapshot);
  if (failingOverName !== undefined)
    return text('{0} is failing over: wait until the failover has finished', failingOverName);
  if (onlyMaster(snapshot)) return undefined;
  const masters = mastersOf(snapshot);
  return masters.length === 0
    ? text('No master is responding')
    : text('More than one node is master: {0}', joinNames(masters));
}

/**
 * Why only some of the sentinels must not be reset: if the others report a different master, their higher epoch wins,
 * and they make the reset ones promote that node. Undefined if they report the current master.
 */
function findWrongPromotionRisk(
  snapshot: TopologySnapshot,
  masterName: string,
  repairedIds: readonly string[],
): Text | undefined {
  const master = onlyMaster(snapshot);
  for (const node of snapshot.nodes) {
    const view = repairedIds.includes(node.id) ? undefined : sentinelViewOf(node, masterName);
    if (!view || !master || masterReportedInView(snapshot, view)?.id === master.id) continue;
    return text(
      '{0} reports {1} as master instead of {2}, and the other sentinels would adopt that wrong master',
      node.name,
      `${view.masterIp}:${view.masterPort}`,
      master.name,
    );
  }
  return undefined;
}

export const refuseForUnresponsiveSentinels = (
  snapshot: TopologySnapshot,
  ids: readonly string[],
): RepairPlanResult => refuseAsNotResponding(text('No sentinel is responding'), ids, snapshot);
