import { areAllNodesStopped } from '../../src/core/model/container-capabilities';
import { formatBytes } from '../../src/core/model/format';
import { isTopologyBeingRemoved } from '../../src/core/model/health/explained';
import { failoversInProgress } from '../../src/core/model/health/failover-progress';
import {
  isAboutToBecomeReplica,
  isBeingDemotedBySentinels,
  summarizeNodeProblems,
} from '../../src/core/model/health/node-health';
import { isWarningOrError } from '../../src/core/model/health/shown-state';
import { observedPartitionOf } from '../../src/core/model/health/sides';
import { hidesFindings } from '../../src/core/model/manual-mode';
import { openSlots } from '../../src/core/model/slots/slot-owners';
import type { PollResult, TopologyState } from '../../src/core/model/snapshot';
import { authoritativeMaster, lagBytes, observedRole } from '../../src/core/model/topology';
import { findClientLocationToWarnAbout } from '../../src/diagnosis/client-access/client-access';
import { currentStepIndex, isExperimentExercise } from '../../src/learn/goals/exercise-steps';
import type { PageTopologyAction } from '../../src/protocol';
import {
  formatLocalNumber,
  formatTimeOfDay,
  joinNames,
  localize,
  localizeAndJoin,
  localizeDuration,
  t,
} from '../l10n';
import { migrationHeader } from '../migration/progress';
import { el, type VNode, type VNodeChild } from '../rendering/elements';
import { findingsButton } from '../side-panel/findings';
import { findRecentFailover } from '../state/activity-entries';
import type { RenderContext } from '../state/render-context';
import { totalCommandsSparkline } from '../throughput-chart';
import { actionLabel } from '../widgets/action-labels';
import { connectionUnit } from '../widgets/connection-unit';
import { textButton } from '../widgets/controls';
import { type IconName, icon } from '../widgets/icons';
import { connectionAddressCell } from './connect';
import { drillHeader } from './drill';
import { exerciseHeadline, exerciseTaskText } from './exercise';
import { dataLossBanner } from './loss';
import { partitionHeader } from './partition';
import { type HeaderContent, type HeaderTone, labeledTextCells, labeledValueCell } from './parts';
import { observeHeaderHeights } from './sticky';

const ICONS_BY_TONE: Readonly<Record<HeaderTone, IconName>> = {
  ok: 'pass-filled',
  warning: 'warning',
  error: 'error',
  outage: 'error',
  busy: 'sync',
  off: 'circle-large',
};

/** The current state: one sentence and one row of figures. It only grows if its words need more lines. */
export function stateHeader(context: RenderContext): VNode {
  const {
    tone,
    iconName = ICONS_BY_TONE[tone],
    headline: sentence,
    tooltip: title = sentence,
    trailingControls = [],
    cells,
  } = headerContent(context);
  const lossBanner = dataLossBanner(context);
  // The servers are well again, but a check mark would say that nothing has happened.
  const hasLossDespiteOk = lossBanner !== undefined && tone === 'ok';
  return el(
    'section',
    {
      key: 'header',
      class: `header ${hasLossDespiteOk ? 'warning' : tone}`,
      'aria-label': t('State'),
      afterRender: observeHeaderHeights,
    },
    el(
      'div',
      { key: 'headline', class: 'headline' },
      icon(hasLossDespiteOk ? ICONS_BY_TONE.warning : iconName, 'sign'),
      el('p', { key: 'says', class: 'says', role: 'status', title }, sentence),
      el('div', { key: 'aside', class: 'aside' }, ...trailingControls),
    ),
    cells,
    lossBanner,
  );
}

