import { seriousFindings } from '../../src/core/model/health/topology-health';
import { hidesFindings } from '../../src/core/model/manual-mode';
import { describeRepair } from '../../src/core/model/rules/repair-text';
import {
  type Finding,
  type FindingSeverity,
  rootCausesIn,
  symptomsOf,
} from '../../src/core/model/rules/rule';
import { isReadOnly } from '../../src/core/model/sources';
import { getOrCreate, groupBy } from '../../src/core/model/util/collections';
import { formatLocalNumber, localize, t } from '../l10n';
import { withoutMigrationFindings } from '../migration/open-slots';
import { el, screenReaderOnly, type VNode, type VNodeChild } from '../rendering/elements';
import type { RenderContext } from '../state/render-context';
import { ACTIVITY_SIDE_PANEL } from '../state/view-state';
import { iconButton, sectionHeading, textButton } from '../widgets/controls';
import { copyButton } from '../widgets/copy';
import { type IconName, icon } from '../widgets/icons';
import { sourceLineButtons } from './next-start';

const ICONS: Readonly<Record<FindingSeverity, IconName>> = {
  error: 'error',
  warning: 'warning',
  info: 'lightbulb',
};

/** Whether each listed finding is expanded, by id: its initial state, or the user's choice. */
const isExpandedById = new Map<string, boolean>();

/** A button with the number of findings that opens the list; omitted if there are none. */
export function findingsButton({ findings, snapshot, sidePanel, pageActions }: RenderContext): VNodeChild {
  const rootCauses = rootCausesIn(withoutMigrationFindings(findings, snapshot));
  if (rootCauses.length === 0) return undefined;
  const isOpen = sidePanel.kind === 'findings';
  const worstSeverity = rootCauses[0]?.severity ?? 'info';
  // As in the tree, suggestions do not count as findings.
  const seriousCount = seriousFindings(rootCauses).length;
  const label =
    seriousCount === 0
      ? rootCauses.length === 1
        ? t('1 suggestion')
        : t('{0} suggestions', formatLocalNumber(rootCauses.length))
      : seriousCount === 1
        ? t('1 finding')
        : t('{0} findings', formatLocalNumber(seriousCount));
  return el(
    'button',
    {
      key: 'findings',
      class: `btn small ${worstSeverity}${isOpen ? ' on' : ''}`,
      type: 'button',
      'aria-pressed': isOpen ? 'true' : 'false',
      on: { click: () => pageActions.showInSidePanel(isOpen ? ACTIVITY_SIDE_PANEL : { kind: 'findings' }) },
    },
    icon(ICONS[worstSeverity]),
    el('span', {}, label),
  );
}

/** The findings, worst first. */
export function findingsPanel(context: RenderContext): readonly VNode[] {
  const { pageActions } = context;
  const rootCauses = rootCausesIn(withoutMigrationFindings(context.findings, context.snapshot));
  const ids = new Set(rootCauses.flatMap((finding) => [finding.id, groupKeyOf(finding)]));
  // A finding that disappears and comes back starts in its initial state.
  for (const id of isExpandedById.keys()) if (!ids.has(id)) isExpandedById.delete(id);
  return [
    sectionHeading(
      'findings-title',
      t('Findings'),
      undefined,
      iconButton(
        'copy',
        t('Copy Diagnostics'),
        () => pageActions.runCommand({ name: 'topology', action: 'copyDiagnosis' }),
        { kind: 'small' },
      ),
      iconButton('close', t('Back to activity'), () => pageActions.showInSidePanel(ACTIVITY_SIDE_PANEL), {
        kind: 'small',
      }),
    ),
    rootCauses.length === 0
      ? el(
          'p',
          { key: 'none', class: 'dim' },
          hidesFindings(context.snapshot)
            ? t('Findings are hidden in this exercise')
            : context.uncheckedNote || isReadOnly(context.snapshot)
              ? t('The checks that could be run found no problems.')
              : t('Nothing is wrong. Verify also checks that writes reach every replica.'),
        )
      : el(
          'ul',
          { key: 'list', class: 'findings' },
          ...groupBy(rootCauses, groupKeyOf).flatMap((similarFindings, i) =>
            similarFindings.length < MIN_GROUP_SIZE
              ? similarFindings.map((finding, j) => findingItem(context, finding, i + j))
              : [groupItem(context, similarFindings)],
          ),
        ),
  ];
}

/** From this number on, findings of the same kind share a row. */
const MIN_GROUP_SIZE = 3;

const groupKeyOf = ({ severity, rule }: Finding): string => `all ${severity} ${rule}`;

