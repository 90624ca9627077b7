import { formatBytes, shortId } from '../src/core/model/format';
import { peerReportOn } from '../src/core/model/poll-results/peer-reports';
import type { NodeSnapshot } from '../src/core/model/snapshot';
import { sourceHasAbility } from '../src/core/model/sources';
import { lagBytes, nodeAddressOf, observedRole } from '../src/core/model/topology';
import { onNodeClick } from './diagram/node-click';
import { formatLocalNumber, localize, t } from './l10n';
import { el, type VNode } from './rendering/elements';
import { nodesInDisplayOrder, type RenderContext } from './state/render-context';
import { serverVersionLabel } from './versions';
import { copyButton } from './widgets/copy';
import { statusIcon } from './widgets/status-icon';

const EMPTY_CELL = '–';

interface NodeTableColumn {
  readonly label: string;
  readonly isNumeric?: true;
  /** The cell's text. */
  readonly cellText: (node: NodeSnapshot) => string;
  /** The value to sort by, if it is not the text. */
  readonly sortValue?: (node: NodeSnapshot) => number;
}

let sortOrder: { readonly column: number; readonly descending: boolean } | undefined;

/** All nodes with their figures, as a table that can be sorted and copied, for instance into an incident report. */
export function nodeTable(context: RenderContext): VNode {
  const columns = columnsOf(context);
  const nodes = inSortedOrder(nodesInDisplayOrder(context.structure), columns);
  const { pageActions, selectedNode } = context;
  return el(
    'div',
    { key: 'table', class: 'nodes' },
    el(
      'div',
      { class: 'scroller', role: 'region', tabindex: '0', 'aria-label': t('Nodes') },
      el(
        'table',
        {},
        el(
          'thead',
          {},
          el('tr', {}, ...columns.map((column, i) => columnHeader(column, i, pageActions.redraw))),
        ),
        el(
          'tbody',
          {},
          ...nodes.map((node) =>
            el(
              'tr',
              { key: node.id, class: node === selectedNode ? 'selected' : undefined },
              ...columns.map(({ cellText, isNumeric }, i) =>
                i === 0
                  ? el('th', { scope: 'row' }, nodeButton(node, context))
                  : el('td', { class: isNumeric && 'n' }, cellText(node)),
              ),
            ),
          ),
        ),
      ),
    ),
    copyButton('nodes', t('Copy as Markdown'), () => asMarkdown(columns, nodes), pageActions.redraw),
  );
}

const nodeButton = (node: NodeSnapshot, context: RenderContext): VNode =>
  el(
    'button',
    {
      class: 'name',
      type: 'button',
      'data-node': node.id,
      on: {
        click: (event: MouseEvent) => onNodeClick(event, node, context),
      },
    },
    statusIcon(context.healthOf(node).level),
    node.name,
  );

function columnsOf(context: RenderContext): readonly NodeTableColumn[] {
  const { snapshot } = context;
  const dataPollResultOf = ({ pollResult }: NodeSnapshot) =>
    pollResult.kind === 'data' ? pollResult : undefined;
  const numericColumn = (
    read: (node: NodeSnapshot) => number | undefined,
    format: (n: number) => string,
  ) => ({
    isNumeric: true as const,
    cellText: (node: NodeSnapshot) => {
      const value = read(node);
      return value === undefined ? EMPTY_CELL : format(value);
    },
    sortValue: (node: NodeSnapshot) => read(node) ?? -1,
  });
  const inContainers = sourceHasAbility(snapshot, 'containers');
  const columns: (NodeTableColumn | false)[] = [
    { label: t('Node'), cellText: (node) => node.name },
    { label: t('Role'), cellText: (node) => nodeRoleLabel(node, context) },
    {
      label: t('State'),
      cellText: (node) => nodeStateLabel(node, context),
    },
    ...(snapshot.nodes.some(({ container }) => container?.machine !== undefined)
      ? [{ label: t('Machine'), cellText: ({ container }: NodeSnapshot) => container?.machine ?? EMPTY_CELL }]
      : []),
    {
      label: inContainers ? t('Container address') : t('Address'),
      cellText: (node) => nodeAddressOf(node) ?? EMPTY_CELL,
    },
    inContainers && {
      label: t('Published port'),
      isNumeric: true,
      cellText: ({ container }) => container?.publishedPort?.toString() ?? EMPTY_CELL,
      sortValue: ({ container }) => container?.publishedPort ?? -1,
    },
    {
      label: t('Offset'),
      ...numericColumn((node) => dataPollResultOf(node)?.replication.offset, formatLocalNumber),
    },
    { label: t('Lag'), ...numericColumn((node) => lagBytes(node, snapshot), formatBytes) },
    {
      label: t('Memory'),
      ...numericColumn((node) => dataPollResultOf(node)?.server.usedMemory, formatBytes),
    },
    { label: t('Server'), cellText: (node) => serverVersionLabel(node) ?? EMPTY_CELL },
    inContainers && {
      label: t('Container id'),
      cellText: ({ container }) => (!container ? EMPTY_CELL : shortId(container.id)),
    },
  ];
  return columns.filter((column) => column !== false);
}

