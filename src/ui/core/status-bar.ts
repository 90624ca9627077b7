import { Disposable, StatusBarAlignment, ThemeColor, window } from 'vscode';
import type { TopologyLocks } from '../../core/locks/topology-locks';
import {
  asShown,
  isAlarm,
  type ShownState,
  shownOutage,
  shownState,
} from '../../core/model/health/shown-state';
import { shortDiagnosis } from '../../core/model/health/topology-health';
import type { Level, TopologySnapshot } from '../../core/model/snapshot';
import type { EngineSessions, Session } from '../../core/monitor/engine-sessions';
import { runningDrills } from '../../drills/drill/running-drills';
import type { CommandId } from '../command-ids';
import { localize, t } from './localize';
import { exerciseIcon, healthWord } from './tree/topology-rows';

const WORST_FIRST: readonly Level[] = ['error', 'warning', 'pending', 'ok', 'off'];

const ICONS: Readonly<Record<Level, string>> = {
  error: 'error',
  warning: 'warning',
  pending: 'loading~spin',
  ok: 'database',
  off: 'database',
};

/**
 * The longest text that is shown, in characters; instead of a longer one, a word says how bad it is. The status bar cuts
 * nothing off: a long item pushes others out.
 */
const MAX_TEXT_LENGTH = 60;

const COMMAND: CommandId = 'redisTopologyLab.openDashboard';

interface Status {
  readonly level: Level;
  readonly words: string;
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
  item.command = COMMAND;
  let isShown = false;
  const update = (): void => {
    // The state of topologies on an engine that is not responding is unknown.
    const statuses = sessions.shown
      .filter(({ monitor }) => monitor.store.engine.kind === 'ready')
      .flatMap((session) =>
        sessions.topologiesOf(session).map((one) => statusOf(asShown(one), session, locks)),
      );
    const worst = WORST_FIRST.find((level) => statuses.some((one) => one.level === level));
    if (worst === undefined) {
      if (isShown) item.hide();
      isShown = false;
      return;
    }
    const shown = statuses.filter(({ level }) => level === worst);
    const text = `$(${shown[0]?.icon ?? ICONS[worst]}) ${summary(shown)}`;
    // VS Code redraws the item on every assignment, which would be once a second, so unchanged values are not set.
    if (item.text !== text) item.text = text;
    const tooltip = statuses.map((one) => one.tooltip).join('\n');
    if (item.tooltip !== tooltip) item.tooltip = tooltip;
    const background = worst === 'error' ? new ThemeColor('statusBarItem.errorBackground') : undefined;
    if ((item.backgroundColor === undefined) !== (background === undefined))
      item.backgroundColor = background;
    if (!isShown) item.show();
    isShown = true;
  };
  return Disposable.from(
    { dispose: sessions.subscribe(update) },
    { dispose: locks.onChange(update) },
    { dispose: runningDrills.onChange(update) },
    sessions.eachShown(({ diagnostics }) => ({ dispose: diagnostics.onChange(update) })),
    item,
  );
}

function statusOf(topology: TopologySnapshot, { diagnostics }: Session, locks: TopologyLocks): Status {
  const state = shownState(topology, diagnostics.of(topology.id));
  const { level, sentence } = state.health;
  const tooltip = named(topology, localize(sentence));
  // An outage that a drill causes is intended, and must not look like a real one.
  if (runningDrills.of(topology.id))
    return { level: 'pending', words: t('Failure drill on {0}', topology.name), tooltip };
  const doing = locks.doing(topology);
  if (doing && !isAlarm(level))
    return { level: 'pending', words: fitting(localize(doing), topology, 'pending'), tooltip };
  return {
    level,
    words: fitting(diagnosis(topology, state), topology, level),
    tooltip,
    ...(!state.doing && exerciseIcon(level, topology)),
  };
}

/**
 * What is wrong with a topology, the worst only; undefined if nothing is. An outage is told as it is in the dashboard.
 */
function diagnosis(
  topology: TopologySnapshot,
  { health: { level, sentence }, findings, doing, isExplained }: ShownState,
): string | undefined {
  if (level === 'ok') return undefined;
  if (doing || isExplained) return named(topology, localize(sentence));
  const outage = level === 'error' ? shownOutage(topology) : undefined;
  return named(topology, localize(outage?.sentence ?? shortDiagnosis(topology, findings.slice(0, 1))));
}

/** Servers that are watched by address are named after one of them, which the sentence may begin with. */
const named = ({ name }: TopologySnapshot, sentence: string): string =>
  sentence.startsWith(`${name} `) ? sentence : t('{0}: {1}', shortened(name), sentence);

const fitting = (words: string | undefined, { name }: TopologySnapshot, level: Level): string =>
  words !== undefined && words.length <= MAX_TEXT_LENGTH
    ? words
    : t('{0}: {1}', shortened(name), healthWord(level));

/** A small window cuts off the end of the item, which is the state. */
const shortened = (name: string): string => (name.length > 24 ? `${name.slice(0, 23)}…` : name);

/** Takes the statuses of topologies that have the same level. */
function summary([first, ...more]: readonly Status[]): string {
  if (!first) return '';
  if (more.length === 0) return first.words;
  const isCalm = first.level === 'ok' || first.level === 'off';
  return isCalm
    ? t('{0}: {1}', t('{0} topologies', more.length + 1), healthWord(first.level))
    : t('{0} (and {1} more)', first.words, more.length);
}
