import { Disposable, StatusBarAlignment, ThemeColor, window } from 'vscode';
import {
  displayStateOf,
  isWarningOrError,
  outageToDisplay,
  type TopologyDisplayState,
  toDisplaySnapshot,
} from '../../core/model/health/shown-state';
import { shortDiagnosis } from '../../core/model/health/topology-health';
import type { HealthLevel, TopologySnapshot } from '../../core/model/snapshot';
import type { EngineSessions, MonitoringSession } from '../../core/sessions/engine-sessions';
import type { TopologyLocks } from '../../core/sessions/topology-locks';
import { runningDrills } from '../../drills/drill/running-drills';
import type { CommandId } from '../command-ids';
import { localize, t } from './localize';
import { fitStatusText } from './status-bar-text';
import { exerciseIcon, healthLevelLabel } from './tree/topology-rows';

const LEVELS_WORST_FIRST: readonly HealthLevel[] = ['error', 'warning', 'pending', 'ok', 'off'];

const ICON_BY_LEVEL: Readonly<Record<HealthLevel, string>> = {
  error: 'error',
  warning: 'warning',
  pending: 'loading~spin',
  ok: 'database',
  off: 'database',
};

const OPEN_DASHBOARD_COMMAND: CommandId = 'redisTopologyLab.openDashboard';

interface TopologyStatus {
  readonly level: HealthLevel;
  readonly label: string;
  readonly tooltip: string;
  /** Replaces the icon of the level. */
  readonly icon?: string;
}

/**
 * Says what is wrong with the worst topology, or else what this window is doing; clicking it lets the user choose a
 * dashboard. Hidden while no topology is known.
 */
export function showStatusBar(sessions: EngineSessions, locks: TopologyLocks): Disposable {
  const item = window.createStatusBarItem('redisTopologyLab.health', StatusBarAlignment.Left);
  item.name = t('Redis Topologies');
  item.command = OPEN_DASHBOARD_COMMAND;
  let isVisible = false;
  const update = (): void => {
    // The state of topologies on an engine that is not responding is unknown.
    const statuses = sessions.engineAndAddressSessions
      .filter(({ monitor }) => monitor.store.engineStatus.kind === 'ready')
      .flatMap((session) =>
        sessions.topologiesOf(session).map((one) => statusOf(toDisplaySnapshot(one), session, locks)),
      );
    const worstLevel = LEVELS_WORST_FIRST.find((level) => statuses.some((one) => one.level === level));
    if (worstLevel === undefined) {
      if (isVisible) item.hide();
      isVisible = false;
      return;
    }
    const worstStatuses = statuses.filter(({ level }) => level === worstLevel);
    const text = `$(${worstStatuses[0]?.icon ?? ICON_BY_LEVEL[worstLevel]}) ${summarizeStatuses(worstStatuses)}`;
    // VS Code redraws the item on every assignment, which would be once a second, so unchanged values are not set.
    if (item.text !== text) item.text = text;
    const tooltip = statuses.map((one) => one.tooltip).join('\n');
    if (item.tooltip !== tooltip) item.tooltip = tooltip;
    const background = worstLevel === 'error' ? new ThemeColor('statusBarItem.errorBackground') : undefined;
    if ((item.backgroundColor === undefined) !== (background === undefined))
      item.backgroundColor = background;
    if (!isVisible) item.show();
    isVisible = true;
  };
  return Disposable.from(
    { dispose: sessions.subscribe(update) },
    { dispose: locks.onChange(update) },
    { dispose: runningDrills.onChange(update) },
    sessions.attachToAll(({ diagnostics }) => ({ dispose: diagnostics.onChange(update) })),
    item,
  );
}

function statusOf(
  topology: TopologySnapshot,
  { diagnostics }: MonitoringSession,
  locks: TopologyLocks,
): TopologyStatus {
  const state = displayStateOf(topology, diagnostics.findingsOf(topology.id));
  const { level, sentence } = state.health;
  const tooltip = withTopologyName(topology, localize(sentence));
  // An outage that a drill causes is intended, and must not look like a real one.
  if (runningDrills.get(topology.id))
    return {
      level: 'pending',
      label: fitStatusText(t('Failure drill on {0}', topology.name), topology),
      tooltip,
    };
  const runningOperation = locks.currentOperation(topology);
  if (runningOperation && !isWarningOrError(level))
    return {
      level: 'pending',
      label: fitStatusText(localize(runningOperation), topology),
      tooltip,
    };
  return {
    level,
    label: fitStatusText(
      describeWorstProblem(topology, state) ?? withTopologyName(topology, healthLevelLabel(level)),
      topology,
    ),
    tooltip,
    ...(!state.operationTitle && exerciseIcon(level, topology)),
  };
}

/** Describes the worst problem of a topology; undefined if it has none. An outage is worded as in the dashboard. */
function describeWorstProblem(
  topology: TopologySnapshot,
  {
    health: { level, sentence },
    findings,
    operationTitle,
    areSymptomsExpected: isExplainedByOperations,
  }: TopologyDisplayState,
): string | undefined {
  if (level === 'ok') return undefined;
  if (operationTitle || isExplainedByOperations) return withTopologyName(topology, localize(sentence));
  const outage = level === 'error' ? outageToDisplay(topology) : undefined;
  return withTopologyName(
    topology,
    localize(outage?.sentence ?? shortDiagnosis(topology, findings.slice(0, 1))),
  );
}

/** Servers that are watched by address are named after one of them, which the sentence may begin with. */
const withTopologyName = ({ name }: TopologySnapshot, sentence: string): string =>
  sentence.startsWith(`${name} `) ? sentence : t('{0}: {1}', name, sentence);

/** Takes the statuses of topologies that have the same level. */
function summarizeStatuses([first, ...rest]: readonly TopologyStatus[]): string {
  if (!first) return '';
  if (rest.length === 0) return first.label;
  const isOkOrStopped = first.level === 'ok' || first.level === 'off';
  return isOkOrStopped
    ? t('{0}: {1}', t('{0} topologies', rest.length + 1), healthLevelLabel(first.level))
    : t('{0} (and {1} more)', first.label, rest.length);
}