function headerContent(context: RenderContext): HeaderContent {
  const { snapshot, engineProblem, snapshotTime, currentOutage: outage, health } = context;
  const fullSentence = localize(health.sentence);
  if (engineProblem)
    return {
      tone: 'off',
      headline: localize(engineProblem),
      trailingControls: [actionButton('refreshEngine', context, 'primary')],
      cells: labeledTextCells(
        [t('Last update'), formatTimeOfDay(snapshotTime)],
        [t('What to do'), t('Start Docker, or check your connection to it.')],
      ),
    };
  if (isTopologyBeingRemoved(snapshot))
    return { tone: 'busy', headline: fullSentence, cells: labeledTextCells() };
  if (snapshot.state !== 'complete') return unfinishedHeader(snapshot.state, context);
  if (context.runningDrill) return drillHeader(context.runningDrill, context);
  const partition = observedPartitionOf(snapshot);
  // In an exercise, the step says what to do next.
  const healButtonKind = currentStepIndex(snapshot) === undefined ? 'primary' : 'second';
  if (partition) return partitionHeader(partition, actionButton('heal', context, healButtonKind), context);
  const migrationContent = migrationHeader(
    hidesFindings(snapshot) || isExperimentExercise(snapshot) ? [] : openSlots(snapshot),
    context,
  );
  if (migrationContent)
    return context.migrationStatus.progress ? withProblem(migrationContent, context) : migrationContent;
  if (outage) {
    const { since, sentence, clientImpact, lostMaster, isFailingOver } = outage;
    // Starting a master does not help if its log says why it cannot run.
    const exitFinding = context.findings.find(
      ({ messageWithoutNodes: brief, nodes }) => brief && lostMaster && nodes.includes(lostMaster.id),
    );
    const cause = exitFinding?.what ?? outage.cause;
    const whatToDo =
      exitFinding?.remedy.kind === 'advice' && !isFailingOver ? exitFinding.remedy.text : outage.whatToDo;
    const clientsSeeCell = [t('What clients see'), localize(clientImpact)] as const;
    const elapsedLabel = since !== undefined && localizeDuration(Math.max(0, snapshotTime - since));
    return {
      tone: 'outage',
      headline: localize(sentence),
      tooltip: fullSentence,
      trailingControls: [
        elapsedLabel && el('span', { key: 'count', class: 'count' }, elapsedLabel),
        findingsButton(context),
      ],
      cells: hidesFindings(snapshot)
        ? labeledTextCells(clientsSeeCell)
        : labeledTextCells(
            [
              since === undefined ? t('What happened') : t('What happened at {0}', formatTimeOfDay(since)),
              localize(cause),
            ],
            clientsSeeCell,
            ...(isExperimentExercise(snapshot) ? [] : [[t('What to do'), localize(whatToDo)] as const]),
          ),
    };
  }
  if (context.operationTitle && !snapshot.joiningNodes?.length)
    return {
      tone: 'busy',
      headline: fullSentence,
      trailingControls: [findingsButton(context), liveBadge(context)],
      cells: totalsRow(context),
    };
  const [failover] = failoversInProgress(snapshot);
  const master = context.structure.shards[0]?.master;
  const hasAlarmInTransition = context.isSlotOwnershipInTransition && isWarningOrError(health.level);
  if (
    !hasAlarmInTransition &&
    failover &&
    master &&
    failover.masterName !== master.name &&
    snapshot.shape !== 'cluster'
  )
    return {
      tone: 'busy',
      headline: t('{0} is now master; the other nodes are being reconfigured', master.name),
      tooltip: fullSentence,
      trailingControls: [findingsButton(context), liveBadge(context)],
      cells: totalsRow(context),
    };
  const additionContent = additionHeader(context);
  if (additionContent) return additionContent;
  const baseContent = {
    tone: health.level === 'pending' ? 'busy' : health.level,
    headline:
      health.level === 'ok'
        ? healthySummary(context)
        : prefixRecentFailover(context, describeWorstProblem(context, fullSentence)),
    tooltip: fullSentence,
  } as const;
  if (areAllNodesStopped(snapshot))
    return {
      ...baseContent,
      trailingControls: [findingsButton(context), actionButton('startAll', context, 'primary')],
      cells: labeledTextCells(
        [t('What clients see'), t('No node accepts connections')],
        [t('What to do'), t('Start all nodes')],
      ),
    };
  const exerciseLine = exerciseHeadline(context);
  // A check mark would promise that the user's program works. In an exercise, the console is the client.
  const areClientsBlocked =
    health.level === 'ok' && findClientLocationToWarnAbout(context.clientAccess) !== undefined;
  return {
    ...baseContent,
    ...(areClientsBlocked && (snapshot.exercise ? { iconName: 'lightbulb' } : { tone: 'warning' })),
    ...(exerciseLine && { headline: exerciseLine }),
    ...(exerciseLine && baseContent.tone === 'busy' && { iconName: 'lightbulb' }),
    trailingControls: [findingsButton(context), liveBadge(context)],
    cells: totalsRow(context),
  };
}

