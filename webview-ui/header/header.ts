import { isStopped } from '../../src/core/model/capabilities';
import { hidesFindings, isExperiment, openStep } from '../../src/core/model/exercise-steps';
import { formatBytes } from '../../src/core/model/format';
import { isBeingRemoved } from '../../src/core/model/health/explained';
import { failoverCourses } from '../../src/core/model/health/failover-progress';
import { isAboutToFollow, isBeingDemoted, troubles } from '../../src/core/model/health/node-health';
import { isAlarm } from '../../src/core/model/health/shown-state';
import { splitOf } from '../../src/core/model/health/sides';
import { openSlots } from '../../src/core/model/slots/slot-owners';
import type { Answer, TopologyState } from '../../src/core/model/snapshot';
import { lagBytes, observedRole, rightfulMaster } from '../../src/core/model/topology';
import { alarmingPlace } from '../../src/diagnosis/client-access/client-access';
import type { TopologyAction } from '../../src/protocol';
import { clock, duration, joinNames, localize, localizeAll, number, t } from '../l10n';
import { migrationHeader } from '../migration/progress';
import { type Child, el, type VNode } from '../rendering/elements';
import { findingsButton } from '../side-panel/findings';
import { recentTakeover } from '../state/events';
import type { Scene } from '../state/scene';
import { totalSparkline } from '../throughput-chart';
import { actionLabel } from '../widgets/action-labels';
import { textButton } from '../widgets/controls';
import { type IconName, icon } from '../widgets/icons';
import { connectCell } from './connect';
import { drillHeader } from './drill';
import { exerciseSentence, taskInHeader } from './exercise';
import { lossLine } from './loss';
import { partitionHeader } from './partition';
import { cell, type Header, type Tone, told } from './parts';

const SIGNS: Readonly<Record<Tone, IconName>> = {
  ok: 'pass-filled',
  warning: 'warning',
  error: 'error',
  outage: 'error',
  busy: 'sync',
  off: 'circle-large',
};

/** The current state: one sentence and one row of figures. It only grows if its words need more lines. */
export function header(scene: Scene): VNode {
  const { tone, sign = SIGNS[tone], says, title = says, aside = [], cells } = content(scene);
  const loss = lossLine(scene);
  // The servers are well again, but a check mark would say that nothing has happened.
  const isMarred = loss !== undefined && tone === 'ok';
  return el(
    'section',
    { key: 'header', class: `header ${isMarred ? 'warning' : tone}`, 'aria-label': t('State') },
    icon(isMarred ? SIGNS.warning : sign, 'sign'),
    el('p', { key: 'says', class: 'says', role: 'status', title }, says),
    el('div', { key: 'aside', class: 'aside' }, ...aside),
    cells,
    loss,
  );
}

function content(scene: Scene): Header {
  const { snapshot, trouble, asOf, outage, health } = scene;
  const whole = localize(health.sentence);
  if (trouble)
    return {
      tone: 'off',
      says: localize(trouble),
      aside: [actionButton('refreshEngine', scene, 'primary')],
      cells: told(
        [t('Last update'), clock(asOf)],
        [t('What to do'), t('Start Docker, or check your connection to it.')],
      ),
    };
  if (isBeingRemoved(snapshot)) return { tone: 'busy', says: whole, cells: told() };
  if (snapshot.state !== 'complete') return unfinished(snapshot.state, scene);
  if (scene.runningDrill) return drillHeader(scene.runningDrill, scene);
  const split = splitOf(snapshot);
  // In an exercise, the step says what to do next.
  const healing = openStep(snapshot) === undefined ? 'primary' : 'second';
  if (split) return partitionHeader(split, actionButton('heal', scene, healing), scene);
  const moving = migrationHeader(
    hidesFindings(snapshot) || isExperiment(snapshot) ? [] : openSlots(snapshot),
    scene,
  );
  if (moving) return scene.migration.progress ? withProblem(moving, scene) : moving;
  if (outage) {
    const { since, sentence, clientsSee, lost, isFailingOver } = outage;
    // Starting a master does not help if its log says why it cannot run.
    const exit = scene.findings.find(({ brief, nodes }) => brief && lost && nodes.includes(lost.id));
    const cause = exit?.what ?? outage.cause;
    const whatToDo = exit?.remedy.kind === 'advice' && !isFailingOver ? exit.remedy.text : outage.whatToDo;
    const seen = [t('What clients see'), localize(clientsSee)] as const;
    const elapsed = since !== undefined && duration(Math.max(0, asOf - since));
    return {
      tone: 'outage',
      says: localize(sentence),
      title: whole,
      aside: [elapsed && el('span', { key: 'count', class: 'count' }, elapsed), findingsButton(scene)],
      cells: hidesFindings(snapshot)
        ? told(seen)
        : told(
            [
              since === undefined ? t('What happened') : t('What happened at {0}', clock(since)),
              localize(cause),
            ],
            seen,
            ...(isExperiment(snapshot) ? [] : [[t('What to do'), localize(whatToDo)] as const]),
          ),
    };
  }
  if (scene.doing && !snapshot.joining?.length)
    return { tone: 'busy', says: whole, aside: [findingsButton(scene), live(scene)], cells: figures(scene) };
  const [course] = failoverCourses(snapshot);
  const master = scene.structure.shards[0]?.master;
  const isDisturbed = scene.isInTransition && isAlarm(health.level);
  if (!isDisturbed && course && master && course.of !== master.name && snapshot.shape !== 'cluster')
    return {
      tone: 'busy',
      says: t('{0} is now master; the other nodes are being reconfigured', master.name),
      title: whole,
      aside: [findingsButton(scene), live(scene)],
      cells: figures(scene),
    };
  const addition = addedNodes(scene);
  if (addition) return addition;
  const state = {
    tone: health.level === 'pending' ? 'busy' : health.level,
    says: health.level === 'ok' ? summary(scene) : afterTakeover(scene, troubleOf(scene, whole)),
    title: whole,
  } as const;
  if (isStopped(snapshot))
    return {
      ...state,
      aside: [findingsButton(scene), actionButton('startAll', scene, 'primary')],
      cells: told(
        [t('What clients see'), t('No node accepts connections')],
        [t('What to do'), t('Start all nodes')],
      ),
    };
  const step = exerciseSentence(scene);
  // A check mark would promise that the user's program works. In an exercise, the console is the client.
  const isShutOut = health.level === 'ok' && alarmingPlace(scene.access) !== undefined;
  return {
    ...state,
    ...(isShutOut && (snapshot.exercise ? { sign: 'lightbulb' } : { tone: 'warning' })),
    ...(step && { says: step }),
    ...(step && state.tone === 'busy' && { sign: 'lightbulb' }),
    aside: [findingsButton(scene), live(scene)],
    cells: figures(scene),
  };
}

