import { peerReportOn } from '../src/core/model/answers/peer-reports';
import { formatBytes, shortId } from '../src/core/model/format';
import type { NodeSnapshot } from '../src/core/model/snapshot';
import { sourceCan } from '../src/core/model/sources';
import { addressOf, lagBytes, observedRole } from '../src/core/model/topology';
import { localize, number, t } from './l10n';
import { el, type VNode } from './rendering/elements';
import { inOrder, type Scene } from './state/scene';
import { serverVersion } from './versions';
import { copyButton } from './widgets/copy';
import { statusIcon } from './widgets/marks';

const NOTHING = '–';

interface Column {
  readonly label: string;
  readonly numeric?: true;
  /** The cell's text. */
  readonly words: (node: NodeSnapshot) => string;
  /** The value to sort by, if it is not the text. */
  readonly value?: (node: NodeSnapshot) => number;
}

let sorted: { readonly column: number; readonly descending: boolean } | undefined;

/** All nodes with their figures, as a table that can be sorted and copied, for instance into an incident report. */
export function nodeTable(scene: Scene): VNode {
  const columns = columnsOf(scene);
  const nodes = inSortedOrder(inOrder(scene.structure), columns);
  const { act, selected } = scene;
  return el(
    'div',
    { key: 'table', class: 'nodes' },
    el(
      'div',
      { class: 'scroller', role: 'region', tabindex: '0', 'aria-label': t('Nodes') },
      el(
        'table',
        {},
        el('thead', {}, el('tr', {}, ...columns.map((column, i) => header(column, i, act.redraw)))),
        el(
          'tbody',
          {},
          ...nodes.map((node) =>
            el(
              'tr',
              { key: node.id, class: node === selected ? 'selected' : undefined },
              ...columns.map(({ words, numeric }, i) =>
                i === 0
                  ? el('th', { scope: 'row' }, nodeButton(node, scene))
                  : el('td', { class: numeric && 'n' }, words(node)),
              ),
            ),
          ),
        ),
      ),
    ),
    copyButton('nodes', t('Copy as Markdown'), () => asMarkdown(columns, nodes), act.redraw),
  );
}

const nodeButton = (node: NodeSnapshot, { healthOf, act }: Scene): VNode =>
  el(
    'button',
    {
      class: 'name',
      type: 'button',
      'data-node': node.id,
      on: { click: () => act.show({ kind: 'node', id: node.id }) },
    },
    statusIcon(healthOf(node).level),
    node.name,
  );

function columnsOf(scene: Scene): readonly Column[] {
  const { snapshot } = scene;
  const data = ({ answer }: NodeSnapshot) => (answer.kind === 'data' ? answer : undefined);
  const figure = (read: (node: NodeSnapshot) => number | undefined, words: (n: number) => string) => ({
    numeric: true as const,
    words: (node: NodeSnapshot) => {
      const value = read(node);
      return value === undefined ? NOTHING : words(value);
    },
    value: (node: NodeSnapshot) => read(node) ?? -1,
  });
  const inContainers = sourceCan(snapshot, 'containers');
  const columns: (Column | false)[] = [
    { label: t('Node'), words: (node) => node.name },
    { label: t('Role'), words: (node) => roleWord(node, scene) },
    {
      label: t('State'),
      words: (node) => stateWords(node, scene),
    },
    ...(snapshot.nodes.some(({ container }) => container?.machine !== undefined)
      ? [{ label: t('Machine'), words: ({ container }: NodeSnapshot) => container?.machine ?? NOTHING }]
      : []),
    {
      label: inContainers ? t('Container address') : t('Address'),
      words: (node) => addressOf(node) ?? NOTHING,
    },
    inContainers && {
      label: t('Published port'),
      numeric: true,
      words: ({ container }) => container?.publishedPort?.toString() ?? NOTHING,
      value: ({ container }) => container?.publishedPort ?? -1,
    },
    { label: t('Offset'), ...figure((node) => data(node)?.replication.offset, number) },
    { label: t('Lag'), ...figure((node) => lagBytes(node, snapshot), formatBytes) },
    { label: t('Memory'), ...figure((node) => data(node)?.server.usedMemory, formatBytes) },
    { label: t('Server'), words: (node) => serverVersion(node) ?? NOTHING },
    inContainers && {
      label: t('Container id'),
      words: ({ container }) => (!container ? NOTHING : shortId(container.id)),
    },
  ];
  return columns.filter((column) => column !== false);
}

/** A node's role. The one that a data node was created with says nothing after a failover. */
export function roleWord(node: NodeSnapshot, { snapshot }: Pick<Scene, 'snapshot'>): string {
  const role = observedRole(node) ?? peerReportOn(node, snapshot)?.role;
  if (role === 'master') return t('master');
  if (role === 'replica') return t('replica');
  if (role === 'sentinel') return t('sentinel');
  if (snapshot.origin === 'created' && node.intended === 'sentinel') return t('sentinel');
  return node.container?.state === 'exited' ? t('no role while stopped') : t('unknown');
}

/** A node's state. That of a healthy master is not its role, which is told elsewhere. */
export function stateWords(node: NodeSnapshot, { healthOf }: Pick<Scene, 'healthOf'>): string {
  const { level, sentence } = healthOf(node);
  return level === 'ok' && observedRole(node) === 'master' ? t('responding') : localize(sentence);
}

/** A heading that sorts by its column: ascending, then descending, then not at all. */
function header({ label, numeric }: Column, column: number, redraw: () => void): VNode {
  const is = sorted?.column === column ? sorted : undefined;
  const sort = () => {
    sorted = !is ? { column, descending: false } : is.descending ? undefined : { column, descending: true };
    redraw();
  };
  const direction = is ? (is.descending ? 'descending' : 'ascending') : undefined;
  return el(
    'th',
    { key: label, scope: 'col', class: numeric && 'n', 'aria-sort': direction },
    el('button', { type: 'button', on: { click: sort } }, label, is && (is.descending ? ' ↓' : ' ↑')),
  );
}

function inSortedOrder(nodes: readonly NodeSnapshot[], columns: readonly Column[]): readonly NodeSnapshot[] {
  const by = sorted && columns[sorted.column];
  if (!by) return nodes;
  const { words, value } = by;
  const compare = value
    ? (a: NodeSnapshot, b: NodeSnapshot) => value(a) - value(b)
    : (a: NodeSnapshot, b: NodeSnapshot) => words(a).localeCompare(words(b), undefined, { numeric: true });
  const direction = sorted?.descending ? -1 : 1;
  return [...nodes].sort((a, b) => direction * compare(a, b));
}

function asMarkdown(columns: readonly Column[], nodes: readonly NodeSnapshot[]): string {
  const line = (cells: readonly string[]) => `| ${cells.map((c) => c.replaceAll('|', '\\|')).join(' | ')} |`;
  return [
    line(columns.map(({ label }) => label)),
    line(columns.map(({ numeric }) => (numeric ? '--:' : '---'))),
    ...nodes.map((node) => line(columns.map(({ words }) => words(node)))),
    '',
  ].join('\n');
}
