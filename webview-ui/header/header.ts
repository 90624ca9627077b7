import { isStopped } from '../../src/core/model/capabilities';
import { formatBytes } from '../../src/core/model/format';
import { isBeingRemoved } from '../../src/core/model/health/explained';
import { failoversInProgress } from '../../src/core/model/health/failover-progress';
import {
  isAboutToBecomeReplica,
  isBeingDemoted,
  summarizeNodeProblems,
} from '../../src/core/model/health/node-health';
import { isAlarm } from '../../src/core/model/health/shown-state';
import { observedPartitionOf } from '../../src/core/model/health/sides';
import { hidesFindings } from '../../src/core/model/manual-mode';
import { openSlots } from '../../src/core/model/slots/slot-owners';
import type { NodeAnswer, TopologyState } from '../../src/core/model/snapshot';
import { authoritativeMaster, lagBytes, observedRole } from '../../src/core/model/topology';
import { findLocationToWarnAbout } from '../../src/diagnosis/client-access/client-access';
import { currentStepIndex, isExperiment } from '../../src/learn/goals/exercise-steps';
import type { TopologyAction } from '../../src/protocol';
import {
  formatNumber,
  formatTimeOfDay,
  joinNames,
  localize,
  localizeAll,
  localizeDuration,
  t,
} from '../l10n';
import { migrationHeader } from '../migration/progress';
import { type Child, el, type VNode } from '../rendering/elements';
import { findingsButton } from '../side-panel/findings';
import { recentTakeover } from '../state/events';
import type { PageScene } from '../state/scene';
import { totalSparkline } from '../throughput-chart';
import { actionLabel } from '../widgets/action-labels';
import { textButton } from '../widgets/controls';
import { type IconName, icon } from '../widgets/icons';
import { connectCell } from './connect';
import { drillHeader } from './drill';
import { exerciseSentence, taskInHeader } from './exercise';
import { lossLine } from './loss';
import { partitionHeader } from './partition';
import { figureCell, type HeaderContent, type HeaderTone, textCells } from './parts';

const ICONS_BY_TONE: Readonly<Record<HeaderTone, IconName>> = {
  ok: 'pass-filled',
  warning: 'warning',
  error: 'error',
  outage: 'error',
  busy: 'sync',
  off: 'circle-large',
};

/** The current state: one sentence and one row of figures. It only grows if its words need more lines. */
export function stateHeader(scene: PageScene): VNode {
  const {
    tone,
    iconName = ICONS_BY_TONE[tone],
    sentence,
    title = sentence,
    aside = [],
    cells,
  } = headerContent(scene);
  const loss = lossLine(scene);
  // The servers are well again, but a check mark would say that nothing has happened.
  const hasLossDespiteOk = loss !== undefined && tone === 'ok';
  return el(
    'section',
    { key: 'header', class: `header ${hasLossDespiteOk ? 'warning' : tone}`, 'aria-label': t('State') },
    icon(hasLossDespiteOk ? ICONS_BY_TONE.warning : iconName, 'sign'),
    el('p', { key: 'says', class: 'says', role: 'status', title }, sentence),
    el('div', { key: 'aside', class: 'aside' }, ...aside),
    cells,
    loss,
  );
}

