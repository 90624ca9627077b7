import {
  filedAt,
  type Severity,
  type TimelineEntry,
  type TimelineKind,
  type TimelineStep,
} from '../../src/core/activity/entry';
import { mainSteps } from '../../src/core/activity/main-steps';
import { type FailoverCourse, failoverCourses } from '../../src/core/model/health/failover-progress';
import type { NodeSnapshot } from '../../src/core/model/snapshot';
import { reverseMoves } from '../../src/topologies/slots/plans/move-back';
import { localize, number, t } from '../l10n';
import { runningMigration } from '../migration/progress';
import { type Child, el, screenReaderOnly, type VNode } from '../rendering/elements';
import { memo } from '../rendering/memo';
import { recentTakeover } from '../state/events';
import type { PageActions, Scene } from '../state/scene';
import { heading, iconButton } from '../widgets/controls';
import { copyButton, copyState } from '../widgets/copy';
import { entryIcon } from '../widgets/entry-icon';
import { icon } from '../widgets/icons';
import { lossActions } from '../widgets/loss-actions';
import { withWholeNames } from '../widgets/whole-names';
import { below, hasRoomBelow } from './below';

const FILTERS = ['all', 'failovers', 'engine', 'sentinels', 'roles', 'mine'] as const;
type Filter = (typeof FILTERS)[number];

const KINDS: Readonly<Record<Filter, readonly TimelineKind[]>> = {
  all: [],
  failovers: ['failover'],
  engine: ['engine'],
  sentinels: ['sentinel'],
  roles: ['role', 'cluster'],
  mine: ['operation'],
};

/** The most entries shown: more would slow the page down, and nobody reads that far. */
const MAX_SHOWN = 100;
let filter: Filter = 'all';
let isChoosing = false;
let unfolded: ReadonlySet<string> = new Set();
/** The failover that was expanded without a click. That happens once, so that it can be collapsed. */
let presented: string | undefined;

/** Expands an entry, and resets the filter so that it is visible. */
export function unfold(id: string): void {
  filter = 'all';
  unfolded = new Set([...unfolded, id]);
}

/** Expands a recent failover once. */
export function presentTakeover({ events, asOf }: Scene): void {
  const takeover = recentTakeover(events, asOf);
  if (!takeover || takeover.id === presented) return;
  unfolded = new Set([...unfolded].filter((id) => id !== presented)).add(takeover.id);
  presented = takeover.id;
}

/**
 * The timeline, newest first, after any failovers and migration in progress.
 * @param isRoomy whether the steps of the current or latest failover go below the diagram
 */
export function activity(scene: Scene, isRoomy: boolean): readonly Child[] {
  const { events, asOf, snapshot, act } = scene;
  const courses = failoverCourses(snapshot);
  const now = (courses.length > 0 || scene.migration.progress) && running(courses, runningMigration(scene));
  const isNowBelow = isRoomy && courses.length > 0;
  const spread = isRoomy && !isNowBelow ? latestUnfolded(events) : undefined;
  return [
    isNowBelow ? below(now) : now,
    spread && stepsBelow(spread),
    log(
      events,
      dayOf(asOf),
      snapshot.shape,
      filter,
      isChoosing,
      unfolded,
      spread?.id,
      reversible(scene).join('\n'),
      copyState(),
      act,
    ),
  ];
}

const latestUnfolded = (events: readonly TimelineEntry[]): TimelineEntry | undefined =>
  events.find(
    (entry) =>
      entry.kind === 'failover' &&
      unfolded.has(entry.id) &&
      passes(entry, filter) &&
      mainSteps(entry).length > 0,
  );

/** The current or recent failover below the diagram, while the side panel shows a node instead of the activity. */
export function failoverBelow({ snapshot, events }: Scene): Child {
  const courses = failoverCourses(snapshot);
  if (courses.length > 0) return below(running(courses, undefined));
  const spread = latestUnfolded(events);
  return spread && stepsBelow(spread);
}

const stepsBelow = (entry: TimelineEntry): VNode =>
  below(heading('steps-title', localize(entry.what), undefined), stepList(entry));

/** The ids of the entries whose slots can still be moved back. */
const reversible = ({ events, structure }: Scene): string[] =>
  events
    .filter(({ moves }) => moves && Array.isArray(reverseMoves(structure.shards, moves)))
    .map(({ id }) => id);

/** The newest entries about one node. */
export function activityOf(node: NodeSnapshot, scene: Scene): Child {
  const { events, asOf, act } = scene;
  const its = events
    .filter((entry) => [entry, ...(entry.steps ?? [])].some(({ nodes }) => nodes.includes(node.id)))
    .slice(0, 8);
  if (its.length === 0) return undefined;
  const isOver = failoverCourses(scene.snapshot).length === 0;
  const spread = isOver && hasRoomBelow(scene) ? latestUnfolded(events) : undefined;
  return el(
    'section',
    { key: 'its activity', 'aria-labelledby': 'its-activity' },
    heading('its-activity', t('Activity of {0}', node.name), undefined),
    entryList(its, dayOf(asOf), unfolded, spread?.id, reversible(scene), act),
  );
}