/** A node's role. The one that a data node was created with says nothing after a failover. */
export function nodeRoleLabel(node: NodeSnapshot, { snapshot }: Pick<RenderContext, 'snapshot'>): string {
  const role = observedRole(node) ?? peerReportOn(node, snapshot)?.role;
  if (role === 'master') return t('master');
  if (role === 'replica') return t('replica');
  if (role === 'sentinel') return t('sentinel');
  if (snapshot.origin === 'created' && node.intendedRole === 'sentinel') return t('sentinel');
  return node.container?.state === 'exited' ? t('no role while stopped') : t('unknown');
}

/** A node's state. For a healthy master, it does not repeat the role, which is shown elsewhere. */
export function nodeStateLabel(node: NodeSnapshot, { healthOf }: Pick<RenderContext, 'healthOf'>): string {
  const { level, sentence } = healthOf(node);
  return level === 'ok' && observedRole(node) === 'master' ? t('responding') : localize(sentence);
}

/** A heading that sorts by its column: ascending, then descending, then not at all. */
function columnHeader({ label, isNumeric }: NodeTableColumn, columnIndex: number, redraw: () => void): VNode {
  const activeSort = sortOrder?.column === columnIndex ? sortOrder : undefined;
  const cycleSortOrder = () => {
    sortOrder = !activeSort
      ? { column: columnIndex, descending: false }
      : activeSort.descending
        ? undefined
        : { column: columnIndex, descending: true };
    redraw();
  };
  const direction = activeSort ? (activeSort.descending ? 'descending' : 'ascending') : undefined;
  return el(
    'th',
    { key: label, scope: 'col', class: isNumeric && 'n', 'aria-sort': direction },
    el(
      'button',
      { type: 'button', on: { click: cycleSortOrder } },
      label,
      activeSort && (activeSort.descending ? ' ↓' : ' ↑'),
    ),
  );
}

function inSortedOrder(
  nodes: readonly NodeSnapshot[],
  columns: readonly NodeTableColumn[],
): readonly NodeSnapshot[] {
  const sortColumn = sortOrder && columns[sortOrder.column];
  if (!sortColumn) return nodes;
  const { cellText, sortValue } = sortColumn;
  const compare = sortValue
    ? (a: NodeSnapshot, b: NodeSnapshot) => sortValue(a) - sortValue(b)
    : (a: NodeSnapshot, b: NodeSnapshot) =>
        cellText(a).localeCompare(cellText(b), undefined, { numeric: true });
  const direction = sortOrder?.descending ? -1 : 1;
  return [...nodes].sort((a, b) => direction * compare(a, b));
}

function asMarkdown(columns: readonly NodeTableColumn[], nodes: readonly NodeSnapshot[]): string {
  const tableRow = (cells: readonly string[]) =>
    `| ${cells.map((c) => c.replaceAll('|', '\\|')).join(' | ')} |`;
  return [
    tableRow(columns.map(({ label }) => label)),
    tableRow(columns.map(({ isNumeric }) => (isNumeric ? '--:' : '---'))),
    ...nodes.map((node) => tableRow(columns.map(({ cellText }) => cellText(node)))),
    '',
  ].join('\n');
}
