import type { DrillReport } from '../../src/core/model/observed/drill-report';
import type { NodeSnapshot, TopologySnapshot } from '../../src/core/model/snapshot';
import { text } from '../../src/core/model/text';
import {
  countFailedWrites,
  countLostWrites,
  describeFault,
  describeFinalHealth,
  describeScriptFailure,
  describeScriptOutcome,
  describeTestClientsOutcome,
  drillLessons,
  drillVerdict,
  hadObservedPrograms,
  isDrillAboutPrograms,
  longestWaitMs,
} from '../../src/drills/drill/drill-result';
import { possibleFaults } from '../../src/drills/drill/plan-drill';
import {
  DRILL_GRADE_LABELS,
  describeFailedRequests,
  describeProgramInterruption,
  describeProgramLostWrites,
  judgedPrograms,
  longestInterruptionMs,
  programsGrade,
  programsHeadline,
} from '../../src/drills/drill/with-programs/program-figures';
import { describeRequests } from '../../src/drills/drill/with-programs/program-run';
import { programSentenceSubject } from '../../src/drills/programs/program-impact';
import { shardOfNode } from '../../src/topologies/nodes/shard-roles';
import { formatLocalNumber, localize, localizeAndJoin, localizeDuration, t } from '../l10n';
import { el, type VNode, type VNodeChild } from '../rendering/elements';
import { memoizeLast } from '../rendering/memo';
import { formatLocalDate, formatLocalDateTime, formatTimeOffset } from '../side-panel/activity';
import { runningActionNote } from '../side-panel/side-panel';
import type { PageActions, RenderContext } from '../state/render-context';
import { actionLabel } from '../widgets/action-labels';
import { sectionHeading, textButton } from '../widgets/controls';
import { statusIcon } from '../widgets/status-icon';
import { programInterruptionsChart, testClientsChart } from './drill-charts';
import { compareDrillsButton, drillComparisonSection } from './drill-comparison';
import { programFixesSection, programImpactSection } from './programs';
import { reportBar } from './report-bar';

/** How a drill affected the user's programs, or else its test clients, and why; shown instead of the diagram. */
export function drillReportView(drill: DrillReport, context: RenderContext): VNode {
  const { pageActions, runningActionOf, activityEntries: events, snapshotTime } = context;
  const victim = findCurrentVictim(drill, context.snapshot);
  const drills = events.flatMap((entry) => entry.drill ?? []);
  const hasPrograms = isDrillAboutPrograms(drill);
  return el(
    'article',
    {
      key: `drill ${drill.at}`,
      class: 'report',
      'aria-labelledby': 'verdict',
      on: { keydown: (event: KeyboardEvent) => event.key === 'Escape' && pageActions.showReport(undefined) },
    },
    drillReportBar(drill, victim, drills, context),
    runningActionNote(
      runningActionOf('report') ??
        (drill.run || drill.script ? runningActionOf() : victim && runningActionOf(victim.id)),
    ),
    verdictSection(drill),
    hasPrograms && programFixesSection(drill.programs ?? [], drill.shape, pageActions),
    drillComparisonSection(drill, drills, pageActions),
    hasPrograms ? programResults(drill) : testClientResults(drill),
    eventList(drill),
    el(
      'div',
      { key: 'columns', class: 'columns' },
      adviceSection(drill, context),
      !hasPrograms && clientErrorsSection(drill),
      allDrillsSection(drill, drills, snapshotTime, pageActions),
    ),
  );
}

/** The node to break if the drill is repeated: after a failover, another node is master. */
function findCurrentVictim(
  { victim, felt, fault }: DrillReport,
  snapshot: TopologySnapshot,
): NodeSnapshot | undefined {
  const wasMaster = felt[0]?.master === victim.name;
  const id = wasMaster ? shardOfNode(snapshot, victim.id)?.master?.id : victim.id;
  const node = snapshot.nodes.find((n) => n.id === id);
  return node && possibleFaults(node, snapshot).includes(fault) ? node : undefined;
}

function drillReportBar(
  drill: DrillReport,
  victim: NodeSnapshot | undefined,
  drills: readonly DrillReport[],
  context: RenderContext,
): VNode {
  const { pageActions, runningActionOf } = context;
  const { at, fault } = drill;
  const ranProgramOrScript = Boolean(drill.run ?? drill.script);
  const runAgain = (): void => {
    if (ranProgramOrScript) pageActions.runCommand({ name: 'topology', action: 'drillProgram', drill: at });
    else if (victim && fault !== 'none')
      pageActions.runCommand({ name: 'node', node: victim.id, action: 'drill', fault });
  };
  return reportBar(
    t('Failure drill'),
    at,
    context,
    textButton(t('Run Again'), runAgain, {
      icon: 'debug-rerun',
      kind: 'second',
      disabled:
        !(victim ?? drill.script) ||
        runningActionOf(ranProgramOrScript ? undefined : victim?.id)?.kind === 'running',
    }),
    compareDrillsButton(drill, drills, pageActions),
    el('i', { key: 'sep', class: 'sep' }),
  );
}