const running = (courses: readonly FailoverCourse[], migration: Child): VNode =>
  el(
    'section',
    { key: 'now', 'aria-labelledby': 'now-title' },
    heading('now-title', t('Now'), undefined),
    el(
      'ol',
      { class: 'log' },
      migration,
      ...courses.map(({ of, stages }) =>
        el(
          'li',
          { key: of, class: 'entry bad' },
          icon('arrow-swap'),
          el('p', {}, t('Failover of {0}', of)),
          el(
            'ol',
            { class: 'steps' },
            ...stages.map(({ what, state, detail }) =>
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

const log = memo(
  (
    events: readonly TimelineEntry[],
    today: string,
    shape: string,
    wanted: Filter,
    choosing: boolean,
    open: ReadonlySet<string>,
    spreadId: string | undefined,
    // One string, because arguments are compared by identity.
    reversibleIds: string,
    _copied: unknown,
    act: PageActions,
  ): VNode => {
    const { redraw } = act;
    const passing = events.filter((entry) => passes(entry, wanted));
    const shown = passing.slice(0, MAX_SHOWN);
    const choose = () => {
      isChoosing = !choosing;
      redraw();
    };
    return el(
      'section',
      { key: 'activity', class: 'activity', 'aria-labelledby': 'activity-title' },
      heading(
        'activity-title',
        t('Activity'),
        wanted !== 'all' && el('span', { key: 'aside', class: 'dim plain' }, filterWord(wanted)),
        iconButton('filter', t('Filter'), choose, { kind: 'small', pressed: choosing }),
        passing.length > 0 && copyButton('activity', t('Copy as Text'), () => asText(passing), redraw, true),
      ),
      choosing && filters(shape, wanted, redraw),
      shown.length > 0
        ? entryList(shown, today, open, spreadId, reversibleIds.split('\n'), act)
        : el(
            'p',
            { class: 'dim', key: 'none' },
            wanted === 'all' ? t('No events since monitoring started.') : t('No events of this kind.'),
          ),
      passing.length > shown.length &&
        el(
          'p',
          { class: 'dim', key: 'older' },
          t(
            '{0} older entries are hidden; the copied text includes them.',
            number(passing.length - shown.length),
          ),
        ),
    );
  },
);

/**
 * An entry also passes if one of its steps does, because events that belong to a failover have no entry of their own.
 */
function passes({ kind, steps = [] }: TimelineEntry, wanted: Filter): boolean {
  const kinds = KINDS[wanted];
  return wanted === 'all' || kinds.includes(kind) || steps.some((step) => kinds.includes(step.kind));
}

/** Omits the filter for sentinels if the topology has none. */
const filters = (shape: string, wanted: Filter, redraw: () => void): VNode =>
  el(
    'div',
    { key: 'filters', class: 'filters', role: 'group', 'aria-label': t('Activity filter') },
    ...FILTERS.filter((one) => one !== 'sentinels' || shape === 'sentinel').map((one) =>
      el(
        'button',
        {
          key: one,
          class: 'btn small',
          type: 'button',
          'aria-pressed': one === wanted ? 'true' : 'false',
          on: {
            click: () => {
              filter = one;
              redraw();
            },
          },
        },
        filterWord(one),
      ),
    ),
  );

function filterWord(one: Filter): string {
  switch (one) {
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

/** Entries grouped by day. @param spreadId the entry whose steps are below the diagram */
function entryList(
  entries: readonly TimelineEntry[],
  today: string,
  open: ReadonlySet<string>,
  spreadId: string | undefined,
  reversibleIds: readonly string[],
  act: PageActions,
): VNode {
  let day = '';
  const items: VNode[] = [];
  for (const entry of entries) {
    const its = dayOf(filedAt(entry));
    if (its !== day) items.push(el('li', { key: its, class: 'day' }, its === today ? t('Today') : its));
    day = its;
    const toggle = () => {
      const next = new Set(unfolded);
      if (!next.delete(entry.id)) next.add(entry.id);
      unfolded = next;
      act.redraw();
    };
    items.push(
      entryItem(
        entry,
        open.has(entry.id),
        entry.id === spreadId,
        reversibleIds.includes(entry.id),
        toggle,
        act,
      ),
    );
  }
  return el('ol', { key: 'log', class: 'log' }, ...items);
}

const SEVERITIES: Readonly<Record<Severity, string>> = {
  info: '',
  good: '',
  warning: 'warned',
  error: 'bad',
};

function severityWord(severity: Severity): string {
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
const FOLDED = 110;

/** The sentences of a long text that fit, or else its beginning. A drill's verdict is its second. */
function folded(words: string): string {
  const most = /\p{sc=Han}/u.test(words) ? Math.round(FOLDED * 0.7) : FOLDED;
  if (words.length <= most * 1.3) return words;
  const start = words.slice(0, most);
  return `${/^.{20,}(?=[.;] |[。；])/.exec(start)?.[0] ?? start.replace(/ \S{0,20}$/, '')}…`;
}

/** An entry. It expands to show the rest of a long text, its details, and its steps with times relative to their cause. */
function entryItem(
  entry: TimelineEntry,
  isOpen: boolean,
  isSpread: boolean,
  canMoveBack: boolean,
  toggle: () => void,
  act: PageActions,
): VNode {
  const { showDrill, ask } = act;
  const { id, severity, what, details, drill, programs, moves } = entry;
  const at = filedAt(entry);
  const steps = mainSteps(entry);
  const report = drill ?? programs;
  const whole = localize(what);
  const short = folded(whole);
  const said = [screenReaderOnly(severityWord(severity)), ...withWholeNames(isOpen ? whole : short)];
  return el(
    'li',
    { key: id, class: `entry ${SEVERITIES[severity]}`, 'data-entry': id },
    icon(entryIcon(entry)),
    steps.length === 0 && !details && short === whole
      ? el('p', { class: 'what' }, ...said)
      : el(
          'button',
          {
            class: 'what unfold',
            type: 'button',
            'aria-expanded': isOpen ? 'true' : 'false',
            'aria-controls': isOpen && steps.length > 0 ? stepsId(entry) : undefined,
            on: { click: toggle },
          },
          ...said,
          icon(isOpen ? 'chevron-down' : 'chevron-right', 'sign'),
        ),
    el('time', { datetime: new Date(at).toISOString(), title: fullTime(at) }, fullTime(at).slice(11, 16)),
    ...(isOpen ? detailLines(entry) : []),
    report &&
      el(
        'button',
        {
          key: 'report',
          class: 'link',
          type: 'button',
          'data-drill': report.at,
          on: { click: () => showDrill(report.at) },
        },
        t('Open Report'),
      ),
    ...lossActions(entry, act).map(({ label, run }) =>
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
          on: { click: () => void ask({ name: 'moveBack', moves }) },
        },
        t('Move Back…'),
      ),
    isOpen && steps.length > 0 && !isSpread && stepList(entry),
  );
}

const stepsId = ({ id }: TimelineEntry): string => `steps ${id}`.replace(/\s/g, '-');

const stepList = (entry: TimelineEntry): VNode =>
  el('ol', { key: 'steps', class: 'steps', id: stepsId(entry) }, ...mainSteps(entry).map(stepItem));

const detailLines = ({ details = [] }: Pick<TimelineEntry, 'details'>): VNode[] =>
  details.map((detail, i) =>
    el('p', { key: `detail ${i}`, class: 'below' }, ...withWholeNames(localize(detail))),
  );

const stepItem = ({ id, offsetMs, severity, what, details }: TimelineStep): VNode =>
  el(
    'li',
    { key: id, class: SEVERITIES[severity] },
    el('i', { class: 'b' }),
    el('span', {}, ...withWholeNames(localize(what))),
    el('span', { class: 'n' }, afterCause(offsetMs)),
    ...detailLines({ details }),
  );

/** Entries as plain text in the order shown, each followed by its details and steps. */
function asText(entries: readonly TimelineEntry[]): string {
  const indented = (by: number, { details = [] }: Pick<TimelineEntry, 'details'>): string[] =>
    details.map((detail) => `${' '.repeat(by)}${localize(detail)}`);
  const lines = entries.flatMap((entry) => [
    `${fullTime(filedAt(entry))}  ${localize(entry.what)}`,
    ...indented(4, entry),
    ...(entry.steps ?? []).flatMap((step) => [
      `    ${afterCause(step.offsetMs).padStart(12)}  ${localize(step.what)}`,
      ...indented(20, step),
    ]),
  ]);
  return `${lines.join('\n')}\n`;
}

const two = (n: number, digits = 2) => `${n}`.padStart(digits, '0');

/** The local date, for example 2026-11-22. */
export function dayOf(at: number): string {
  const d = new Date(at);
  return `${d.getFullYear()}-${two(d.getMonth() + 1)}-${two(d.getDate())}`;
}

/** Local date and time to the millisecond, the same in every language. */
export function fullTime(at: number): string {
  const d = new Date(at);
  const time = `${two(d.getHours())}:${two(d.getMinutes())}:${two(d.getSeconds())}`;
  return `${dayOf(at)} ${time}.${two(d.getMilliseconds(), 3)}`;
}

/** "+4 ms", "+5.04 s", "+2 min 5 s" */
export function afterCause(ms: number): string {
  if (ms < 1000) return `+${t('{0} ms', Math.round(ms))}`;
  if (ms < 60_000) return `+${t('{0} s', (ms / 1000).toFixed(2))}`;
  const seconds = Math.round(ms / 1000);
  return `+${t('{0} min', Math.floor(seconds / 60))} ${t('{0} s', seconds % 60)}`;
}