function headerContent(scene: PageScene): HeaderContent {
  const { snapshot, engineProblem, asOf, outage, health } = scene;
  const fullSentence = localize(health.sentence);
  if (engineProblem)
    return {
      tone: 'off',
      sentence: localize(engineProblem),
      aside: [actionButton('refreshEngine', scene, 'primary')],
      cells: textCells(
        [t('Last update'), formatTimeOfDay(asOf)],
        [t('What to do'), t('Start Docker, or check your connection to it.')],
      ),
    };
  if (isBeingRemoved(snapshot)) return { tone: 'busy', sentence: fullSentence, cells: textCells() };
  if (snapshot.state !== 'complete') return unfinishedHeader(snapshot.state, scene);
  if (scene.runningDrill) return drillHeader(scene.runningDrill, scene);
  const split = observedPartitionOf(snapshot);
  // In an exercise, the step says what to do next.
  const healButtonKind = currentStepIndex(snapshot) === undefined ? 'primary' : 'second';
  if (split) return partitionHeader(split, actionButton('heal', scene, healButtonKind), scene);
  const migrationContent = migrationHeader(
    hidesFindings(snapshot) || isExperiment(snapshot) ? [] : openSlots(snapshot),
    scene,
  );
  if (migrationContent)
    return scene.migration.progress ? withProblem(migrationContent, scene) : migrationContent;
  if (outage) {
    const { since, sentence, clientImpact, lostMaster, isFailingOver } = outage;
    // Starting a master does not help if its log says why it cannot run.
    const exitFinding = scene.findings.find(
      ({ brief, nodes }) => brief && lostMaster && nodes.includes(lostMaster.id),
    );
    const cause = exitFinding?.what ?? outage.cause;
    const whatToDo =
      exitFinding?.remedy.kind === 'advice' && !isFailingOver ? exitFinding.remedy.text : outage.whatToDo;
    const clientsSeeCell = [t('What clients see'), localize(clientImpact)] as const;
    const elapsed = since !== undefined && localizeDuration(Math.max(0, asOf - since));
    return {
      tone: 'outage',
      sentence: localize(sentence),
      title: fullSentence,
      aside: [elapsed && el('span', { key: 'count', class: 'count' }, elapsed), findingsButton(scene)],
      cells: hidesFindings(snapshot)
        ? textCells(clientsSeeCell)
        : textCells(
            [
              since === undefined ? t('What happened') : t('What happened at {0}', formatTimeOfDay(since)),
              localize(cause),
            ],
            clientsSeeCell,
            ...(isExperiment(snapshot) ? [] : [[t('What to do'), localize(whatToDo)] as const]),
          ),
    };
  }
  if (scene.doing && !snapshot.joining?.length)
    return {
      tone: 'busy',
      sentence: fullSentence,
      aside: [findingsButton(scene), liveBadge(scene)],
      cells: figures(scene),
    };
  const [failover] = failoversInProgress(snapshot);
  const master = scene.structure.shards[0]?.master;
  const isDisturbed = scene.isInTransition && isAlarm(health.level);
  if (
    !isDisturbed &&
    failover &&
    master &&
    failover.masterName !== master.name &&
    snapshot.shape !== 'cluster'
  )
    return {
      tone: 'busy',
      sentence: t('{0} is now master; the other nodes are being reconfigured', master.name),
      title: fullSentence,
      aside: [findingsButton(scene), liveBadge(scene)],
      cells: figures(scene),
    };
  const addition = additionHeader(scene);
  if (addition) return addition;
  const state = {
    tone: health.level === 'pending' ? 'busy' : health.level,
    sentence:
      health.level === 'ok'
        ? healthySummary(scene)
        : afterTakeover(scene, describeWorstProblem(scene, fullSentence)),
    title: fullSentence,
  } as const;
  if (isStopped(snapshot))
    return {
      ...state,
      aside: [findingsButton(scene), actionButton('startAll', scene, 'primary')],
      cells: textCells(
        [t('What clients see'), t('No node accepts connections')],
        [t('What to do'), t('Start all nodes')],
      ),
    };
  const step = exerciseSentence(scene);
  // A check mark would promise that the user's program works. In an exercise, the console is the client.
  const areClientsBlocked = health.level === 'ok' && findLocationToWarnAbout(scene.access) !== undefined;
  return {
    ...state,
    ...(areClientsBlocked && (snapshot.exercise ? { iconName: 'lightbulb' } : { tone: 'warning' })),
    ...(step && { sentence: step }),
    ...(step && state.tone === 'busy' && { iconName: 'lightbulb' }),
    aside: [findingsButton(scene), liveBadge(scene)],
    cells: figures(scene),
  };
}

/** The header of an operation keeps its progress and its buttons, but a problem comes first. */
function withProblem(operationHeader: HeaderContent, scene: PageScene): HeaderContent {
  const { health, outage } = scene;
  if (health.level !== 'warning' && health.level !== 'error') return operationHeader;
  const title = localize(health.sentence);
  return {
    ...operationHeader,
    tone: outage ? 'outage' : health.level,
    sentence: outage ? localize(outage.sentence) : describeWorstProblem(scene, title),
    title,
    aside: [findingsButton(scene), ...(operationHeader.aside ?? [])],
  };
}