const LEVEL_BY_GRADE = { passed: 'ok', failed: 'error', unknown: 'warning' } as const;

/** A headline must not break between a number and its unit. */
const withUnbreakableDurations = (sentence: string): VNodeChild[] =>
  sentence
    .split(/(\d[\d.]* (?:m?s|min)\b)/)
    .map((part, i) => (i % 2 === 1 ? el('span', { class: 'whole' }, part) : part));

/** The verdict, which never changes. */
const verdictSection = memoizeLast((drill: DrillReport): VNode => {
  const { victim, felt, rescue, masterAfter, trouble, remarks = [] } = drill;
  const hasPrograms = isDrillAboutPrograms(drill);
  const grade = describeScriptFailure(drill) ? 'failed' : hasPrograms && programsGrade(drill);
  const faultText = describeFault(drill);
  const scriptOutcome = describeScriptOutcome(drill);
  const finalHealth = describeFinalHealth(drill);
  const hasFailedOver =
    rescue.kind === 'failover' && masterAfter !== undefined && masterAfter !== victim.name;
  const hasProgramHung = judgedPrograms(drill).some(({ hung, outcome }) => hung && outcome !== 'gone');
  const sentences = [
    hasFailedOver
      ? text('{0} while clients were writing, and {1} took over.', faultText, masterAfter)
      : text('{0} while clients were writing.', faultText),
    ...(hasProgramHung ? [text('At least one program hung until the drill undid the fault.')] : []),
  ];
  return el(
    'div',
    { key: 'summary' },
    grade &&
      el('p', { class: 'grade' }, statusIcon(LEVEL_BY_GRADE[grade]), localize(DRILL_GRADE_LABELS[grade])),
    el(
      'h2',
      { id: 'verdict', class: 'verdict' },
      ...withUnbreakableDurations(localize(hasPrograms ? programsHeadline(drill) : drillVerdict(felt))),
    ),
    el('p', { class: 'dim' }, localizeAndJoin(sentences, ' ')),
    scriptOutcome &&
      el('p', { class: describeScriptFailure(drill) ? 'trouble' : 'dim' }, localize(scriptOutcome)),
    finalHealth && el('p', { class: 'dim' }, localize(finalHealth)),
    trouble &&
      el(
        'p',
        { class: 'trouble' },
        localize(text('The topology had not fully recovered when the drill ended: {0}', trouble)),
      ),
    ...remarks.map((remark) => el('p', { class: 'trouble' }, localize(remark))),
  );
});

const labeledValue = (label: string, value: string): VNode =>
  el('div', {}, el('dt', {}, label), el('dd', {}, value));

const masterFigure = ({ masterAfter }: DrillReport): VNode =>
  labeledValue(t('Master afterwards'), masterAfter ?? t('none'));

function clientFigures(drill: DrillReport, ...extraFigures: VNode[]): VNode {
  const { felt } = drill;
  const lostWriteCount = countLostWrites(drill);
  const longestWait = longestWaitMs(felt);
  return el(
    'dl',
    { class: 'figures' },
    labeledValue(t('Longest wait'), longestWait === 0 ? t('none') : localizeDuration(longestWait)),
    labeledValue(
      t('Lost writes'),
      lostWriteCount === undefined ? t('unknown') : formatLocalNumber(lostWriteCount),
    ),
    labeledValue(
      t('Acknowledged writes'),
      formatLocalNumber(felt.reduce((sum, { acknowledged }) => sum + acknowledged, 0)),
    ),
    labeledValue(t('Failed writes'), formatLocalNumber(countFailedWrites(drill))),
    ...extraFigures,
  );
}

/** Without this, failed writes seem to contradict a verdict that nothing was lost. */
const failedWritesNote = (drill: DrillReport): VNodeChild =>
  countFailedWrites(drill) > 0 &&
  el(
    'p',
    { class: 'dim figures-note' },
    t('A failed write is not a lost one: the client got an error, and could try again.'),
  );

const testClientResults = memoizeLast(
  (drill: DrillReport): VNode =>
    el(
      'div',
      { key: 'evidence' },
      clientFigures(drill, masterFigure(drill)),
      failedWritesNote(drill),
      testClientsChart(drill),
      drill.programs && programImpactSection(drill.programs),
    ),
);

