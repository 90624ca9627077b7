import { isAddress, isLocalhost } from '../../../core/model/addresses/addresses';
import { namesOf } from '../../../core/model/node-names';
import type { NodeRef } from '../../../core/model/node-ref';
import { GLOBAL_SENTINEL_SETTINGS } from '../../../core/model/parse/sentinel';
import { majorityOf } from '../../../core/model/sizes';
import type { NodeSnapshot, SentinelView, TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import {
  dataNodes,
  mastersOf,
  nodeAt,
  onlyMaster,
  seenByMaster,
  viewsOf,
} from '../../../core/model/topology';
import { nodeRef, type RedisCommand } from '../../../topologies/failover/failover-plan';
import { failingOver } from '../../../topologies/failover/plan-failover';
import { isBeforePromotion, resetCommand } from '../../../topologies/failover/sentinel-reset';
import { cannotComeUp } from '../../links/check-link';
import { notResponding, wakeSteps } from './by-hand';
import {
  hostnameOf,
  masterPlace,
  noRepair,
  type Planned,
  plan,
  type RepairOf,
  type RepairPlan,
  unknownAddress,
  withRemarks,
} from './repair-plan';
import { type CommandStep, PASSWORD, type RepairStep, type Settings } from './repair-step';
import { type Condition, waitAtEnd } from './step-condition';

/**
 * Makes these sentinels forget what they monitor and monitor the current master instead. All forget before the first is
 * told again, because one that still has the old view, with its higher epoch, would pass it on to the others.
 */
export function planMonitorAnew(repair: RepairOf<'monitorMaster'>, snapshot: TopologySnapshot): Planned {
  const { masterName } = repair;
  const sentinels = sentinelNodes(snapshot, repair.sentinels);
  if (sentinels.length === 0) return noSentinelResponds(snapshot, repair.sentinels);
  const obstacle = sentinelObstacle(snapshot) ?? wouldPromoteAnother(snapshot, masterName, repair.sentinels);
  if (obstacle) return noRepair(obstacle);
  const master = onlyMaster(snapshot);
  if (!master) return noRepair(text('No master is responding'), undefined, wakeSteps(dataNodes(snapshot)));
  const at = placeToMonitor(snapshot, master);
  if (at.ip === '') return unknownAddress(at.name);
  const model = settingsOf(snapshot, repair);
  const forget = sentinels.flatMap((s) => removal(s, masterName));
  const learn = sentinels.map((s) =>
    monitoring(s, masterName, at, sentinelViewOf(s, masterName) ?? model, snapshot),
  );
  // Sentinels discover each other only once they monitor the same master, so wait after the last one, not after each.
  const waits = sentinels.map((s) => knowsAll(s, masterName, at, snapshot));
  const allKnow: Condition = {
    what: text('All sentinels know the master, all replicas and each other'),
    withinMs: KNOWS_MS,
    lacks: (now) => waits.map(({ lacks }) => lacks(now)).find(Boolean),
  };
  const resets = forget.length > 0 && snapshot.origin === 'discovered';
  const planned = plan(
    repair,
    [...forget, ...waitAtEnd(learn, allKnow)],
    resets ? [settingsAreReset(masterName)] : [],
  );
  // Sentinels demote a master that returns only if they remember it.
  const remarks = snapshot.nodes
    .filter((node) => node.container?.state === 'exited')
    .filter((node) =>
      sentinelNodes(snapshot).every((s) => namedMaster(snapshot, sentinelViewOf(s, masterName)) === node),
    )
    .map(({ name }) => text('{0} may come back as a second master. If it does, make it a replica', name));
  const { masterIp = '', masterPort } =
    sentinels.map((s) => sentinelViewOf(s, masterName)).find(Boolean) ?? {};
  if (isLocalhost(masterIp) && !isLocalhost(at.ip) && masterPort === master.container?.publishedPort)
    remarks.push(
      text(
        'Clients on the Docker host are sent to {0} instead of the published port. With Docker Desktop they cannot reach it, and then need the settings that the diagnosis gives',
        at.ip,
      ),
    );
  return remarks.length > 0 ? withRemarks(planned, remarks) : planned;
}

export const settingsAreReset = (masterName: string): Text =>
  text(
    'Settings for {0} that are not shown here, such as parallel-syncs and scripts, are reset.',
    masterName,
  );

/** Sentinels that announce names go on doing so. The others may not resolve names, even if the replicas use one. */
function placeToMonitor(snapshot: TopologySnapshot, master: NodeSnapshot): NodeRef {
  const place = masterPlace(snapshot, master);
  const named = snapshot.nodes.flatMap(viewsByHostname);
  if (named.length === 0) return isAddress(place.ip) ? place : nodeRef(master);
  const working = named.find(
    (view) => view.flags.join() === 'master' && namedMaster(snapshot, view) === master,
  );
  return { ...place, ip: working?.masterIp ?? hostnameOf(master), port: working?.masterPort ?? master.port };
}

const viewsByHostname = (node: NodeSnapshot): SentinelView[] =>
  viewsOf(node).filter(({ masterIp }) => masterIp !== '' && !isAddress(masterIp));

const USE_HOSTNAMES: readonly RedisCommand[] = [
  ['SENTINEL', 'CONFIG', 'SET', 'resolve-hostnames', 'yes'],
  ['SENTINEL', 'CONFIG', 'SET', 'announce-hostnames', 'yes'],
];

/** The settings for sentinels that have none: those of a sentinel outside the repair, if there is one. */
function settingsOf(snapshot: TopologySnapshot, repair: RepairOf<'monitorMaster'>): SentinelView | undefined {
  const { masterName, sentinels: doubted } = repair;
  const views = (nodes: readonly NodeSnapshot[]) => nodes.flatMap((n) => sentinelViewOf(n, masterName) ?? []);
  return views(snapshot.nodes.filter((n) => !doubted.includes(n.id)))[0] ?? views(snapshot.nodes)[0];
}

export function removal(sentinel: NodeSnapshot, masterName: string): CommandStep[] {
  if (!sentinelViewOf(sentinel, masterName)) return [];
  return [
    {
      kind: 'command',
      what: text('{0} forgets {1}', sentinel.name, masterName),
      node: nodeRef(sentinel),
      commands: [['SENTINEL', 'REMOVE', masterName]],
      unless: sentinelObstacle,
    },
  ];
}

const setCommands = (masterName: string, settings: Settings): RedisCommand[] =>
  Object.entries(settings).map(([option, value]) => ['SENTINEL', 'SET', masterName, option, value]);

export function monitoring(
  sentinel: NodeSnapshot,
  masterName: string,
  at: NodeRef,
  settings: SentinelView | undefined,
  snapshot: TopologySnapshot,
): CommandStep {
  const count = snapshot.nodes.filter(({ intended }) => intended === 'sentinel').length;
  const timeout = [sentinel, ...snapshot.nodes]
    .flatMap(({ evidence }) => evidence?.monitored ?? [])
    .find(({ name }) => name === masterName)?.failoverTimeoutMs;
  const isOpen = onlyMaster(snapshot)?.evidence?.config?.access.unnamed === 'open';
  const quorum = settings?.quorum ?? majorityOf(count);
  return {
    kind: 'command',
    what: text('{0} monitors {1}', sentinel.name, at.name),
    node: nodeRef(sentinel),
    commands: [
      ...(isAddress(at.ip) || viewsByHostname(sentinel).length > 0 ? [] : USE_HOSTNAMES),
      ['SENTINEL', 'MONITOR', masterName, at.ip, String(at.port), String(quorum)],
      ...setCommands(masterName, {
        ...(settings && { 'down-after-milliseconds': String(settings.downAfterMs) }),
        ...(timeout && { 'failover-timeout': String(timeout) }),
      }),
    ],
    withPassword: isOpen ? [] : setCommands(masterName, { 'auth-pass': PASSWORD }),
  };
}

export const resetStep = (sentinel: NodeSnapshot, masterName: string): CommandStep => ({
  kind: 'command',
  what: text('{0} forgets the replicas and the other sentinels, and discovers them again', sentinel.name),
  node: nodeRef(sentinel),
  commands: [resetCommand(masterName)],
});

/** Recommended pause between two sentinels (Redis documentation, "Adding or removing Sentinels"). ms */
const BETWEEN_MS = 30_000;

/** Resets one sentinel after another, waiting each time until it has rediscovered all live replicas and sentinels. */
export function planResetSentinels(repair: RepairOf<'resetSentinels'>, snapshot: TopologySnapshot): Planned {
  const { masterName } = repair;
  const sentinels = sentinelNodes(snapshot, repair.sentinels).filter((s) => sentinelViewOf(s, masterName));
  if (sentinels.length === 0) return noSentinelResponds(snapshot, repair.sentinels);
  const obstacle = resetObstacle(snapshot, masterName);
  if (obstacle) return noRepair(obstacle);
  const steps = sentinels.map((s, i): RepairStep => {
    const view = sentinelViewOf(s, masterName);
    const master = { ...nodeRef(s), ip: view?.masterIp ?? '', port: view?.masterPort ?? 0 };
    return {
      ...resetStep(s, masterName),
      unless: (now) => resetObstacle(now, masterName),
      until: knowsAll(s, masterName, master, snapshot),
      ...(i < sentinels.length - 1 ? { restMs: BETWEEN_MS } : {}),
    };
  });
  const pause = text(
    'A sentinel does not take part in failovers until it has rediscovered the nodes. The other sentinels still do.',
  );
  return { ...plan(repair, steps, [pause]), routine: [pause] };
}

/** A sentinel that monitors a node other than the master would discover the wrong replicas and promote one of them. */
function resetObstacle(snapshot: TopologySnapshot, masterName: string): Text | undefined {
  const general = sentinelObstacle(snapshot);
  if (general) return general;
  const master = onlyMaster(snapshot);
  for (const s of sentinelNodes(snapshot)) {
    const view = sentinelViewOf(s, masterName);
    if (view && namedMaster(snapshot, view)?.id !== master?.id)
      return text(
        '{0} does not monitor {1}: resolve the disagreement between the sentinels first',
        s.name,
        master?.name ?? '',
      );
  }
  return undefined;
}

/** What a running sentinel knows but could not save. */
interface Unsaved {
  readonly myId: string;
  readonly views: readonly SentinelView[];
}

/**
 * Rewrites a sentinel's configuration file for its new location. If the file monitors exactly one master, settings for
 * any other name are changed to that one, because the server does not start with unknown names. It also adds what the
 * sentinel has learned but could not save: the current master, its epoch, and the sentinel's own id, by which the
 * others know it.
 */
export function moveSentinelFile(content: string, unsaved: Unsaved | undefined): string {
  const lines = content.split(/\r?\n/);
  const monitored = new Set(lines.flatMap((l) => nameIn(l, 'monitor') ?? []));
  const [only] = monitored.size === 1 ? monitored : [];
  const views = new Map((unsaved?.views ?? []).map((v) => [v.masterName, v]));
  const kept = lines
    .filter((l) => !(unsaved?.myId && /^\s*sentinel\s+myid\b/i.test(l)))
    .filter((l) => !views.has(nameIn(l, 'config-epoch') ?? ''))
    .map((l) => withName(l, monitored, only))
    .map((l) => withMaster(l, views));
  while (kept.at(-1)?.trim() === '') kept.pop();
  const id = unsaved?.myId ? [`sentinel myid ${unsaved.myId}`] : [];
  const epochs = [...views.values()].map((v) => `sentinel config-epoch ${v.masterName} ${v.configEpoch}`);
  return [...id, ...kept, ...epochs, ''].join('\n');
}

/** The master name in a line with the given setting. */
function nameIn(line: string, setting: string): string | undefined {
  const m = /^\s*sentinel\s+(\S+)\s+(\S+)/i.exec(line);
  return m?.[1]?.toLowerCase() === setting ? m[2] : undefined;
}

function withName(line: string, monitored: ReadonlySet<string>, only: string | undefined): string {
  const m = /^(\s*sentinel\s+)(\S+)(\s+)(\S+)(.*)$/i.exec(line);
  const [, begin = '', setting = '', space = ' ', name = '', rest = ''] = m ?? [];
  if (!m || only === undefined || GLOBAL_SENTINEL_SETTINGS.has(setting.toLowerCase()) || monitored.has(name))
    return line;
  return `${begin}${setting}${space}${only}${rest}`;
}

function withMaster(line: string, views: ReadonlyMap<string, SentinelView>): string {
  const view = views.get(nameIn(line, 'monitor') ?? '');
  if (!view) return line;
  // Without a failover, a name still stands for the address that the sentinel has resolved it to.
  const [, , , host = ''] = line.trim().split(/\s+/);
  const keepsName =
    view.configEpoch === 0 && !isAddress(host) && host !== 'localhost' && isAddress(view.masterIp);
  return `sentinel monitor ${view.masterName} ${keepsName ? host : view.masterIp} ${view.masterPort} ${view.quorum}`;
}

/** Sentinels send INFO to the master every 10 s and hello messages every 2 s. ms */
const KNOWS_MS = 40_000;

/**
 * Met once a sentinel monitors the master at this address and knows its replicas and the other sentinels. Those that
 * another fault keeps it from are not waited for: the check of the result reports them.
 */
function knowsAll(
  sentinel: NodeSnapshot,
  masterName: string,
  master: NodeRef,
  snapshot: TopologySnapshot,
): Condition {
  const isKeptFrom = (to: NodeSnapshot): boolean => {
    const kind = to.intended === 'sentinel' ? 'voting' : 'monitoring';
    return to.id !== sentinel.id && cannotComeUp({ kind, from: sentinel, to }, snapshot);
  };
  const keptFrom = new Set(snapshot.nodes.filter(isKeptFrom).map(({ id }) => id));
  return {
    what: text('{0} knows the master, all replicas and all sentinels', sentinel.name),
    withinMs: KNOWS_MS,
    lacks: (now) => {
      const view = viewIn(now, sentinel, masterName);
      if (!view) return `${sentinel.name} does not know ${masterName}`;
      if (view.masterIp !== master.ip || view.masterPort !== master.port)
        return `${sentinel.name} watches ${view.masterIp}:${view.masterPort}`;
      const replicas = now.nodes.filter((n) => !keptFrom.has(n.id) && seenByMaster(n, now)).length;
      const peers =
        sentinelNodes(now).filter((n) => !keptFrom.has(n.id) && sentinelViewOf(n, masterName)).length - 1;
      if (view.replicas.length < replicas || view.otherSentinels.length < peers)
        return `${sentinel.name} knows ${view.replicas.length} of ${replicas} replicas and ${view.otherSentinels.length} of ${peers} sentinels`;
      return view.flags.join() === 'master' ? undefined : `${sentinel.name}: ${view.flags.join()}`;
    },
  };
}

/** The responding sentinels; if ids are given, only those. */
const sentinelNodes = ({ nodes }: TopologySnapshot, ids?: readonly string[]): NodeSnapshot[] =>
  nodes.filter((n) => n.answer.kind === 'sentinel' && (ids === undefined || ids.includes(n.id)));

/** A sentinel's view of the master with that name; undefined if it does not answer or does not monitor it. */
const sentinelViewOf = (node: NodeSnapshot | undefined, masterName: string): SentinelView | undefined =>
  node && viewsOf(node).find((v) => v.masterName === masterName);

function viewIn(now: TopologySnapshot, { id }: NodeSnapshot, masterName: string): SentinelView | undefined {
  const node = now.nodes.find((n) => n.id === id);
  return sentinelViewOf(node, masterName);
}

/** The node that a sentinel considers master, by run id, or by address if it has no run id yet. */
function namedMaster(snapshot: TopologySnapshot, view: SentinelView | undefined): NodeSnapshot | undefined {
  if (!view) return undefined;
  const byRunId = view.masterRunId
    ? snapshot.nodes.find((n) => n.answer.kind === 'data' && n.answer.server.runId === view.masterRunId)
    : undefined;
  return byRunId ?? nodeAt(snapshot, view.masterIp, view.masterPort);
}

/**
 * Why the sentinels' state must not be changed now: a running failover would be cut short, and without exactly one
 * master it is unclear what they should monitor.
 */
function sentinelObstacle(snapshot: TopologySnapshot): Text | undefined {
  const busy = failingOver(snapshot);
  if (busy !== undefined) return text('{0} is failing over: wait until the failover has finished', busy);
  if (onlyMaster(snapshot)) return undefined;
  const masters = mastersOf(snapshot);
  return masters.length === 0
    ? text('No master is responding')
    : text('More than one node is master: {0}', namesOf(masters));
}

/**
 * Why only some of the sentinels must not be reset: if the others report a different master, their higher epoch wins,
 * and they make the reset ones promote that node. Undefined if they report the current master.
 */
function wouldPromoteAnother(
  snapshot: TopologySnapshot,
  masterName: string,
  touched: readonly string[],
): Text | undefined {
  const master = onlyMaster(snapshot);
  for (const node of snapshot.nodes) {
    const view = touched.includes(node.id) ? undefined : sentinelViewOf(node, masterName);
    if (!view || !master || namedMaster(snapshot, view)?.id === master.id) continue;
    return text(
      '{0} reports {1} as master instead of {2}, and the other sentinels would adopt that wrong master',
      node.name,
      `${view.masterIp}:${view.masterPort}`,
      master.name,
    );
  }
  return undefined;
}

type Setting = RepairOf<'setQuorum' | 'setSentinelTimes' | 'setSentinelPassword'>;

/** A sentinel reports a changed setting immediately, and we ask every second. ms */
const SET_MS = 10_000;

/** Before Redis 7.0, a sentinel logs in with a new password only when it connects again, which a reset makes it do. */
const keepsConnections = ({ answer }: NodeSnapshot): boolean =>
  answer.kind === 'sentinel' && Number.parseInt(answer.server.version, 10) < 7;

/** Changes settings of a monitored master on each sentinel. */
export function planSentinelSettings(repair: Setting, snapshot: TopologySnapshot): Planned {
  const sentinels = sentinelNodes(snapshot, repair.sentinels);
  const deaf = sentinels.find((s) => !sentinelViewOf(s, repair.masterName));
  if (deaf) return noRepair(text('{0} does not monitor {1}', deaf.name, repair.masterName));
  if (sentinels.length === 0) return noSentinelResponds(snapshot, repair.sentinels);
  const steps = sentinels.map(
    (s): RepairStep => ({
      kind: 'command',
      what: text('{0} is set', s.name),
      node: nodeRef(s),
      commands: [
        ...setCommands(repair.masterName, optionsOf(repair, s)),
        ...(repair.kind === 'setSentinelPassword' && keepsConnections(s)
          ? [resetCommand(repair.masterName)]
          : []),
      ],
      // Once a replica may have been promoted, a reset would leave two masters.
      unless: (now) => {
        const state = viewIn(now, s, repair.masterName)?.failoverState;
        return keepsConnections(s) && state !== undefined && !isBeforePromotion(state)
          ? text('{0} is already failing over', s.name)
          : undefined;
      },
      until: {
        what: text('{0} has the new settings', s.name),
        withinMs: SET_MS,
        lacks: (now) => {
          const view = viewIn(now, s, repair.masterName);
          return view && isSet(repair, view) ? undefined : `${s.name}: not yet`;
        },
      },
    }),
  );
  const planned = plan(repair, steps);
  return repair.kind === 'setQuorum' ? guardQuorum(repair, planned, snapshot) : planned;
}

/**
 * A lower quorum hides that sentinels are missing, and lets each of those that are cut off start a failover. In a
 * topology that was created here we know them all, and the quorum that the user wanted.
 */
function guardQuorum(
  { quorum, masterName, sentinels }: RepairOf<'setQuorum'>,
  planned: RepairPlan,
  snapshot: TopologySnapshot,
): Planned {
  const current = Math.max(
    ...sentinelNodes(snapshot, sentinels).map((s) => sentinelViewOf(s, masterName)?.quorum ?? 0),
  );
  const { spec, nodes } = snapshot;
  const majority = majorityOf(nodes.filter(({ intended }) => intended === 'sentinel').length);
  const isSafeQuorum = spec?.shape === 'sentinel' && (quorum === spec.quorum || quorum >= majority);
  if (quorum >= current || isSafeQuorum) return planned;
  return {
    kind: 'choose',
    question: text(
      'With a lower quorum, fewer sentinels are needed to declare the master down. Adding sentinels is safer.',
    ),
    ways: [
      {
        name: 'lower-quorum',
        label: text('Lower the quorum from {0} to {1}', current, quorum),
        plan: planned,
      },
    ],
  };
}

function optionsOf(repair: Setting, sentinel: NodeSnapshot): Settings {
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
      return { ...(logsInByName(sentinel, repair.masterName) && { 'auth-user': '' }), 'auth-pass': PASSWORD };
  }
}

const logsInByName = ({ evidence }: NodeSnapshot, masterName: string): boolean =>
  evidence?.file?.logins.some(({ name, user }) => name === masterName && user !== undefined) ?? false;

function isSet(repair: Setting, view: SentinelView): boolean {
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

const noSentinelResponds = (snapshot: TopologySnapshot, ids: readonly string[]): Planned =>
  notResponding(text('No sentinel is responding'), ids, snapshot);