/** Many findings of the same kind: one row that expands to list them, each with its own repair. */
function groupItem(context: RenderContext, similarFindings: readonly Finding[]): VNode | undefined {
  const [first] = similarFindings;
  if (!first) return undefined;
  return findingRow(context, {
    id: groupKeyOf(first),
    severity: first.severity,
    title: t('{0} (and {1} more)', localize(first.what), formatLocalNumber(similarFindings.length - 1)),
    // The user may be reading one of them while others appear.
    startsOpen: similarFindings.some(({ id }) => isExpandedById.get(id)),
    renderBody: (id) =>
      el(
        'ul',
        { key: 'body', class: 'alike', id },
        ...similarFindings.map((finding, i) => findingItem(context, finding, i)),
      ),
  });
}

/** A finding: one sentence that expands to show why it matters, the evidence, and what to do. */
const findingItem = (context: RenderContext, finding: Finding, index: number): VNode =>
  findingRow(context, {
    id: finding.id,
    severity: finding.severity,
    title: localize(finding.what),
    // It stays expanded if a worse one appears above it, because the user may be reading it.
    startsOpen: index === 0,
    renderBody: (id) => findingBody(context, finding, id),
    symptoms: symptomsOf(finding, context.findings),
  });

interface FindingRow {
  readonly id: string;
  readonly severity: FindingSeverity;
  readonly title: string;
  /** Whether it is expanded until the user chooses. */
  readonly startsOpen: boolean;
  readonly renderBody: (id: string) => VNode;
  readonly symptoms?: readonly Finding[];
}

function findingRow(
  { pageActions }: RenderContext,
  { id, severity, title: words, startsOpen, renderBody, symptoms = [] }: FindingRow,
): VNode {
  const isOpen = getOrCreate(isExpandedById, id, () => startsOpen);
  const bodyId = `finding ${id}`.replace(/[^\w-]/g, '-');
  return el(
    'li',
    { key: id, class: `finding ${severity}` },
    el(
      'button',
      {
        class: 'what unfold',
        type: 'button',
        'aria-expanded': isOpen ? 'true' : 'false',
        'aria-controls': isOpen ? bodyId : undefined,
        on: {
          click: () => {
            isExpandedById.set(id, !isOpen);
            pageActions.redraw();
          },
        },
      },
      icon(ICONS[severity]),
      screenReaderOnly(t('{0}: ', severityLabel(severity))),
      el('span', {}, words),
    ),
    isOpen && renderBody(bodyId),
    symptoms.length > 0 &&
      el(
        'dl',
        { key: 'symptoms', class: 'symptoms' },
        el('dt', { key: 'title' }, t('As a result')),
        ...symptoms.map((symptom) =>
          el('dd', { key: symptom.id, title: localize(symptom.why) }, localize(symptom.what)),
        ),
      ),
  );
}

function severityLabel(severity: FindingSeverity): string {
  switch (severity) {
    case 'error':
      return t('error');
    case 'warning':
      return t('warning');
    case 'info':
      return t('suggestion');
  }
}

function findingBody(
  context: RenderContext,
  { id, why, evidence, remedy, shellCommands: commands = [] }: Finding,
  bodyId: string,
): VNode {
  const { snapshot, pageActions, runningActionOf, nextStart } = context;
  const links = sourceLineButtons(
    context,
    nextStart?.problems.filter(({ findingIds }) => findingIds.includes(id)) ?? [],
  );
  const advice = remedy.kind === 'advice' ? remedy.text : describeRepair(remedy.repair, snapshot.nodes);
  return el(
    'div',
    { key: 'body', class: 'body', id: bodyId },
    el('p', { key: 'why' }, localize(why)),
    evidence.length > 0 &&
      el(
        'dl',
        { key: 'evidence', class: 'proof', 'aria-label': t('Evidence') },
        ...evidence.map(({ node, content: evidenceText }, i) =>
          // Words in parentheses are our own observation.
          el(
            'div',
            { key: `${i}` },
            el('dt', {}, evidenceText.startsWith('(') ? node : t('{0} reports', node)),
            el('dd', {}, evidenceText),
          ),
        ),
      ),
    links.length > 0 && el('p', { key: 'places' }, t('Caused by'), ' ', ...links),
    el('p', { key: 'remedy', class: 'remedy' }, localize(advice)),
    commands.length > 0 &&
      el(
        'div',
        { key: 'commands', class: 'typed' },
        el('code', {}, commands.join('\n')),
        copyButton(id, t('Copy Command'), () => commands.join('\n'), pageActions.redraw, true),
      ),
    remedy.kind === 'action' &&
      !isReadOnly(snapshot) &&
      textButton(
        t('Repair…'),
        () => pageActions.runCommand({ name: 'topology', action: 'fix', finding: id }),
        {
          key: 'fix',
          kind: 'second',
          title: t('Shows every command before it is sent'),
          disabled: runningActionOf()?.kind === 'running',
        },
      ),
  );
}