const programResults = memoizeLast((drill: DrillReport): VNode => {
  const { programs = [], felt, run } = drill;
  const failedRequests = describeFailedRequests(drill);
  return el(
    'div',
    { key: 'evidence' },
    el(
      'dl',
      { class: 'figures' },
      hadObservedPrograms(drill) &&
        labeledValue(t('Interrupted for'), localize(describeProgramInterruption(drill))),
      hadObservedPrograms(drill) &&
        labeledValue(t('Lost writes'), localize(describeProgramLostWrites(drill))),
      failedRequests && labeledValue(t('Failed requests'), localize(failedRequests)),
      masterFigure(drill),
    ),
    programInterruptionsChart(drill),
    programImpactSection(programs, run?.requests && describeRequests(run.requests)),
    el(
      'details',
      { class: 'test-clients' },
      el('summary', {}, t('Test clients of the drill')),
      el('p', { class: 'dim' }, localize(describeTestClientsOutcome(felt))),
      clientFigures(drill),
      failedWritesNote(drill),
      testClientsChart(drill),
      clientErrorsSection(drill),
    ),
  );
});

const eventList = memoizeLast(
  ({ events }: DrillReport): VNodeChild =>
    events.length > 0 &&
    el(
      'details',
      { key: 'events' },
      el('summary', {}, t('All {0} events', events.length)),
      el(
        'dl',
        { class: 'facts-list' },
        ...events.flatMap(({ afterMs, what }) => [
          el('dt', { class: 'n' }, formatTimeOffset(afterMs)),
          el('dd', {}, localize(what)),
        ]),
      ),
    ),
);

function adviceSection(drill: DrillReport, { snapshot, pageActions }: RenderContext): VNodeChild {
  const setting = drill.shape === 'cluster' ? 'nodeTimeoutMs' : 'downAfterMs';
  const onChangeSettings = () =>
    pageActions.runCommand({ name: 'topology', action: 'changeSettings', setting });
  const recommendations = drillLessons(drill);
  return (
    recommendations.length > 0 &&
    el(
      'section',
      { key: 'advice', 'aria-labelledby': 'advice-title' },
      sectionHeading('advice-title', t('Recommendations'), undefined),
      ...recommendations.map((recommendation) => el('p', {}, localize(recommendation))),
      drill.rescue.kind === 'failover' &&
        snapshot.origin === 'created' &&
        el('p', {}, textButton(actionLabel('changeSettings'), onChangeSettings, { kind: 'second' })),
    )
  );
}

/** The errors that failed writes received, over all clients. */
function clientErrorsSection({ felt }: DrillReport): VNodeChild {
  const countsByError = new Map<string, number>();
  for (const refusal of felt.flatMap((client) => client.refusals))
    countsByError.set(refusal.words, (countsByError.get(refusal.words) ?? 0) + refusal.times);
  const sortedErrors = [...countsByError].sort(([, a], [, b]) => b - a);
  return (
    sortedErrors.length > 0 &&
    el(
      'section',
      { key: 'refusals', 'aria-labelledby': 'refusals-title' },
      sectionHeading('refusals-title', t('Errors returned to clients'), undefined),
      el(
        'dl',
        { class: 'facts-list' },
        ...sortedErrors.flatMap(([message, count]) => [
          el('dt', { class: 'n' }, formatLocalNumber(count)),
          el('dd', { class: 'mono' }, message),
        ]),
      ),
    )
  );
}

/** The longest wait in a drill: that of the user's programs, if any took part. */
const longestWaitOf = (drill: DrillReport): number =>
  hadObservedPrograms(drill) ? longestInterruptionMs(drill) : longestWaitMs(drill.felt);

/** The longest waits of all drills, each linked to its report. */
function allDrillsSection(
  currentDrill: DrillReport,
  drills: readonly DrillReport[],
  now: number,
  pageActions: PageActions,
): VNodeChild {
  const maxWait = Math.max(1, ...drills.map(longestWaitOf));
  const item = (drill: DrillReport) => {
    const { at } = drill;
    const wait = longestWaitOf(drill);
    const [worstProgram] = judgedPrograms(drill);
    const subject = worstProgram
      ? programSentenceSubject(worstProgram, drill.programs ?? [])
      : text('Test clients');
    const day = formatLocalDate(at);
    const time = formatLocalDateTime(at).slice(11, 16);
    return el(
      'li',
      { key: String(at) },
      el(
        'button',
        {
          class: 'run',
          type: 'button',
          'aria-current': at === currentDrill.at ? 'true' : undefined,
          on: { click: () => pageActions.showReport(at) },
        },
        el('span', { class: 'dim' }, day === formatLocalDate(now) ? t('Today') : day, ` ${time}`),
        el('span', { class: 'n' }, wait === 0 ? t('none') : localizeDuration(wait)),
        el(
          'span',
          {},
          localize(
            drills.some(hadObservedPrograms)
              ? text('{0} · {1}', describeFault(drill), subject)
              : describeFault(drill),
          ),
        ),
        el('span', { class: 'track' }, el('i', { css: { transform: `scaleX(${wait / maxWait})` } })),
      ),
    );
  };
  return (
    drills.length > 1 &&
    el(
      'section',
      { key: 'comparison', 'aria-labelledby': 'comparison-title' },
      sectionHeading('comparison-title', t('Longest waits in all drills'), undefined),
      el('ol', {}, ...drills.map(item)),
    )
  );
}
