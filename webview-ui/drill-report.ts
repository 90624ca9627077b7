import {
  type DrillReport,
  drillVerdict,
  failedWrites,
  faultDone,
  hadPrograms,
  lessons,
  longestWait,
  lostWrites,
  testClientsOutcome,
} from '../src/domain/drill/drill-result';
import { possibleFaults } from '../src/domain/drill/plan-drill';
import { shardFor } from '../src/domain/failover/plan-failover';
import { programAdvice } from '../src/domain/programs/program-advice';
import { programsOutcome } from '../src/domain/programs/program-impact';
import type { NodeSnapshot, TopologySnapshot } from '../src/domain/snapshot';
import { text } from '../src/domain/text';
import { actionLabel } from './action-labels';
import { heading, textButton } from './controls';
import { course } from './drill-charts';
import { compareButton, sideBySide } from './drill-comparison';
import { type Child, el, type VNode } from './elements';
import { duration, localize, number, t } from './l10n';
import { memo } from './memo';
import { adviceParagraphs, programsTable } from './programs';
import { afterCause, dayOf, fullTime } from './rail/activity';
import { runningNote } from './rail/rail';
import { reportBar } from './report-bar';
import type { PageActions, Scene } from './scene';

/** How a drill affected clients, and why; shown instead of the diagram. */
export function drillReport(drill: DrillReport, scene: Scene): VNode {
  const { act, runningAction, events, asOf } = scene;
  const victim = victimNow(drill, scene.snapshot);
  const drills = events.flatMap((entry) => entry.drill ?? []);
  return el(
    'article',
    {
      key: `drill ${drill.at}`,
      class: 'report',
      'aria-labelledby': 'verdict',
      on: { keydown: (event: KeyboardEvent) => event.key === 'Escape' && act.showDrill(undefined) },
    },
    header(drill, victim, scene),
    runningNote(runningAction('report') ?? (victim && runningAction(victim.id))),
    summary(drill),
    compareButton(drill, drills, act),
    sideBySide(drill, drills, act),
    measured(drill),
    el(
      'div',
      { class: 'columns' },
      advice(drill, scene),
      refusals(drill),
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

function header(drill: DrillReport, victim: NodeSnapshot | undefined, scene: Scene): VNode {
  const { act, runningAction } = scene;
  const { at, fault } = drill;
  const again = () => victim && act.call({ name: 'node', node: victim.id, action: 'drill', fault });
  return reportBar(
    t('Failure drill'),
    at,
    scene,
    textButton(t('Run Again'), again, {
      icon: 'debug-rerun',
      kind: 'second',
      disabled: !victim || runningAction(victim.id)?.kind === 'running',
    }),
    el('i', { class: 'sep' }),
  );
}

/** The verdict and the main figures, which never change. */
const summary = memo((drill: DrillReport): VNode => {
  const { victim, felt, rescue, masterAfter, trouble, remarks = [], programs = [], shape } = drill;
  const hasPrograms = hadPrograms(drill);
  const cures = programAdvice(programs, shape);
  const done = faultDone(drill);
  const tookOver = rescue.kind === 'failover' && masterAfter !== undefined && masterAfter !== victim.name;
  const lost = lostWrites(drill);
  const wait = longestWait(felt);
  const figure = (label: string, value: string) => el('div', {}, el('dt', {}, label), el('dd', {}, value));
  return el(
    'div',
    { key: 'summary' },
    el(
      'h2',
      { id: 'verdict', class: 'verdict' },
      localize(hasPrograms ? programsOutcome(programs) : drillVerdict(felt)),
    ),
    el(
      'p',
      { class: 'dim' },
      localize(
        tookOver
          ? text('{0} while clients were writing, and {1} took over.', done, masterAfter)
          : text('{0} while clients were writing.', done),
      ),
    ),
    trouble &&
      el(
        'p',
        { class: 'trouble' },
        localize(text('The topology had not fully recovered when the drill ended: {0}', trouble)),
      ),
    ...remarks.map((remark) => el('p', { class: 'trouble' }, localize(remark))),
    hasPrograms && programsTable(programs),
    hasPrograms &&
      cures.length > 0 &&
      el(
        'section',
        { class: 'cures', 'aria-labelledby': 'cures-title' },
        heading('cures-title', t('What to change in your programs'), undefined),
        ...cures.flatMap(adviceParagraphs),
      ),
    hasPrograms && heading('test-clients-title', t('Test clients of the drill'), undefined),
    hasPrograms && el('p', { class: 'dim' }, localize(testClientsOutcome(felt))),
    el(
      'dl',
      { class: 'figures' },
      figure(t('Longest wait'), wait === 0 ? t('none') : duration(wait)),
      figure(t('Lost writes'), lost === undefined ? t('unknown') : number(lost)),
      figure(t('Acknowledged writes'), number(felt.reduce((sum, { acknowledged }) => sum + acknowledged, 0))),
      figure(t('Failed writes'), number(failedWrites(drill))),
      figure(t('Master afterwards'), masterAfter ?? t('none')),
    ),
  );
});

const measured = memo((drill: DrillReport): VNode => {
  const { events } = drill;
  return el(
    'div',
    { key: 'measured' },
    drill.programs && !hadPrograms(drill) && programsTable(drill.programs),
    course(drill),
    events.length > 0 &&
      el(
        'details',
        {},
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
});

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

/** The longest waits of all drills, each linked to its report. */
function comparison(shown: DrillReport, all: readonly DrillReport[], now: number, act: PageActions): Child {
  const most = Math.max(1, ...all.map(({ felt }) => longestWait(felt)));
  const item = (drill: DrillReport) => {
    const { at, felt } = drill;
    const wait = longestWait(felt);
    const [day, time] = [dayOf(at), fullTime(at).slice(11, 16)];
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
        el('span', {}, localize(faultDone(drill))),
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
