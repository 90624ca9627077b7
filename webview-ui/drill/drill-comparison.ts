import type { DrillReport } from '../../src/core/model/observed/drill-report';
import { baselineFor, type ComparedRow, compareDrills } from '../../src/drills/drill/compare-drills';
import { faultDone } from '../../src/drills/drill/drill-result';
import { localize, t } from '../l10n';
import { type Child, el, type VNode } from '../rendering/elements';
import { memo } from '../rendering/memo';
import { fullTime } from '../side-panel/activity';
import type { PageActions } from '../state/scene';
import { heading, textButton } from '../widgets/controls';
import { programsToCompare, writesToCompare } from './drill-charts';

/** The drill that the user compares a drill with. Both are identified by the time their fault began. */
const partners = new Map<number, number | undefined>();

const partnerOf = (drill: DrillReport, all: readonly DrillReport[]): DrillReport | undefined =>
  all.find(({ at }) => at === partners.get(drill.at));

function choose(drill: DrillReport, other: number | undefined, act: PageActions): void {
  partners.set(drill.at, other);
  act.redraw();
}

/** Shows or hides the comparison; nothing if there is no other drill. */
export function compareButton(drill: DrillReport, all: readonly DrillReport[], act: PageActions): Child {
  const baseline = baselineFor(drill, all);
  const isShown = partnerOf(drill, all) !== undefined;
  const toggle = (): void => choose(drill, isShown ? undefined : baseline?.at, act);
  return (
    baseline &&
    textButton(isShown ? t('Hide Comparison') : t('Compare'), toggle, { key: 'compare', kind: 'second' })
  );
}

const startOf = ({ at }: DrillReport): string => fullTime(at).slice(0, 19);

/** A drill next to another one, the earlier on the left. */
export function sideBySide(drill: DrillReport, all: readonly DrillReport[], act: PageActions): Child {
  const other = partnerOf(drill, all);
  if (!other) return undefined;
  const [earlier, later] = other.at < drill.at ? [other, drill] : [drill, other];
  const { verdict, note } = compareDrills(earlier, later);
  const [results, testClients] = tables(earlier, later, drill);
  const option = (one: DrillReport): VNode =>
    el(
      'option',
      { key: String(one.at), value: String(one.at), selected: one === other },
      `${startOf(one)} · ${localize(faultDone(one))}`,
    );
  const change = (event: Event): void =>
    choose(drill, Number((event.target as HTMLSelectElement).value), act);
  return el(
    'section',
    { key: 'side by side', class: 'side-by-side', 'aria-labelledby': 'side-title' },
    heading('side-title', localize(verdict), undefined),
    all.length > 2 &&
      el(
        'label',
        { key: 'other' },
        t('Compare with'),
        el('select', { on: { change } }, ...all.filter(({ at }) => at !== drill.at).map(option)),
      ),
    results,
    note && el('p', { class: 'dim' }, localize(note)),
    testClients,
  );
}

const tables = memo((earlier: DrillReport, later: DrillReport, shown: DrillReport): VNode[] => {
  const { results, testClients, differences } = compareDrills(earlier, later);
  const row = (name: string, cells: readonly Child[], kind?: string): VNode =>
    el('tr', { class: kind }, el('th', { scope: 'row' }, name), ...cells.map((cell) => el('td', {}, cell)));
  const rows = (all: readonly ComparedRow[], kind?: string): VNode[] =>
    all.map(([name, ...values]) =>
      row(
        localize(name),
        values.map((value) => localize(value)),
        kind,
      ),
    );
  const title = (one: DrillReport): VNode =>
    el('th', { scope: 'col' }, one === shown ? t('{0} (this drill)', startOf(one)) : startOf(one));
  const table = (...body: VNode[]): VNode =>
    el(
      'table',
      { key: 'table' },
      el('thead', {}, el('tr', {}, el('td', {}), title(earlier), title(later))),
      el('tbody', {}, ...body),
    );
  const first = [...rows(differences, 'differs'), ...rows(results)];
  const writes = row(t('Writes per 100 ms'), writesToCompare([earlier, later]));
  if (testClients.length === 0) return [table(...first, writes)];
  return [
    table(...first, row(t('Longest interruption'), programsToCompare([earlier, later]))),
    el(
      'details',
      { key: 'test clients' },
      el('summary', {}, t('Test clients of the drill')),
      table(...rows(testClients), writes),
    ),
  ];
});
