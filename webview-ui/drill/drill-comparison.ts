import type { DrillReport } from '../../src/core/model/observed/drill-report';
import {
  compareDrills,
  type DrillComparisonRow,
  findBaselineDrill,
} from '../../src/drills/drill/compare-drills';
import { describeFault } from '../../src/drills/drill/drill-result';
import { localize, t } from '../l10n';
import { el, type VNode, type VNodeChild } from '../rendering/elements';
import { memoizeLast } from '../rendering/memo';
import { formatLocalDateTime } from '../side-panel/activity';
import type { PageActions } from '../state/render-context';
import { sectionHeading, textButton } from '../widgets/controls';
import { comparableProgramTracks, comparableWriteCharts } from './drill-charts';

/** The drill that the user compares a drill with. Both are identified by the time their fault began. */
const comparedDrillTimes = new Map<number, number | undefined>();

const comparedDrillOf = (drill: DrillReport, drills: readonly DrillReport[]): DrillReport | undefined =>
  drills.find(({ at }) => at === comparedDrillTimes.get(drill.at));

function setComparedDrill(
  drill: DrillReport,
  otherDrillAt: number | undefined,
  pageActions: PageActions,
): void {
  comparedDrillTimes.set(drill.at, otherDrillAt);
  pageActions.redraw();
}

/** Shows or hides the comparison; nothing if there is no other drill. */
export function compareDrillsButton(
  drill: DrillReport,
  drills: readonly DrillReport[],
  pageActions: PageActions,
): VNodeChild {
  const baseline = findBaselineDrill(drill, drills);
  const isShown = comparedDrillOf(drill, drills) !== undefined;
  const toggle = (): void => setComparedDrill(drill, isShown ? undefined : baseline?.at, pageActions);
  return (
    baseline &&
    textButton(isShown ? t('Hide Comparison') : t('Compare'), toggle, { key: 'compare', kind: 'second' })
  );
}

const formatStartTime = ({ at }: DrillReport): string => formatLocalDateTime(at).slice(0, 19);

/** A drill next to another one, the earlier on the left. */
export function drillComparisonSection(
  drill: DrillReport,
  drills: readonly DrillReport[],
  pageActions: PageActions,
): VNodeChild {
  const otherDrill = comparedDrillOf(drill, drills);
  if (!otherDrill) return undefined;
  const [earlier, later] = otherDrill.at < drill.at ? [otherDrill, drill] : [drill, otherDrill];
  const { verdict, whyNoDifferences: note } = compareDrills(earlier, later);
  const [resultsTable, testClientsTable] = comparisonTables(earlier, later, drill);
  const option = (report: DrillReport): VNode =>
    el(
      'option',
      { key: String(report.at), value: String(report.at), selected: report === otherDrill },
      `${formatStartTime(report)} · ${localize(describeFault(report))}`,
    );
  const onChange = (event: Event): void =>
    setComparedDrill(drill, Number((event.target as HTMLSelectElement).value), pageActions);
  return el(
    'section',
    { key: 'side by side', class: 'side-by-side', 'aria-labelledby': 'side-title' },
    sectionHeading('side-title', localize(verdict), undefined),
    drills.length > 2 &&
      el(
        'label',
        { key: 'other' },
        t('Compare with'),
        el('select', { on: { change: onChange } }, ...drills.filter(({ at }) => at !== drill.at).map(option)),
      ),
    resultsTable,
    note && el('p', { class: 'dim' }, localize(note)),
    testClientsTable,
  );
}

const comparisonTables = memoizeLast(
  (earlier: DrillReport, later: DrillReport, currentDrill: DrillReport): VNode[] => {
    const {
      resultRows: results,
      testClientRows: testClients,
      settingDifferences: differences,
    } = compareDrills(earlier, later);
    const row = (name: string, cells: readonly VNodeChild[], kind?: string): VNode =>
      el('tr', { class: kind }, el('th', { scope: 'row' }, name), ...cells.map((cell) => el('td', {}, cell)));
    const rows = (comparedRows: readonly DrillComparisonRow[], kind?: string): VNode[] =>
      comparedRows.map(([name, ...values]) =>
        row(
          localize(name),
          values.map((value) => localize(value)),
          kind,
        ),
      );
    const columnHeader = (report: DrillReport): VNode =>
      el(
        'th',
        { scope: 'col' },
        report === currentDrill ? t('{0} (this drill)', formatStartTime(report)) : formatStartTime(report),
      );
    const table = (...body: VNode[]): VNode =>
      el(
        'table',
        { key: 'table' },
        el('thead', {}, el('tr', {}, el('td', {}), columnHeader(earlier), columnHeader(later))),
        el('tbody', {}, ...body),
      );
    const mainRows = [...rows(differences, 'differs'), ...rows(results)];
    const writesRow = row(t('Writes per 100 ms'), comparableWriteCharts([earlier, later]));
    if (testClients.length === 0) return [table(...mainRows, writesRow)];
    return [
      table(...mainRows, row(t('Longest interruption'), comparableProgramTracks([earlier, later]))),
      el(
        'details',
        { key: 'test clients' },
        el('summary', {}, t('Test clients of the drill')),
        table(...rows(testClients), writesRow),
      ),
    ];
  },
);
