import type { DrillReport } from '../../src/core/model/observed/drill-report';
import type { NodeSnapshot, TopologySnapshot } from '../../src/core/model/snapshot';
import { text } from '../../src/core/model/text';
import {
  describeFault,
  describeFinalHealth,
  describeScriptFailure,
  describeScriptOutcome,
  describeTestClientsOutcome,
  drillLessons,
  drillVerdict,
  failedWrites,
  hadPrograms,
  isAboutPrograms,
  longestWaitMs,
  lostWrites,
} from '../../src/drills/drill/drill-result';
import { possibleFaults } from '../../src/drills/drill/plan-drill';
import {
  describeFailedRequests,
  describeInterruption,
  describeLostWrites,
  GRADE_LABELS,
  judgedPrograms,
  longestInterruptionMs,
  programsGrade,
  programsHeadline,
} from '../../src/drills/drill/with-programs/program-figures';
import { describeRequests } from '../../src/drills/drill/with-programs/program-run';
import { programTitle } from '../../src/drills/programs/program-impact';
import { shardFor } from '../../src/topologies/nodes/shard-roles';
import { formatNumber, localize, localizeAll, localizeDuration, t } from '../l10n';
import { type Child, el, type VNode } from '../rendering/elements';
import { memo } from '../rendering/memo';
import { dayOf, formatFullTime, formatOffset } from '../side-panel/activity';
import { runningActionNote } from '../side-panel/side-panel';
import type { PageActions, PageScene } from '../state/scene';
import { actionLabel } from '../widgets/action-labels';
import { heading, textButton } from '../widgets/controls';
import { statusIcon } from '../widgets/marks';
import { clientsChart, programsChart } from './drill-charts';
import { compareButton, comparisonSection } from './drill-comparison';
import { programFixesSection, programsTable } from './programs';
import { reportBar } from './report-bar';

/** How a drill affected the user's programs, or else its test clients, and why; shown instead of the diagram. */
export function drillReport(drill: DrillReport, scene: PageScene): VNode {
  const { pageActions, runningAction, events, asOf } = scene;
  const victim = findCurrentVictim(drill, scene.snapshot);
  const drills = events.flatMap((entry) => entry.drill ?? []);
  const hasPrograms = isAboutPrograms(drill);
  return el(
    'article',
    {
      key: `drill ${drill.at}`,
      class: 'report',
      'aria-labelledby': 'verdict',
      on: { keydown: (event: KeyboardEvent) => event.key === 'Escape' && pageActions.showDrill(undefined) },
    },
    drillReportBar(drill, victim, drills, scene),
    runningActionNote(
      runningAction('report') ??
        (drill.run || drill.script ? runningAction() : victim && runningAction(victim.id)),
    ),
    verdictSection(drill),
    hasPrograms && programFixesSection(drill.programs ?? [], drill.shape, pageActions),
    comparisonSection(drill, drills, pageActions),
    hasPrograms ? programEvidence(drill) : clientEvidence(drill),
    eventList(drill),
    el(
      'div',
      { key: 'columns', class: 'columns' },
      adviceSection(drill, scene),
      !hasPrograms && clientErrorsSection(drill),
      allDrillsSection(drill, drills, asOf, pageActions),
    ),
  );
}

/** The node to break if the drill is repeated: after a failover, another node is master. */
function findCurrentVictim(
  { victim, felt, fault }: DrillReport,
  snapshot: TopologySnapshot,
): NodeSnapshot | undefined {
  const wasMaster = felt[0]?.master === victim.name;
  const id = wasMaster ? shardFor(snapshot, victim.id)?.master?.id : victim.id;
  const node = snapshot.nodes.find((n) => n.id === id);
  return node && possibleFaults(node, snapshot).includes(fault) ? node : undefined;
}

function drillReportBar(
  drill: DrillReport,
  victim: NodeSnapshot | undefined,
  drills: readonly DrillReport[],
  scene: PageScene,
): VNode {
  const { pageActions, runningAction } = scene;
  const { at, fault } = drill;
  const isOfTopology = Boolean(drill.run ?? drill.script);
  const runAgain = (): void => {
    if (isOfTopology) pageActions.call({ name: 'topology', action: 'drillProgram', drill: at });
    else if (victim && fault !== 'none')
      pageActions.call({ name: 'node', node: victim.id, action: 'drill', fault });
  };
  return reportBar(
    t('Failure drill'),
    at,
    scene,
    textButton(t('Run Again'), runAgain, {
      icon: 'debug-rerun',
      kind: 'second',
      disabled:
        !(victim ?? drill.script) || runningAction(isOfTopology ? undefined : victim?.id)?.kind === 'running',
    }),
    compareButton(drill, drills, pageActions),
    el('i', { key: 'sep', class: 'sep' }),
  );
}

