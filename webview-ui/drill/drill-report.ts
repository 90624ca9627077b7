import type { DrillReport } from '../../src/core/model/observed/drill-report';
import type { NodeSnapshot, TopologySnapshot } from '../../src/core/model/snapshot';
import { text } from '../../src/core/model/text';
import {
  drillVerdict,
  failedWrites,
  faultDone,
  finalHealth,
  hadPrograms,
  isAboutPrograms,
  lessons,
  longestWait,
  lostWrites,
  scriptFailure,
  scriptOutcome,
  testClientsOutcome,
} from '../../src/drills/drill/drill-result';
import { possibleFaults } from '../../src/drills/drill/plan-drill';
import {
  describeRequests,
  failedRequestsFigure,
  GRADE_WORDS,
  interruptionFigure,
  judgedPrograms,
  longestInterruption,
  lossFigure,
  programsGrade,
  programsHeadline,
} from '../../src/drills/drill/with-programs/program-figures';
import { programTitle } from '../../src/drills/programs/program-impact';
import { shardFor } from '../../src/topologies/failover/plan-failover';
import { duration, localize, localizeAll, number, t } from '../l10n';
import { type Child, el, type VNode } from '../rendering/elements';
import { memo } from '../rendering/memo';
import { afterCause, dayOf, fullTime } from '../side-panel/activity';
import { runningNote } from '../side-panel/side-panel';
import type { PageActions, Scene } from '../state/scene';
import { actionLabel } from '../widgets/action-labels';
import { heading, textButton } from '../widgets/controls';
import { statusIcon } from '../widgets/marks';
import { clientsCourse, programsCourse } from './drill-charts';
import { compareButton, sideBySide } from './drill-comparison';
import { fixes, programsTable } from './programs';
import { reportBar } from './report-bar';

/** How a drill affected the user's programs, or else its test clients, and why; shown instead of the diagram. */
export function drillReport(drill: DrillReport, scene: Scene): VNode {
  const { act, runningAction, events, asOf } = scene;
  const victim = victimNow(drill, scene.snapshot);
  const drills = events.flatMap((entry) => entry.drill ?? []);
  const hasPrograms = isAboutPrograms(drill);
  return el(
    'article',
    {
      key: `drill ${drill.at}`,
      class: 'report',
      'aria-labelledby': 'verdict',
      on: { keydown: (event: KeyboardEvent) => event.key === 'Escape' && act.showDrill(undefined) },
    },
    header(drill, victim, drills, scene),
    runningNote(
      runningAction('report') ??
        (drill.run || drill.script ? runningAction() : victim && runningAction(victim.id)),
    ),
    summary(drill),
    hasPrograms && fixes(drill.programs ?? [], drill.shape, act),
    sideBySide(drill, drills, act),
    hasPrograms ? programEvidence(drill) : clientEvidence(drill),
    eventList(drill),
    el(
      'div',
      { key: 'columns', class: 'columns' },
      advice(drill, scene),
      !hasPrograms && refusals(drill),
      comparison(drill, drills, asOf, act),
    ),
  );
}

/** The node to break if the drill is repeated: after a failover, another node is master. */
function victimNow(
  { victim, felt, fault }: DrillReport,
  snapshot: TopologySnapshot,
): NodeSnapshot | undefined {
  const wasMaster = felt[0]?.master === victim.name;
  const id = wasMaster ? shardFor(snapshot, victim.id)?.master?.id : victim.id;
  const node = snapshot.nodes.find((n) => n.id === id);
  return node && possibleFaults(node, snapshot).includes(fault) ? node : undefined;
}

