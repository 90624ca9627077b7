import { mainFailoverSteps } from '../../src/core/activity/main-steps';
import {
  type ActivityEntry,
  type ActivityKind,
  type ActivitySeverity,
  type ActivityStep,
  activitySortTimeOf,
} from '../../src/core/model/activity-entry';
import { type FailoverProgress, failoversInProgress } from '../../src/core/model/health/failover-progress';
import type { NodeSnapshot } from '../../src/core/model/snapshot';
import { reverseMoves } from '../../src/topologies/slots/plans/move-back';
import { formatLocalNumber, localize, t } from '../l10n';
import { runningMigrationItem } from '../migration/progress';
import { el, screenReaderOnly, type VNode, type VNodeChild } from '../rendering/elements';
import { memoizeLast } from '../rendering/memo';
import { findRecentFailover } from '../state/activity-entries';
import type { PageActions, RenderContext } from '../state/render-context';
import { iconButton, sectionHeading } from '../widgets/controls';
import { copyButton, copyButtonState } from '../widgets/copy';
import { activityEntryIcon } from '../widgets/entry-icon';
import { icon } from '../widgets/icons';
import { dataLossActions } from '../widgets/loss-actions';
import { withUnbreakableNames } from '../widgets/unbreakable-names';
import { unfoldArrow } from '../widgets/unfold-arrow';
import { hasRoomBelowDiagram, placeBelowDiagram } from './below';

const FILTERS = ['all', 'failovers', 'engine', 'sentinels', 'roles', 'mine'] as const;
type ActivityFilter = (typeof FILTERS)[number];

const KINDS_BY_FILTER: Readonly<Record<ActivityFilter, readonly ActivityKind[]>> = {
  all: [],
  failovers: ['failover'],
  engine: ['engine'],
  sentinels: ['sentinel'],
  roles: ['role', 'cluster'],
  mine: ['operation'],
};

/** The most entries shown: more would slow the page down, and nobody reads that far. */
const MAX_SHOWN_ENTRIES = 100;
let currentFilter: ActivityFilter = 'all';
let isFilterBarOpen = false;
let expandedIds: ReadonlySet<string> = new Set();
/** The failover that was expanded without a click. That happens once, so that it can be collapsed. */
let autoExpandedId: string | undefined;

/** Expands an entry, and resets the filter so that it is visible. */
export function expandActivityEntry(id: string): void {
  currentFilter = 'all';
  expandedIds = new Set([...expandedIds, id]);
}

/** Expands a recent failover once. */
export function autoExpandRecentFailover({ activityEntries: events, snapshotTime }: RenderContext): void {
  const takeover = findRecentFailover(events, snapshotTime);
  if (!takeover || takeover.id === autoExpandedId) return;
  expandedIds = new Set([...expandedIds].filter((id) => id !== autoExpandedId)).add(takeover.id);
  autoExpandedId = takeover.id;
}

/**
 * The activity, newest first, after any failovers and migration in progress.
 * @param hasSpaceBelow whether the steps of the current or latest failover go below the diagram
 */
export function activityPanel(context: RenderContext, hasSpaceBelow: boolean): readonly VNodeChild[] {
  const { activityEntries: events, snapshotTime, snapshot, pageActions } = context;
  const failovers = failoversInProgress(snapshot);
  const runningPart =
    (failovers.length > 0 || context.migrationStatus.progress) &&
    runningSection(failovers, runningMigrationItem(context));
  const isRunningPartBelow = hasSpaceBelow && failovers.length > 0;
  const entryBelowDiagram = hasSpaceBelow && !isRunningPartBelow ? latestExpandedFailover(events) : undefined;
  return [
    isRunningPartBelow ? placeBelowDiagram(runningPart) : runningPart,
    entryBelowDiagram && stepsBelowDiagram(entryBelowDiagram),
    activitySection(
      events,
      formatLocalDate(snapshotTime),
      snapshot.shape,
      currentFilter,
      isFilterBarOpen,
      expandedIds,
      entryBelowDiagram?.id,
      reversibleEntryIds(context).join('\n'),
      copyButtonState(),
      pageActions,
    ),
  ];
}

const latestExpandedFailover = (events: readonly ActivityEntry[]): ActivityEntry | undefined =>
  events.find(
    (entry) =>
      entry.kind === 'failover' &&
      expandedIds.has(entry.id) &&
      matchesFilter(entry, currentFilter) &&
      mainFailoverSteps(entry).length > 0,
  );