const LEVELS = { passed: 'ok', failed: 'error', unknown: 'warning' } as const;

/** A headline must not break between a number and its unit. */
const withWholeDurations = (sentence: string): Child[] =>
  sentence
    .split(/(\d[\d.]* (?:m?s|min)\b)/)
    .map((part, i) => (i % 2 === 1 ? el('span', { class: 'whole' }, part) : part));

/** The verdict, which never changes. */
const verdictSection = memo((drill: DrillReport): VNode => {
  const { victim, felt, rescue, masterAfter, trouble, remarks = [] } = drill;
  const hasPrograms = isAboutPrograms(drill);
  const grade = describeScriptFailure(drill) ? 'failed' : hasPrograms && programsGrade(drill);
  const faultText = describeFault(drill);
  const script = describeScriptOutcome(drill);
  const health = describeFinalHealth(drill);
  const tookOver = rescue.kind === 'failover' && masterAfter !== undefined && masterAfter !== victim.name;
  const wasHeld = judgedPrograms(drill).some(({ hung, outcome }) => hung && outcome !== 'gone');
  const sentences = [
    tookOver
      ? text('{0} while clients were writing, and {1} took over.', faultText, masterAfter)
      : text('{0} while clients were writing.', faultText),
    ...(wasHeld ? [text('At least one program hung until the drill undid the fault.')] : []),
  ];
  return el(
    'div',
    { key: 'summary' },
    grade && el('p', { class: 'grade' }, statusIcon(LEVELS[grade]), localize(GRADE_LABELS[grade])),
    el(
      'h2',
      { id: 'verdict', class: 'verdict' },
      ...withWholeDurations(localize(hasPrograms ? programsHeadline(drill) : drillVerdict(felt))),
    ),
    el('p', { class: 'dim' }, localizeAll(sentences, ' ')),
    script && el('p', { class: describeScriptFailure(drill) ? 'trouble' : 'dim' }, localize(script)),
    health && el('p', { class: 'dim' }, localize(health)),
    trouble &&
      el(
        'p',
        { class: 'trouble' },
        localize(text('The topology had not fully recovered when the drill ended: {0}', trouble)),
      ),
    ...remarks.map((remark) => el('p', { class: 'trouble' }, localize(remark))),
  );
});

const figure = (label: string, value: string): VNode =>
  el('div', {}, el('dt', {}, label), el('dd', {}, value));

const masterFigure = ({ masterAfter }: DrillReport): VNode =>
  figure(t('Master afterwards'), masterAfter ?? t('none'));

function clientFigures(drill: DrillReport, ...extraFigures: VNode[]): VNode {
  const { felt } = drill;
  const lost = lostWrites(drill);
  const wait = longestWaitMs(felt);
  return el(
    'dl',
    { class: 'figures' },
    figure(t('Longest wait'), wait === 0 ? t('none') : localizeDuration(wait)),
    figure(t('Lost writes'), lost === undefined ? t('unknown') : formatNumber(lost)),
    figure(
      t('Acknowledged writes'),
      formatNumber(felt.reduce((sum, { acknowledged }) => sum + acknowledged, 0)),
    ),
    figure(t('Failed writes'), formatNumber(failedWrites(drill))),
    ...extraFigures,
  );
}

const clientEvidence = memo(
  (drill: DrillReport): VNode =>
    el(
      'div',
      { key: 'evidence' },
      clientFigures(drill, masterFigure(drill)),
      clientsChart(drill),
      drill.programs && programsTable(drill.programs),
    ),
);