/**
 * Nodes being added, or left over from an interrupted addition. They are not members yet, so nothing else on the page
 * shows them. An interrupted addition takes precedence over problems that it may have caused.
 */
function additionHeader(scene: PageScene): HeaderContent | undefined {
  const { snapshot, health, pageActions, runningAction } = scene;
  const joining = snapshot.joining ?? [];
  const [first] = joining;
  if (!first) return undefined;
  const names = joinNames(joining.map((n) => n.name));
  if (joining.every((n) => n.state === 'joining'))
    return health.level === 'ok' || scene.doing
      ? {
          tone: 'busy',
          sentence: t('Being added: {0}', names),
          aside: [liveBadge(scene)],
          cells: figures(scene),
        }
      : undefined;
  if (health.level !== 'ok' && health.level !== 'warning') return undefined;
  const remove = () => pageActions.call({ name: 'node', node: first.id, action: 'removeNode' });
  return {
    tone: 'warning',
    sentence: t('{0} was not fully added', names),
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
  { pageActions, runningAction }: PageScene,
  kind: 'primary' | 'second' = 'second',
): VNode =>
  textButton(actionLabel(action), () => pageActions.call({ name: 'topology', action }), {
    kind,
    disabled: runningAction()?.kind === 'running',
  });

/** Puts the news of a failover first while the old master is still down. */
function afterTakeover({ events, asOf, snapshot, findings, healthOf }: PageScene, problem: string): string {
  const takeover = recentTakeover(events, asOf)?.takeover;
  const [oldMaster, newMaster] = [takeover?.from, takeover?.to].map((id) =>
    snapshot.nodes.find((n) => n.id === id),
  );
  if (!oldMaster || !newMaster || oldMaster.answer.kind === 'data' || observedRole(newMaster) !== 'master')
    return problem;
  const isOnlyProblem =
    findings.every(({ severity }) => severity === 'info') &&
    snapshot.nodes.every((node) => node === oldMaster || healthOf(node).level === 'ok');
  return isOnlyProblem
    ? t('{0} took over from {1}, which is down', newMaster.name, oldMaster.name)
    : t('{0} took over; {1}', newMaster.name, problem);
}

/** The worst problem; the side panel lists all of them. */
const describeWorstProblem = (
  { findings, health, snapshot, isExplained }: PageScene,
  fullSentence: string,
): string => {
  if (isExplained) return fullSentence;
  const [worst] = findings.filter((f) => f.severity !== 'info');
  if (worst && health.level !== 'off') return localize(worst.what);
  const demoted = snapshot.nodes.find((node) => isAboutToBecomeReplica(node, snapshot));
  if (demoted)
    return t(
      '{0} is master, {1} will become a replica shortly',
      authoritativeMaster(snapshot)?.name ?? '',
      demoted.name,
    );
  const nodeProblems =
    health.level === 'warning' ? summarizeNodeProblems(snapshot.nodes, snapshot).texts : [];
  return localizeAll(nodeProblems, '; ') || fullSentence;
};

/** A healthy topology in one sentence. */
function healthySummary({ snapshot, structure }: PageScene): string {
  const { nodes } = snapshot;
  const queriedCount = nodes.filter(({ answer }) => answer.kind !== 'notAsked').length;
  if (queriedCount < nodes.length)
    return t('No problems found; only {0} of {1} nodes could be queried', queriedCount, nodes.length);
  const hasReplicas = structure.shards.some((s) => s.replicas.length > 0);
  const master = structure.shards[0]?.master?.name ?? '';
  switch (snapshot.shape) {
    case 'cluster':
      return hasReplicas ? t('All slots served, all replicas in sync') : t('All slots served');
    case 'sentinel':
      return t('{0} is master, and all sentinels agree', master);
    case 'replication':
      return hasReplicas ? t('{0} is master, all replicas in sync', master) : t('{0} is master', master);
  }
}

/**
 * A topology that is being created, or whose creation was interrupted. If containers are missing, it can only be
 * removed.
 */
function unfinishedHeader(state: Exclude<TopologyState, 'complete'>, scene: PageScene): HeaderContent {
  const sentence = localize(scene.health.sentence);
  switch (state) {
    case 'creating':
      return {
        tone: isAlarm(scene.health.level) ? 'warning' : 'busy',
        sentence,
        cells: textCells([t('What happens'), t('Nodes appear here as they start.')]),
      };
    case 'incomplete':
      return {
        tone: 'warning',
        sentence,
        aside: [actionButton('finishTopology', scene), actionButton('removeTopology', scene)],
        cells: textCells(
          [t('What happened'), t('A window was closed or disconnected while it was creating the topology.')],
          [t('What to do'), t('Finish creating the topology, or remove it.')],
        ),
      };
    case 'partial':
      if (scene.snapshot.missing)
        return {
          tone: 'warning',
          sentence,
          aside: [actionButton('startAll', scene, 'primary'), actionButton('removeTopology', scene)],
          cells: textCells(
            [t('What happened'), t('Containers were removed, but their volumes are still there.')],
            [t('What to do'), t('Start all nodes to recreate their containers with the existing data.')],
          ),
        };
      return {
        tone: 'warning',
        sentence,
        aside: [actionButton('removeTopology', scene)],
        cells: textCells(
          [t('What happened'), t('Creating the topology was interrupted, or containers were removed.')],
          [t('What to do'), t('Remove it, which deletes its data, and create it again.')],
        ),
      };
  }
}

const liveBadge = ({ snapshot }: PageScene): Child =>
  snapshot.nodes.some((n) => n.answer.kind === 'data' || n.answer.kind === 'sentinel') &&
  el(
    'span',
    { key: 'live', class: 'live', title: t('All values come from the nodes’ last replies.') },
    t('Live'),
  );

type DataNodeAnswer = Extract<NodeAnswer, { kind: 'data' }>;

/** Totals over the responding nodes; figures that none of them reports are left out. */
function figures(scene: PageScene): VNode {
  const task = taskInHeader(scene);
  if (task) return el('p', { key: 'task', class: 'task' }, task);
  const { snapshot } = scene;
  const responding = snapshot.nodes.flatMap((node) =>
    node.answer.kind === 'data' ? [{ node, answer: node.answer }] : [],
  );
  const answers = responding.map(({ answer }) => answer);
  const masters = responding
    .filter(({ node, answer }) => answer.replication.role === 'master' && !isBeingDemoted(node, snapshot))
    .map(({ answer }) => answer);
  const sum = (summed: readonly DataNodeAnswer[], read: (server: DataNodeAnswer['server']) => number) =>
    summed.reduce((total, { server }) => total + read(server), 0);
  const memories = answers.flatMap(({ server }) => server.usedMemory ?? []);
  const lags = responding.flatMap(({ node }) => lagBytes(node, snapshot) ?? []);
  // A replica that its master does not list has no known lag, and may be far behind.
  const replicaCount = answers.filter(({ replication }) => replication.role === 'replica').length;
  const lagCoverage = lags.length < replicaCount ? t('{0} of {1} replicas', lags.length, replicaCount) : '';
  return el(
    'dl',
    { key: 'figures', class: 'cells' },
    masters.length > 0 &&
      figureCell(
        t('Commands'),
        t('{0}/s', formatNumber(sum(masters, (s) => s.opsPerSecond))),
        '',
        totalSparkline(scene),
      ),
    lags.length > 0 && figureCell(t('Lag'), formatBytes(Math.max(...lags)), lagCoverage),
    masters.length > 0 && figureCell(t('Keys'), formatNumber(sum(masters, (s) => s.keys))),
    memories.length > 0 && figureCell(t('Memory'), formatBytes(memories.reduce((a, b) => a + b))),
    answers.length > 0 && figureCell(t('Clients'), formatNumber(sum(answers, (s) => s.connectedClients))),
    connectCell(scene),
  );
}
