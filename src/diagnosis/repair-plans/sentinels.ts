import { isIpAddress, isLocalhost } from '../../core/model/addresses/addresses';
import { serverLacks } from '../../core/model/images/server-capabilities';
import { joinNames } from '../../core/model/node-names';
import type { NodeRef } from '../../core/model/node-ref';
import { GLOBAL_SENTINEL_SETTINGS } from '../../core/model/parse/sentinel';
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
import { isFailoverBeforePromotion, sentinelResetCommand } from '../../topologies/failover/sentinel-reset';
import type { RedisCommand } from '../../topologies/nodes/commands';
import { findFailingOverSentinel } from '../../topologies/nodes/shard-roles';
import { isLinkBlockedBySettings } from '../links/check-link';
import { manualStartOrUnpauseSteps, refuseAsNotResponding } from './manual-steps';
import {
  createRepairPlan,
  type RepairOf,
  type RepairPlan,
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
    withinMs: DISCOVERY_TIMEOUT_MS,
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
      unless: findSentinelChangeObstacle,
    },
  ];
}

const sentinelSetCommands = (masterName: string, settings: ConfigValues): RedisCommand[] =>
  Object.entries(settings).map(([option, value]) => ['SENTINEL', 'SET', masterName, option, value]);

export function sentinelMonitorStep(
  sentinel: NodeSnapshot,
  masterName: string,
  masterRef: NodeRef,
  settings: SentinelView | undefined,
  snapshot: TopologySnapshot,
): CommandStep {
  const sentinelCount = snapshot.nodes.filter(({ intended }) => intended === 'sentinel').length;
  const failoverTimeoutMs = [sentinel, ...snapshot.nodes]
    .flatMap(({ evidence }) => evidence?.monitored ?? [])
    .find(({ name }) => name === masterName)?.failoverTimeoutMs;
  const needsNoPassword = onlyMaster(snapshot)?.evidence?.config?.access.unnamed === 'open';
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
    withPassword: needsNoPassword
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
      unless: (latest) => findResetObstacle(latest, masterName),
      until: sentinelKnowsAllNodesCondition(sentinel, masterName, master, snapshot),
      ...(index < sentinels.length - 1 ? { restMs: RESET_INTERVAL_MS } : {}),
    };
  });
  const cost = text(
    'A sentinel does not take part in failovers until it has rediscovered the nodes. The other sentinels still do.',
  );
  return { ...createRepairPlan(repair, steps, [cost]), routineCosts: [cost] };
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

/** The state that a running sentinel has in memory but could not save. */
interface UnsavedSentinelState {
  readonly myId: string;
  readonly views: readonly SentinelView[];
}

/**
 * Rewrites a sentinel's configuration file for its new location. If the file monitors exactly one master, settings for
 * any other name are changed to that one, because the server does not start with unknown names. It also adds what the
 * sentinel has learned but could not save: the current master, its epoch, and the sentinel's own id, by which the
 * others know it.
 */
export function rewriteSentinelFile(content: string, unsaved: UnsavedSentinelState | undefined): string {
  const lines = content.split(/\r?\n/);
  const monitoredNames = new Set(lines.flatMap((l) => masterNameIn(l, 'monitor') ?? []));
  const [soleMasterName] = monitoredNames.size === 1 ? monitoredNames : [];
  const views = new Map((unsaved?.views ?? []).map((v) => [v.masterName, v]));
  const keptLines = lines
    .filter((l) => !(unsaved?.myId && /^\s*sentinel\s+myid\b/i.test(l)))
    .filter((l) => !views.has(masterNameIn(l, 'config-epoch') ?? ''))
    .map((l) => withMonitoredMasterName(l, monitoredNames, soleMasterName))
    .map((l) => withCurrentMaster(l, views));
  while (keptLines.at(-1)?.trim() === '') keptLines.pop();
  const idLines = unsaved?.myId ? [`sentinel myid ${unsaved.myId}`] : [];
  const epochLines = [...views.values()].map((v) => `sentinel config-epoch ${v.masterName} ${v.configEpoch}`);
  return [...idLines, ...keptLines, ...epochLines, ''].join('\n');
}