/** The current or recent failover below the diagram, while the side panel shows a node instead of the activity. */
export function failoverBelowDiagram({ snapshot, activityEntries: events }: RenderContext): VNodeChild {
  const failovers = failoversInProgress(snapshot);
  if (failovers.length > 0) return placeBelowDiagram(runningSection(failovers, undefined));
  const entryBelowDiagram = latestExpandedFailover(events);
  return entryBelowDiagram && stepsBelowDiagram(entryBelowDiagram);
}

const stepsBelowDiagram = (entry: ActivityEntry): VNode =>
  placeBelowDiagram(sectionHeading('steps-title', localize(entry.what), undefined), stepList(entry));

/** The ids of the entries whose slots can still be moved back. */
const reversibleEntryIds = ({ activityEntries: events, structure }: RenderContext): string[] =>
  events
    .filter(({ moves }) => moves && Array.isArray(reverseMoves(structure.shards, moves)))
    .map(({ id }) => id);

/** The newest entries about one node. */
export function nodeActivitySection(node: NodeSnapshot, context: RenderContext): VNodeChild {
  const { activityEntries: events, snapshotTime, pageActions } = context;
  const nodeEntries = events
    .filter((entry) => [entry, ...(entry.steps ?? [])].some(({ nodes }) => nodes.includes(node.id)))
    .slice(0, 8);
  if (nodeEntries.length === 0) return undefined;
  const isFailoverOver = failoversInProgress(context.snapshot).length === 0;
  const entryBelowDiagram =
    isFailoverOver && hasRoomBelowDiagram(context) ? latestExpandedFailover(events) : undefined;
  return el(
    'section',
    { key: 'its activity', 'aria-labelledby': 'its-activity' },
    sectionHeading('its-activity', t('Activity of {0}', node.name), undefined),
    entryList(
      nodeEntries,
      formatLocalDate(snapshotTime),
      expandedIds,
      entryBelowDiagram?.id,
      reversibleEntryIds(context),
      pageActions,
    ),
  );
}

const runningSection = (failovers: readonly FailoverProgress[], migration: VNodeChild): VNode =>
  el(
    'section',
    { key: 'now', 'aria-labelledby': 'now-title' },
    sectionHeading('now-title', t('Now'), undefined),
    el(
      'ol',
      { class: 'log' },
      migration,
      ...failovers.map(({ masterName, stages }) =>
        el(
          'li',
          { key: masterName, class: 'entry bad' },
          icon('arrow-swap'),
          el('p', {}, t('Failover of {0}', masterName)),
          el(
            'ol',
            { class: 'steps' },
            ...stages.map(({ title: what, state, detail }) =>
              el(
                'li',
                {
                  class: state === 'ahead' ? 'next' : state,
                  'aria-current': state === 'now' ? 'step' : undefined,
                },
                el('i', { class: 'b' }),
                el('span', {}, state === 'done' && screenReaderOnly(`${t('done:')} `), localize(what)),
                detail && el('span', { class: 'below' }, localize(detail)),
              ),
            ),
          ),
        ),
      ),
    ),
  );

const activitySection = memoizeLast(
  (
    events: readonly ActivityEntry[],
    today: string,
    shape: string,
    activeFilter: ActivityFilter,
    showsFilterBar: boolean,
    openIds: ReadonlySet<string>,
    entryBelowId: string | undefined,
    // One string, because arguments are compared by identity.
    reversibleIds: string,
    _copyState: unknown,
    pageActions: PageActions,
  ): VNode => {
    const { redraw } = pageActions;
    const matchingEntries = events.filter((entry) => matchesFilter(entry, activeFilter));
    const visibleEntries = matchingEntries.slice(0, MAX_SHOWN_ENTRIES);
    const toggleFilterBar = () => {
      isFilterBarOpen = !showsFilterBar;
      redraw();
    };
    return el(
      'section',
      { key: 'activity', class: 'activity', 'aria-labelledby': 'activity-title' },
      sectionHeading(
        'activity-title',
        t('Activity'),
        activeFilter !== 'all' && el('span', { key: 'aside', class: 'dim plain' }, filterLabel(activeFilter)),
        iconButton('filter', t('Filter'), toggleFilterBar, { kind: 'small', pressed: showsFilterBar }),
        matchingEntries.length > 0 &&
          copyButton('activity', t('Copy as Text'), () => entriesAsText(matchingEntries), redraw, true),
      ),
      showsFilterBar && filterBar(shape, activeFilter, redraw),
      visibleEntries.length > 0
        ? entryList(visibleEntries, today, openIds, entryBelowId, reversibleIds.split('\n'), pageActions)
        : el(
            'p',
            { class: 'dim', key: 'none' },
            activeFilter === 'all' ? t('No events since monitoring started.') : t('No events of this kind.'),
          ),
      matchingEntries.length > visibleEntries.length &&
        el(
          'p',
          { class: 'dim', key: 'older' },
          t(
            '{0} older entries are hidden; the copied text includes them.',
            formatLocalNumber(matchingEntries.length - visibleEntries.length),
          ),
        ),
    );
  },
);