/** The header of an operation keeps its progress and its buttons, but a problem comes first. */
function withProblem(operationHeader: HeaderContent, context: RenderContext): HeaderContent {
  const { health, currentOutage: outage } = context;
  if (health.level !== 'warning' && health.level !== 'error') return operationHeader;
  const title = localize(health.sentence);
  return {
    ...operationHeader,
    tone: outage ? 'outage' : health.level,
    headline: outage ? localize(outage.sentence) : describeWorstProblem(context, title),
    tooltip: title,
    trailingControls: [findingsButton(context), ...(operationHeader.trailingControls ?? [])],
  };
}

/**
 * Nodes being added, or left over from an interrupted addition. They are not members yet, so nothing else on the page
 * shows them. An interrupted addition takes precedence over problems that it may have caused.
 */
function additionHeader(context: RenderContext): HeaderContent | undefined {
  const { snapshot, health, pageActions, runningActionOf } = context;
  const joining = snapshot.joiningNodes ?? [];
  const [firstJoining] = joining;
  if (!firstJoining) return undefined;
  const names = joinNames(joining.map((n) => n.name));
  if (joining.every((n) => n.state === 'joining'))
    return health.level === 'ok' || context.operationTitle
      ? {
          tone: 'busy',
          headline: t('Being added: {0}', names),
          trailingControls: [liveBadge(context)],
          cells: totalsRow(context),
        }
      : undefined;
  if (health.level !== 'ok' && health.level !== 'warning') return undefined;
  const remove = () => pageActions.runCommand({ name: 'node', node: firstJoining.id, action: 'removeNode' });
  return {
    tone: 'warning',
    headline: t('{0} was not fully added', names),
    trailingControls: [
      findingsButton(context),
      actionButton('finishAddition', context),
      textButton(actionLabel('removeNode'), remove, {
        kind: 'second',
        disabled: runningActionOf(firstJoining.id)?.kind === 'running',
      }),
    ],
    cells: totalsRow(context),
  };
}

const actionButton = (
  action: PageTopologyAction,
  { pageActions, runningActionOf }: RenderContext,
  kind: 'primary' | 'second' = 'second',
): VNode =>
  textButton(actionLabel(action), () => pageActions.runCommand({ name: 'topology', action }), {
    kind,
    disabled: runningActionOf()?.kind === 'running',
  });

/** Puts the news of a failover first while the old master is still down. */
function prefixRecentFailover(
  { activityEntries: events, snapshotTime, snapshot, findings, healthOf }: RenderContext,
  problem: string,
): string {
  const takeover = findRecentFailover(events, snapshotTime)?.takeover;
  const [oldMaster, newMaster] = [takeover?.from, takeover?.to].map((id) =>
    snapshot.nodes.find((n) => n.id === id),
  );
  if (
    !oldMaster ||
    !newMaster ||
    oldMaster.pollResult.kind === 'data' ||
    observedRole(newMaster) !== 'master'
  )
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
  { findings, health, snapshot, areSymptomsExpected: isExplainedByOperations }: RenderContext,
  fullSentence: string,
): string => {
  if (isExplainedByOperations) return fullSentence;
  const [worstFinding] = findings.filter((f) => f.severity !== 'info');
  if (worstFinding && health.level !== 'off') return localize(worstFinding.what);
  const demotedNode = snapshot.nodes.find((node) => isAboutToBecomeReplica(node, snapshot));
  if (demotedNode)
    return t(
      '{0} is master, {1} will become a replica shortly',
      authoritativeMaster(snapshot)?.name ?? '',
      demotedNode.name,
    );
  const nodeProblems =
    health.level === 'warning' ? summarizeNodeProblems(snapshot.nodes, snapshot).texts : [];
  return localizeAndJoin(nodeProblems, '; ') || fullSentence;
};