/** The header of an operation keeps its progress and its buttons, but a problem comes first. */
function withProblem(busy: Header, scene: Scene): Header {
  const { health, outage } = scene;
  if (health.level !== 'warning' && health.level !== 'error') return busy;
  const title = localize(health.sentence);
  return {
    ...busy,
    tone: outage ? 'outage' : health.level,
    says: outage ? localize(outage.sentence) : troubleOf(scene, title),
    title,
    aside: [findingsButton(scene), ...(busy.aside ?? [])],
  };
}

/**
 * Nodes being added, or left over from an interrupted addition. They are not members yet, so nothing else on the page
 * shows them. An interrupted addition takes precedence over problems that it may have caused.
 */
function addedNodes(scene: Scene): Header | undefined {
  const { snapshot, health, act, runningAction } = scene;
  const joining = snapshot.joining ?? [];
  const [first] = joining;
  if (!first) return undefined;
  const names = joinNames(joining.map((n) => n.name));
  if (joining.every((n) => n.state === 'joining'))
    return health.level === 'ok' || scene.doing
      ? { tone: 'busy', says: t('Being added: {0}', names), aside: [live(scene)], cells: figures(scene) }
      : undefined;
  if (health.level !== 'ok' && health.level !== 'warning') return undefined;
  const remove = () => act.call({ name: 'node', node: first.id, action: 'removeNode' });
  return {
    tone: 'warning',
    says: t('{0} was not fully added', names),
    aside: [
      findingsButton(scene),
      actionButton('finishAddition', scene),
      textButton(actionLabel('removeNode'), remove, {
        kind: 'second',
        disabled: runningAction(first.id)?.kind === 'running',
      }),
    ],
    cells: figures(scene),
  };
}

const actionButton = (
  action: TopologyAction,
  { act, runningAction }: Scene,
  kind: 'primary' | 'second' = 'second',
): VNode =>
  textButton(actionLabel(action), () => act.call({ name: 'topology', action }), {
    kind,
    disabled: runningAction()?.kind === 'running',
  });

/** Puts the news of a failover first while the old master is still down. */
function afterTakeover({ events, asOf, snapshot, findings, healthOf }: Scene, trouble: string): string {
  const takeover = recentTakeover(events, asOf)?.takeover;
  const [old, heir] = [takeover?.from, takeover?.to].map((id) => snapshot.nodes.find((n) => n.id === id));
  if (!old || !heir || old.answer.kind === 'data' || observedRole(heir) !== 'master') return trouble;
  const isOnlyTrouble =
    findings.every(({ severity }) => severity === 'info') &&
    snapshot.nodes.every((node) => node === old || healthOf(node).level === 'ok');
  return isOnlyTrouble
    ? t('{0} took over from {1}, which is down', heir.name, old.name)
    : t('{0} took over; {1}', heir.name, trouble);
}