/**
 * An entry also passes if one of its steps does, because events that belong to a failover have no entry of their own.
 */
function matchesFilter({ kind, steps = [] }: ActivityEntry, activeFilter: ActivityFilter): boolean {
  const kinds = KINDS_BY_FILTER[activeFilter];
  return activeFilter === 'all' || kinds.includes(kind) || steps.some((step) => kinds.includes(step.kind));
}

/** Omits the filter for sentinels if the topology has none. */
const filterBar = (shape: string, activeFilter: ActivityFilter, redraw: () => void): VNode =>
  el(
    'div',
    { key: 'filters', class: 'filters', role: 'group', 'aria-label': t('Activity filter') },
    ...FILTERS.filter((option) => option !== 'sentinels' || shape === 'sentinel').map((option) =>
      el(
        'button',
        {
          key: option,
          class: 'btn small',
          type: 'button',
          'aria-pressed': option === activeFilter ? 'true' : 'false',
          on: {
            click: () => {
              currentFilter = option;
              redraw();
            },
          },
        },
        filterLabel(option),
      ),
    ),
  );

function filterLabel(option: ActivityFilter): string {
  switch (option) {
    case 'all':
      return t('All');
    case 'failovers':
      return t('Failovers');
    case 'engine':
      return t('Engine');
    case 'sentinels':
      return t('Sentinels');
    case 'roles':
      return t('Roles and slots');
    case 'mine':
      return t('My Actions');
  }
}

/** Entries grouped by day. @param entryBelowId the entry whose steps are below the diagram */
function entryList(
  entries: readonly ActivityEntry[],
  today: string,
  openIds: ReadonlySet<string>,
  entryBelowId: string | undefined,
  reversibleIds: readonly string[],
  pageActions: PageActions,
): VNode {
  let day = '';
  const items: VNode[] = [];
  for (const entry of entries) {
    const entryDay = formatLocalDate(activitySortTimeOf(entry));
    if (entryDay !== day)
      items.push(el('li', { key: entryDay, class: 'day' }, entryDay === today ? t('Today') : entryDay));
    day = entryDay;
    const toggle = () => {
      const nextExpandedIds = new Set(expandedIds);
      if (!nextExpandedIds.delete(entry.id)) nextExpandedIds.add(entry.id);
      expandedIds = nextExpandedIds;
      pageActions.redraw();
    };
    items.push(
      entryItem(
        entry,
        openIds.has(entry.id),
        entry.id === entryBelowId,
        reversibleIds.includes(entry.id),
        toggle,
        pageActions,
      ),
    );
  }
  return el('ol', { key: 'log', class: 'log' }, ...items);
}

const SEVERITY_CLASSES: Readonly<Record<ActivitySeverity, string>> = {
  info: '',
  good: '',
  warning: 'warned',
  error: 'bad',
};

function severityPrefix(severity: ActivitySeverity): string {
  switch (severity) {
    case 'info':
    case 'good':
      return '';
    case 'warning':
      return t('{0}: ', t('warning'));
    case 'error':
      return t('{0}: ', t('error'));
  }
}

/** About three lines of the side panel, in Latin letters. */
const MAX_COLLAPSED_LENGTH = 110;

/** The sentences of a long text that fit, or else its beginning. A drill's verdict is its second. */
function collapseText(fullText: string): string {
  const maxLength = /\p{sc=Han}/u.test(fullText)
    ? Math.round(MAX_COLLAPSED_LENGTH * 0.7)
    : MAX_COLLAPSED_LENGTH;
  if (fullText.length <= maxLength * 1.3) return fullText;
  const start = fullText.slice(0, maxLength);
  return `${/^.{20,}(?=[.;] |[。；])/.exec(start)?.[0] ?? start.replace(/ \S{0,20}$/, '')}…`;
}