/** A healthy topology in one sentence. */
function healthySummary({ snapshot, structure }: RenderContext): string {
  const { nodes } = snapshot;
  const queriedCount = nodes.filter(({ pollResult }) => pollResult.kind !== 'notAsked').length;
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
function unfinishedHeader(state: Exclude<TopologyState, 'complete'>, context: RenderContext): HeaderContent {
  const sentence = localize(context.health.sentence);
  switch (state) {
    case 'creating':
      return {
        tone: isWarningOrError(context.health.level) ? 'warning' : 'busy',
        headline: sentence,
        cells: labeledTextCells([t('What happens'), t('Nodes appear here as they start.')]),
      };
    case 'incomplete':
      return {
        tone: 'warning',
        headline: sentence,
        trailingControls: [actionButton('finishTopology', context), actionButton('removeTopology', context)],
        cells: labeledTextCells(
          [t('What happened'), t('A window was closed or disconnected while it was creating the topology.')],
          [t('What to do'), t('Finish creating the topology, or remove it.')],
        ),
      };
    case 'partial':
      if (context.snapshot.missingParts)
        return {
          tone: 'warning',
          headline: sentence,
          trailingControls: [
            actionButton('startAll', context, 'primary'),
            actionButton('removeTopology', context),
          ],
          cells: labeledTextCells(
            [t('What happened'), t('Containers were removed, but their volumes are still there.')],
            [t('What to do'), t('Start all nodes to recreate their containers with the existing data.')],
          ),
        };
      return {
        tone: 'warning',
        headline: sentence,
        trailingControls: [actionButton('removeTopology', context)],
        cells: labeledTextCells(
          [t('What happened'), t('Creating the topology was interrupted, or containers were removed.')],
          [t('What to do'), t('Remove it, which deletes its data, and create it again.')],
        ),
      };
  }
}

const liveBadge = ({ snapshot }: RenderContext): VNodeChild =>
  snapshot.nodes.some((n) => n.pollResult.kind === 'data' || n.pollResult.kind === 'sentinel') &&
  el(
    'span',
    { key: 'live', class: 'live', title: t('All values come from the nodes’ last replies.') },
    t('Live'),
  );

type DataNodePollResult = Extract<PollResult, { kind: 'data' }>;

/** Totals over the responding nodes; figures that none of them reports are left out. */
function totalsRow(context: RenderContext): VNode {
  const task = exerciseTaskText(context);
  if (task) return el('p', { key: 'task', class: 'task' }, task);
  const { snapshot } = context;
  const respondingNodes = snapshot.nodes.flatMap((node) =>
    node.pollResult.kind === 'data' ? [{ node, answer: node.pollResult }] : [],
  );
  const pollResults = respondingNodes.map(({ answer: pollResult }) => pollResult);
  const masters = respondingNodes
    .filter(
      ({ node, answer: pollResult }) =>
        pollResult.replication.role === 'master' && !isBeingDemotedBySentinels(node, snapshot),
    )
    .map(({ answer: pollResult }) => pollResult);
  const sum = (
    dataPollResults: readonly DataNodePollResult[],
    read: (server: DataNodePollResult['server']) => number,
  ) => dataPollResults.reduce((total, { server }) => total + read(server), 0);
  const connectionCount = sum(pollResults, (s) => s.connectedClients);
  const usedMemoryValues = pollResults.flatMap(({ server }) => server.usedMemory ?? []);
  const lags = respondingNodes.flatMap(({ node }) => lagBytes(node, snapshot) ?? []);
  // A replica that its master does not list has no known lag, and may be far behind.
  const replicaCount = pollResults.filter(({ replication }) => replication.role === 'replica').length;
  const lagCoverage = lags.length < replicaCount ? t('{0} of {1} replicas', lags.length, replicaCount) : '';
  return el(
    'dl',
    { key: 'figures', class: 'cells' },
    masters.length > 0 &&
      labeledValueCell(
        t('Commands'),
        t('{0}/s', formatLocalNumber(sum(masters, (s) => s.opsPerSecond))),
        '',
        totalCommandsSparkline(context),
      ),
    lags.length > 0 && labeledValueCell(t('Lag'), formatBytes(Math.max(...lags)), lagCoverage),
    masters.length > 0 && labeledValueCell(t('Keys'), formatLocalNumber(sum(masters, (s) => s.keyCount))),
    usedMemoryValues.length > 0 &&
      labeledValueCell(t('Memory'), formatBytes(usedMemoryValues.reduce((a, b) => a + b))),
    pollResults.length > 0 &&
      labeledValueCell(
        t('Your programs'),
        formatLocalNumber(connectionCount),
        connectionUnit(connectionCount),
      ),
    connectionAddressCell(context),
  );
}