/** The worst problem; the side panel lists all of them. */
const troubleOf = ({ findings, health, snapshot, isExplained }: Scene, whole: string): string => {
  if (isExplained) return whole;
  const [worst] = findings.filter((f) => f.severity !== 'info');
  if (worst && health.level !== 'off') return localize(worst.what);
  const demoted = snapshot.nodes.find((node) => isAboutToFollow(node, snapshot));
  if (demoted)
    return t(
      '{0} is master, {1} will become a replica shortly',
      rightfulMaster(snapshot)?.name ?? '',
      demoted.name,
    );
  const nodes = health.level === 'warning' ? troubles(snapshot.nodes, snapshot).texts : [];
  return localizeAll(nodes, '; ') || whole;
};

/** A healthy topology in one sentence. */
function summary({ snapshot, structure }: Scene): string {
  const { nodes } = snapshot;
  const asked = nodes.filter(({ answer }) => answer.kind !== 'notAsked').length;
  if (asked < nodes.length)
    return t('No problems found; only {0} of {1} nodes could be queried', asked, nodes.length);
  const replicas = structure.shards.some((s) => s.replicas.length > 0);
  const master = structure.shards[0]?.master?.name ?? '';
  switch (snapshot.shape) {
    case 'cluster':
      return replicas ? t('All slots served, all replicas in sync') : t('All slots served');
    case 'sentinel':
      return t('{0} is master, and all sentinels agree', master);
    case 'replication':
      return replicas ? t('{0} is master, all replicas in sync', master) : t('{0} is master', master);
  }
}

/**
 * A topology that is being created, or whose creation was interrupted. If containers are missing, it can only be
 * removed.
 */
function unfinished(state: Exclude<TopologyState, 'complete'>, scene: Scene): Header {
  const says = localize(scene.health.sentence);
  switch (state) {
    case 'creating':
      return {
        tone: isAlarm(scene.health.level) ? 'warning' : 'busy',
        says,
        cells: told([t('What happens'), t('Nodes appear here as they start.')]),
      };
    case 'incomplete':
      return {
        tone: 'warning',
        says,
        aside: [actionButton('finishTopology', scene), actionButton('removeTopology', scene)],
        cells: told(
          [t('What happened'), t('A window was closed or disconnected while it was creating the topology.')],
          [t('What to do'), t('Finish creating the topology, or remove it.')],
        ),
      };
    case 'partial':
      if (scene.snapshot.missing)
        return {
          tone: 'warning',
          says,
          aside: [actionButton('startAll', scene, 'primary'), actionButton('removeTopology', scene)],
          cells: told(
            [t('What happened'), t('Containers were removed, but their volumes are still there.')],
            [t('What to do'), t('Start all nodes to recreate their containers with the existing data.')],
          ),
        };
      return {
        tone: 'warning',
        says,
        aside: [actionButton('removeTopology', scene)],
        cells: told(
          [t('What happened'), t('Creating the topology was interrupted, or containers were removed.')],
          [t('What to do'), t('Remove it, which deletes its data, and create it again.')],
        ),
      };
  }
}

const live = ({ snapshot }: Scene): Child =>
  snapshot.nodes.some((n) => n.answer.kind === 'data' || n.answer.kind === 'sentinel') &&
  el(
    'span',
    { key: 'live', class: 'live', title: t('All values come from the nodes’ last replies.') },
    t('Live'),
  );

type Data = Extract<Answer, { kind: 'data' }>;

/** Totals over the responding nodes; figures that none of them reports are left out. */
function figures(scene: Scene): VNode {
  const task = taskInHeader(scene);
  if (task) return el('p', { key: 'task', class: 'task' }, task);
  const { snapshot } = scene;
  const responding = snapshot.nodes.flatMap((node) =>
    node.answer.kind === 'data' ? [{ node, answer: node.answer }] : [],
  );
  const all = responding.map(({ answer }) => answer);
  const masters = responding
    .filter(({ node, answer }) => answer.replication.role === 'master' && !isBeingDemoted(node, snapshot))
    .map(({ answer }) => answer);
  const sum = (of: readonly Data[], read: (server: Data['server']) => number) =>
    of.reduce((total, { server }) => total + read(server), 0);
  const memories = all.flatMap(({ server }) => server.usedMemory ?? []);
  const lags = responding.flatMap(({ node }) => lagBytes(node, snapshot) ?? []);
  // One that its master does not list has no known lag, and may be far behind.
  const replicas = all.filter(({ replication }) => replication.role === 'replica').length;
  const counted = lags.length < replicas ? t('{0} of {1} replicas', lags.length, replicas) : '';
  return el(
    'dl',
    { key: 'figures', class: 'cells' },
    masters.length > 0 &&
      cell(t('Commands'), t('{0}/s', number(sum(masters, (s) => s.opsPerSecond))), '', totalSparkline(scene)),
    lags.length > 0 && cell(t('Lag'), formatBytes(Math.max(...lags)), counted),
    masters.length > 0 && cell(t('Keys'), number(sum(masters, (s) => s.keys))),
    memories.length > 0 && cell(t('Memory'), formatBytes(memories.reduce((a, b) => a + b))),
    all.length > 0 && cell(t('Clients'), number(sum(all, (s) => s.connectedClients))),
    connectCell(scene),
  );
}