/** An entry. It expands to show the rest of a long text, its details, and its steps with times relative to their cause. */
function entryItem(
  entry: ActivityEntry,
  isOpen: boolean,
  hasStepsBelow: boolean,
  canMoveBack: boolean,
  toggle: () => void,
  pageActions: PageActions,
): VNode {
  const { showReport, callExtension: request } = pageActions;
  const { id, severity, what, details, drill, programs, moves } = entry;
  const at = activitySortTimeOf(entry);
  const steps = mainFailoverSteps(entry);
  const report = drill ?? programs;
  const fullText = localize(what);
  const shortText = collapseText(fullText);
  const content = [
    screenReaderOnly(severityPrefix(severity)),
    ...withUnbreakableNames(isOpen ? fullText : shortText),
  ];
  return el(
    'li',
    { key: id, class: `entry ${SEVERITY_CLASSES[severity]}`, 'data-entry': id },
    icon(activityEntryIcon(entry)),
    steps.length === 0 && !details && shortText === fullText
      ? el('p', { class: 'what' }, ...content)
      : el(
          'button',
          {
            class: 'what unfold',
            type: 'button',
            'aria-expanded': isOpen ? 'true' : 'false',
            'aria-controls': isOpen && steps.length > 0 ? stepsId(entry) : undefined,
            on: { click: toggle },
          },
          ...content,
          unfoldArrow(isOpen),
        ),
    el(
      'time',
      { datetime: new Date(at).toISOString(), title: formatLocalDateTime(at) },
      formatLocalDateTime(at).slice(11, 16),
    ),
    ...(isOpen ? detailLines(entry) : []),
    report &&
      el(
        'button',
        {
          key: 'report',
          class: 'link',
          type: 'button',
          'data-drill': report.at,
          on: { click: () => showReport(report.at) },
        },
        t('Open Report'),
      ),
    ...dataLossActions(entry, pageActions).map(({ label, run }) =>
      el('button', { key: label, class: 'link', type: 'button', on: { click: run } }, label),
    ),
    moves &&
      canMoveBack &&
      el(
        'button',
        {
          key: 'back',
          class: 'link',
          type: 'button',
          on: { click: () => void request({ name: 'moveBack', moves }) },
        },
        t('Move Back…'),
      ),
    isOpen && steps.length > 0 && !hasStepsBelow && stepList(entry),
  );
}

const stepsId = ({ id }: ActivityEntry): string => `steps ${id}`.replace(/\s/g, '-');

const stepList = (entry: ActivityEntry): VNode =>
  el('ol', { key: 'steps', class: 'steps', id: stepsId(entry) }, ...mainFailoverSteps(entry).map(stepItem));

const detailLines = ({ details = [] }: Pick<ActivityEntry, 'details'>): VNode[] =>
  details.map((detail, i) =>
    el('p', { key: `detail ${i}`, class: 'below' }, ...withUnbreakableNames(localize(detail))),
  );

const stepItem = ({ id, offsetMs, severity, what, details }: ActivityStep): VNode =>
  el(
    'li',
    { key: id, class: SEVERITY_CLASSES[severity] },
    el('i', { class: 'b' }),
    el('span', {}, ...withUnbreakableNames(localize(what))),
    el('span', { class: 'n' }, formatTimeOffset(offsetMs)),
    ...detailLines({ details }),
  );

/** Entries as plain text in the order shown, each followed by its details and steps. */
function entriesAsText(entries: readonly ActivityEntry[]): string {
  const indented = (indent: number, { details = [] }: Pick<ActivityEntry, 'details'>): string[] =>
    details.map((detail) => `${' '.repeat(indent)}${localize(detail)}`);
  const lines = entries.flatMap((entry) => [
    `${formatLocalDateTime(activitySortTimeOf(entry))}  ${localize(entry.what)}`,
    ...indented(4, entry),
    ...(entry.steps ?? []).flatMap((step) => [
      `    ${formatTimeOffset(step.offsetMs).padStart(12)}  ${localize(step.what)}`,
      ...indented(20, step),
    ]),
  ]);
  return `${lines.join('\n')}\n`;
}

const padZeros = (n: number, digits = 2) => `${n}`.padStart(digits, '0');

/** The local date, for example 2026-11-22. */
export function formatLocalDate(at: number): string {
  const date = new Date(at);
  return `${date.getFullYear()}-${padZeros(date.getMonth() + 1)}-${padZeros(date.getDate())}`;
}

/** Local date and time to the millisecond, the same in every language. */
export function formatLocalDateTime(at: number): string {
  const date = new Date(at);
  const time = `${padZeros(date.getHours())}:${padZeros(date.getMinutes())}:${padZeros(date.getSeconds())}`;
  return `${formatLocalDate(at)} ${time}.${padZeros(date.getMilliseconds(), 3)}`;
}

/** "+4 ms", "+5.04 s", "+2 min 5 s" */
export function formatTimeOffset(ms: number): string {
  if (ms < 1000) return `+${t('{0} ms', Math.round(ms))}`;
  if (ms < 60_000) return `+${t('{0} s', (ms / 1000).toFixed(2))}`;
  const seconds = Math.round(ms / 1000);
  return `+${t('{0} min', Math.floor(seconds / 60))} ${t('{0} s', seconds % 60)}`;
}