/** The master name in a line with the given setting. */
function masterNameIn(line: string, setting: string): string | undefined {
  const match = /^\s*sentinel\s+(\S+)\s+(\S+)/i.exec(line);
  return match?.[1]?.toLowerCase() === setting ? match[2] : undefined;
}

function withMonitoredMasterName(
  line: string,
  monitoredNames: ReadonlySet<string>,
  soleMasterName: string | undefined,
): string {
  const match = /^(\s*sentinel\s+)(\S+)(\s+)(\S+)(.*)$/i.exec(line);
  const [, prefix = '', setting = '', space = ' ', name = '', rest = ''] = match ?? [];
  if (
    !match ||
    soleMasterName === undefined ||
    GLOBAL_SENTINEL_SETTINGS.has(setting.toLowerCase()) ||
    monitoredNames.has(name)
  )
    return line;
  return `${prefix}${setting}${space}${soleMasterName}${rest}`;
}

function withCurrentMaster(line: string, views: ReadonlyMap<string, SentinelView>): string {
  const view = views.get(masterNameIn(line, 'monitor') ?? '');
  if (!view) return line;
  // Without a failover, a name still stands for the address that the sentinel has resolved it to.
  const [, , , host = ''] = line.trim().split(/\s+/);
  const keepsHostname =
    view.configEpoch === 0 && !isIpAddress(host) && host !== 'localhost' && isIpAddress(view.masterIp);
  return `sentinel monitor ${view.masterName} ${keepsHostname ? host : view.masterIp} ${view.masterPort} ${view.quorum}`;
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
    const kind = to.intended === 'sentinel' ? 'voting' : 'monitoring';
    return to.id !== sentinel.id && isLinkBlockedBySettings({ kind, from: sentinel, to }, snapshot);
  };
  const unreachableIds = new Set(snapshot.nodes.filter(isUnreachable).map(({ id }) => id));
  return {
    what: text('{0} knows the master, all replicas and all sentinels', sentinel.name),
    withinMs: DISCOVERY_TIMEOUT_MS,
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
const respondingSentinels = ({ nodes }: TopologySnapshot, ids?: readonly string[]): NodeSnapshot[] =>
  nodes.filter((n) => n.answer.kind === 'sentinel' && (ids === undefined || ids.includes(n.id)));

/** A sentinel's view of the master with that name; undefined if it does not answer or does not monitor it. */
const sentinelViewOf = (node: NodeSnapshot | undefined, masterName: string): SentinelView | undefined =>
  node && sentinelViewsOf(node).find((v) => v.masterName === masterName);

function findLatestSentinelView(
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
    ? snapshot.nodes.find((n) => n.answer.kind === 'data' && n.answer.server.runId === view.masterRunId)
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

type SentinelSettingRepair = RepairOf<'setQuorum' | 'setSentinelTimes' | 'setSentinelPassword'>;

/** A sentinel reports a changed setting immediately, and we poll every second. */
const SETTING_TIMEOUT_MS = 10_000;

/** Before Redis 7.0, a sentinel logs in with a new password only when it connects again, which a reset makes it do. */
const needsResetForPassword = ({ answer }: NodeSnapshot): boolean =>
  answer.kind === 'sentinel' && serverLacks(answer.server, 'sentinelReconnectsOnNewPassword');

/** Changes settings of a monitored master on each sentinel. */
export function planSentinelSettings(
  repair: SentinelSettingRepair,
  snapshot: TopologySnapshot,
): RepairPlanResult {
  const sentinels = respondingSentinels(snapshot, repair.sentinels);
  const sentinelNotMonitoring = sentinels.find((sentinel) => !sentinelViewOf(sentinel, repair.masterName));
  if (sentinelNotMonitoring)
    return refuseRepair(text('{0} does not monitor {1}', sentinelNotMonitoring.name, repair.masterName));
  if (sentinels.length === 0) return refuseForUnresponsiveSentinels(snapshot, repair.sentinels);
  const steps = sentinels.map(
    (sentinel): RepairStep => ({
      kind: 'command',
      what: text('{0} is set', sentinel.name),
      node: toNodeRef(sentinel),
      commands: [
        ...sentinelSetCommands(repair.masterName, sentinelOptionsFor(repair, sentinel)),
        ...(repair.kind === 'setSentinelPassword' && needsResetForPassword(sentinel)
          ? [sentinelResetCommand(repair.masterName)]
          : []),
      ],
      // Once a replica may have been promoted, a reset would leave two masters.
      unless: (latest) => {
        const state = findLatestSentinelView(latest, sentinel, repair.masterName)?.failoverState;
        return needsResetForPassword(sentinel) && state !== undefined && !isFailoverBeforePromotion(state)
          ? text('{0} is already failing over', sentinel.name)
          : undefined;
      },
      until: {
        what: text('{0} has the new settings', sentinel.name),
        withinMs: SETTING_TIMEOUT_MS,
        describeUnmet: (latest) => {
          const view = findLatestSentinelView(latest, sentinel, repair.masterName);
          return view && isSettingApplied(repair, view) ? undefined : `${sentinel.name}: not yet`;
        },
      },
    }),
  );
  const repairPlan = createRepairPlan(repair, steps);
  return repair.kind === 'setQuorum' ? requireChoiceForLowerQuorum(repair, repairPlan, snapshot) : repairPlan;
}

/**
 * A lower quorum hides that sentinels are missing, and lets each of those that are cut off start a failover. In a
 * topology that was created here we know them all, and the quorum that the user wanted.
 */
function requireChoiceForLowerQuorum(
  { quorum, masterName, sentinels }: RepairOf<'setQuorum'>,
  repairPlan: RepairPlan,
  snapshot: TopologySnapshot,
): RepairPlanResult {
  const currentQuorum = Math.max(
    ...respondingSentinels(snapshot, sentinels).map(
      (sentinel) => sentinelViewOf(sentinel, masterName)?.quorum ?? 0,
    ),
  );
  const { spec, nodes } = snapshot;
  const majority = majorityOf(nodes.filter(({ intended }) => intended === 'sentinel').length);
  const isSafeQuorum = spec?.shape === 'sentinel' && (quorum === spec.quorum || quorum >= majority);
  if (quorum >= currentQuorum || isSafeQuorum) return repairPlan;
  return {
    kind: 'choose',
    question: text(
      'With a lower quorum, fewer sentinels are needed to declare the master down. Adding sentinels is safer.',
    ),
    strategies: [
      {
        name: 'lower-quorum',
        label: text('Lower the quorum from {0} to {1}', currentQuorum, quorum),
        plan: repairPlan,
      },
    ],
  };
}

function sentinelOptionsFor(repair: SentinelSettingRepair, sentinel: NodeSnapshot): ConfigValues {
  switch (repair.kind) {
    case 'setQuorum':
      return { quorum: String(repair.quorum) };
    case 'setSentinelTimes':
      return {
        'down-after-milliseconds': String(repair.downAfterMs),
        'failover-timeout': String(repair.failoverTimeoutMs),
      };
    case 'setSentinelPassword':
      // The password belongs to the default user, so a configured user name must be removed.
      return {
        ...(hasAuthUser(sentinel, repair.masterName) && { 'auth-user': '' }),
        'auth-pass': PASSWORD_PLACEHOLDER,
      };
  }
}

const hasAuthUser = ({ evidence }: NodeSnapshot, masterName: string): boolean =>
  evidence?.file?.logins.some(({ name, user }) => name === masterName && user !== undefined) ?? false;

function isSettingApplied(repair: SentinelSettingRepair, view: SentinelView): boolean {
  switch (repair.kind) {
    case 'setQuorum':
      return view.quorum === repair.quorum;
    case 'setSentinelTimes':
      return view.downAfterMs === repair.downAfterMs;
    case 'setSentinelPassword':
      // Sentinels never reveal the password. It is right if the sentinel no longer considers the master down.
      return view.flags.join() === 'master';
  }
}

const refuseForUnresponsiveSentinels = (
  snapshot: TopologySnapshot,
  ids: readonly string[],
): RepairPlanResult => refuseAsNotResponding(text('No sentinel is responding'), ids, snapshot);