const programEvidence = memo((drill: DrillReport): VNode => {
  const { programs = [], felt, run } = drill;
  const requests = describeFailedRequests(drill);
  return el(
    'div',
    { key: 'evidence' },
    el(
      'dl',
      { class: 'figures' },
      hadPrograms(drill) && figure(t('Interrupted for'), localize(describeInterruption(drill))),
      hadPrograms(drill) && figure(t('Lost writes'), localize(describeLostWrites(drill))),
      requests && figure(t('Failed requests'), localize(requests)),
      masterFigure(drill),
    ),
    programsChart(drill),
    programsTable(programs, run?.requests && describeRequests(run.requests)),
    el(
      'details',
      { class: 'test-clients' },
      el('summary', {}, t('Test clients of the drill')),
      el('p', { class: 'dim' }, localize(describeTestClientsOutcome(felt))),
      clientFigures(drill),
      clientsChart(drill),
      clientErrorsSection(drill),
    ),
  );
});

const eventList = memo(
  ({ events }: DrillReport): Child =>
    events.length > 0 &&
    el(
      'details',
      { key: 'events' },
      el('summary', {}, t('All {0} events', events.length)),
      el(
        'dl',
        { class: 'facts-list' },
        ...events.flatMap(({ afterMs, what }) => [
          el('dt', { class: 'n' }, formatOffset(afterMs)),
          el('dd', {}, localize(what)),
        ]),
      ),
    ),
);

function adviceSection(drill: DrillReport, { snapshot, pageActions }: PageScene): Child {
  const setting = drill.shape === 'cluster' ? 'nodeTimeoutMs' : 'downAfterMs';
  const onChangeSettings = () => pageActions.call({ name: 'topology', action: 'changeSettings', setting });
  const recommendations = drillLessons(drill);
  return (
    recommendations.length > 0 &&
    el(
      'section',
      { key: 'advice', 'aria-labelledby': 'advice-title' },
      heading('advice-title', t('Recommendations'), undefined),
      ...recommendations.map((lesson) => el('p', {}, localize(lesson))),
      drill.rescue.kind === 'failover' &&
        snapshot.origin === 'created' &&
        el('p', {}, textButton(actionLabel('changeSettings'), onChangeSettings, { kind: 'second' })),
    )
  );
}

/** The errors that failed writes received, over all clients. */
function clientErrorsSection({ felt }: DrillReport): Child {
  const countsByError = new Map<string, number>();
  for (const refusal of felt.flatMap((client) => client.refusals))
    countsByError.set(refusal.words, (countsByError.get(refusal.words) ?? 0) + refusal.times);
  const sortedErrors = [...countsByError].sort(([, a], [, b]) => b - a);
  return (
    sortedErrors.length > 0 &&
    el(
      'section',
      { key: 'refusals', 'aria-labelledby': 'refusals-title' },
      heading('refusals-title', t('Errors returned to clients'), undefined),
      el(
        'dl',
        { class: 'facts-list' },
        ...sortedErrors.flatMap(([message, count]) => [
          el('dt', { class: 'n' }, formatNumber(count)),
          el('dd', { class: 'mono' }, message),
        ]),
      ),
    )
  );
}

/** The longest wait in a drill: that of the user's programs, if any took part. */
const longestWaitOf = (drill: DrillReport): number =>
  hadPrograms(drill) ? longestInterruptionMs(drill) : longestWaitMs(drill.felt);

/** The longest waits of all drills, each linked to its report. */
function allDrillsSection(
  currentDrill: DrillReport,
  drills: readonly DrillReport[],
  now: number,
  pageActions: PageActions,
): Child {
  const maxWait = Math.max(1, ...drills.map(longestWaitOf));
  const item = (drill: DrillReport) => {
    const { at } = drill;
    const wait = longestWaitOf(drill);
    const [worst] = judgedPrograms(drill);
    const subject = worst ? programTitle(worst, drill.programs ?? []) : text('Test clients');
    const day = dayOf(at);
    const time = formatFullTime(at).slice(11, 16);
    return el(
      'li',
      { key: String(at) },
      el(
        'button',
        {
          class: 'run',
          type: 'button',
          'aria-current': at === currentDrill.at ? 'true' : undefined,
          on: { click: () => pageActions.showDrill(at) },
        },
        el('span', { class: 'dim' }, day === dayOf(now) ? t('Today') : day, ` ${time}`),
        el('span', { class: 'n' }, wait === 0 ? t('none') : localizeDuration(wait)),
        el(
          'span',
          {},
          localize(
            drills.some(hadPrograms)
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
      heading('comparison-title', t('Longest waits in all drills'), undefined),
      el('ol', {}, ...drills.map(item)),
    )
  );
}