function header(
  drill: DrillReport,
  victim: NodeSnapshot | undefined,
  all: readonly DrillReport[],
  scene: Scene,
): VNode {
  const { act, runningAction } = scene;
  const { at, fault } = drill;
  const isOfTopology = Boolean(drill.run ?? drill.script);
  const again = (): void => {
    if (isOfTopology) act.call({ name: 'topology', action: 'drillProgram', drill: at });
    else if (victim && fault !== 'none') act.call({ name: 'node', node: victim.id, action: 'drill', fault });
  };
  return reportBar(
    t('Failure drill'),
    at,
    scene,
    textButton(t('Run Again'), again, {
      icon: 'debug-rerun',
      kind: 'second',
      disabled:
        !(victim ?? drill.script) || runningAction(isOfTopology ? undefined : victim?.id)?.kind === 'running',
    }),
    compareButton(drill, all, act),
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
const summary = memo((drill: DrillReport): VNode => {
  const { victim, felt, rescue, masterAfter, trouble, remarks = [] } = drill;
  const hasPrograms = isAboutPrograms(drill);
  const grade = scriptFailure(drill) ? 'failed' : hasPrograms && programsGrade(drill);
  const done = faultDone(drill);
  const script = scriptOutcome(drill);
  const health = finalHealth(drill);
  const tookOver = rescue.kind === 'failover' && masterAfter !== undefined && masterAfter !== victim.name;
  const wasHeld = judgedPrograms(drill).some(({ hung, outcome }) => hung && outcome !== 'gone');
  const story = [
    tookOver
      ? text('{0} while clients were writing, and {1} took over.', done, masterAfter)
      : text('{0} while clients were writing.', done),
    ...(wasHeld ? [text('At least one program hung until the drill undid the fault.')] : []),
  ];
  return el(
    'div',
    { key: 'summary' },
    grade && el('p', { class: 'grade' }, statusIcon(LEVELS[grade]), localize(GRADE_WORDS[grade])),
    el(
      'h2',
      { id: 'verdict', class: 'verdict' },
      ...withWholeDurations(localize(hasPrograms ? programsHeadline(drill) : drillVerdict(felt))),
    ),
    el('p', { class: 'dim' }, localizeAll(story, ' ')),
    script && el('p', { class: scriptFailure(drill) ? 'trouble' : 'dim' }, localize(script)),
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

function clientFigures(drill: DrillReport, ...more: VNode[]): VNode {
  const { felt } = drill;
  const lost = lostWrites(drill);
  const wait = longestWait(felt);
  return el(
    'dl',
    { class: 'figures' },
    figure(t('Longest wait'), wait === 0 ? t('none') : duration(wait)),
    figure(t('Lost writes'), lost === undefined ? t('unknown') : number(lost)),
    figure(t('Acknowledged writes'), number(felt.reduce((sum, { acknowledged }) => sum + acknowledged, 0))),
    figure(t('Failed writes'), number(failedWrites(drill))),
    ...more,
  );
}

const clientEvidence = memo(
  (drill: DrillReport): VNode =>
    el(
      'div',
      { key: 'evidence' },
      clientFigures(drill, masterFigure(drill)),
      clientsCourse(drill),
      drill.programs && programsTable(drill.programs),
    ),
);

const programEvidence = memo((drill: DrillReport): VNode => {
  const { programs = [], felt, run } = drill;
  const requests = failedRequestsFigure(drill);
  return el(
    'div',
    { key: 'evidence' },
    el(
      'dl',
      { class: 'figures' },
      hadPrograms(drill) && figure(t('Interrupted for'), localize(interruptionFigure(drill))),
      hadPrograms(drill) && figure(t('Lost writes'), localize(lossFigure(drill))),
      requests && figure(t('Failed requests'), localize(requests)),
      masterFigure(drill),
    ),
    programsCourse(drill),
    programsTable(programs, run?.requests && describeRequests(run.requests)),
    el(
      'details',
      { class: 'test-clients' },
      el('summary', {}, t('Test clients of the drill')),
      el('p', { class: 'dim' }, localize(testClientsOutcome(felt))),
      clientFigures(drill),
      clientsCourse(drill),
      refusals(drill),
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
          el('dt', { class: 'n' }, afterCause(afterMs)),
          el('dd', {}, localize(what)),
        ]),
      ),
    ),
);

function advice(drill: DrillReport, { snapshot, act }: Scene): Child {
  const setting = drill.shape === 'cluster' ? 'nodeTimeoutMs' : 'downAfterMs';
  const change = () => act.call({ name: 'topology', action: 'changeSettings', setting });
  const found = lessons(drill);
  return (
    found.length > 0 &&
    el(
      'section',
      { key: 'advice', 'aria-labelledby': 'advice-title' },
      heading('advice-title', t('Recommendations'), undefined),
      ...found.map((lesson) => el('p', {}, localize(lesson))),
      drill.rescue.kind === 'failover' &&
        snapshot.origin === 'created' &&
        el('p', {}, textButton(actionLabel('changeSettings'), change, { kind: 'second' })),
    )
  );
}

/** The errors that failed writes received, over all clients. */
function refusals({ felt }: DrillReport): Child {
  const times = new Map<string, number>();
  for (const one of felt.flatMap((client) => client.refusals))
    times.set(one.words, (times.get(one.words) ?? 0) + one.times);
  const all = [...times].sort(([, a], [, b]) => b - a);
  return (
    all.length > 0 &&
    el(
      'section',
      { key: 'refusals', 'aria-labelledby': 'refusals-title' },
      heading('refusals-title', t('Errors returned to clients'), undefined),
      el(
        'dl',
        { class: 'facts-list' },
        ...all.flatMap(([words, count]) => [
          el('dt', { class: 'n' }, number(count)),
          el('dd', { class: 'mono' }, words),
        ]),
      ),
    )
  );
}

/** The longest wait in a drill: that of the user's programs, if any took part. */
const waitIn = (drill: DrillReport): number =>
  hadPrograms(drill) ? longestInterruption(drill) : longestWait(drill.felt);

/** The longest waits of all drills, each linked to its report. */
function comparison(shown: DrillReport, all: readonly DrillReport[], now: number, act: PageActions): Child {
  const most = Math.max(1, ...all.map(waitIn));
  const item = (drill: DrillReport) => {
    const { at } = drill;
    const wait = waitIn(drill);
    const [worst] = judgedPrograms(drill);
    const whose = worst ? programTitle(worst, drill.programs ?? []) : text('Test clients');
    const day = dayOf(at);
    const time = fullTime(at).slice(11, 16);
    return el(
      'li',
      { key: String(at) },
      el(
        'button',
        {
          class: 'run',
          type: 'button',
          'aria-current': at === shown.at ? 'true' : undefined,
          on: { click: () => act.showDrill(at) },
        },
        el('span', { class: 'dim' }, day === dayOf(now) ? t('Today') : day, ` ${time}`),
        el('span', { class: 'n' }, wait === 0 ? t('none') : duration(wait)),
        el(
          'span',
          {},
          localize(all.some(hadPrograms) ? text('{0} · {1}', faultDone(drill), whose) : faultDone(drill)),
        ),
        el('span', { class: 'track' }, el('i', { css: { transform: `scaleX(${wait / most})` } })),
      ),
    );
  };
  return (
    all.length > 1 &&
    el(
      'section',
      { key: 'comparison', 'aria-labelledby': 'comparison-title' },
      heading('comparison-title', t('Longest waits in all drills'), undefined),
      el('ol', {}, ...all.map(item)),
    )
  );
}
