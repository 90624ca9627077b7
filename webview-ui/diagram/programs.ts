import { isBeingDemotedBySentinels } from '../../src/core/model/health/node-health';
import type { NodeSnapshot } from '../../src/core/model/snapshot';
import { text } from '../../src/core/model/text';
import type { ProgramNodeUsage } from '../../src/drills/programs/forwarded/program-node-usage';
import { programSentenceSubject } from '../../src/drills/programs/program-impact';
import { localize, t } from '../l10n';
import { el, svg, type VNode } from '../rendering/elements';
import type { RenderContext } from '../state/render-context';
import { statusIcon } from '../widgets/status-icon';
import { withUnbreakableNames } from '../widgets/unbreakable-names';

/** The report has all programs. */
const MAX_CARDS = 3;

interface ProgramCard {
  readonly name: string;
  readonly library: string;
  readonly isDisconnected?: boolean | undefined;
  /**
   * One for each node that the program uses. A connection is broken if its node does not answer or is being demoted.
   */
  readonly connections: readonly { readonly node: NodeSnapshot; readonly isBroken: boolean }[];
}

/** The diagram, and during a drill the user's programs beside it, each with a line to the nodes that it uses. */
export function withClientProgramCards(diagram: VNode, context: RenderContext): VNode {
  const cards = context.showsNodeTable ? [] : programCardsOf(context);
  // The diagram keeps its element, and so the focus, when a drill begins.
  if (cards.length === 0) return el('div', { key: 'diagram', class: 'diagram' }, diagram);
  const visibleCards = cards.slice(0, MAX_CARDS);
  return el(
    'div',
    {
      key: 'diagram',
      class: `diagram drilled${context.snapshot.shape === 'cluster' ? '' : ' beside'}`,
      // New elements are not in the document yet.
      afterRender: (container) => void requestAnimationFrame(() => layOutConnectorPaths(container)),
    },
    diagram,
    el(
      'ul',
      { key: 'programs', class: 'program-cards', 'aria-label': t('Your programs') },
      ...visibleCards.map(cardElement),
      cards.length > visibleCards.length &&
        el('li', { class: 'dim' }, t('showing {0} of {1}', visibleCards.length, cards.length)),
    ),
    svg(
      'svg',
      { key: 'lines', class: 'program-lines', 'aria-hidden': 'true' },
      ...visibleCards.flatMap(({ connections: lines }, cardIndex) =>
        lines.map(({ node, isBroken }) =>
          svg('path', {
            key: `${cardIndex} ${node.id}`,
            class: isBroken ? 'cut' : undefined,
            'data-card': cardIndex,
            'data-to': node.id,
          }),
        ),
      ),
    ),
  );
}

function programCardsOf({ runningDrill, snapshot }: RenderContext): ProgramCard[] {
  const { programs = [], command } = runningDrill ?? {};
  if (programs.length === 0)
    return command === undefined ? [] : [{ name: command, library: '', connections: [] }];
  const connectionsOf = (program: ProgramNodeUsage): ProgramCard['connections'] =>
    snapshot.nodes
      .filter(({ name }) => program.nodes.includes(name))
      .map((node) => ({
        node,
        isBroken: node.pollResult.kind !== 'data' || isBeingDemotedBySentinels(node, snapshot),
      }))
      .filter(({ isBroken }) => isBroken || !program.isDisconnected);
  return programs.map((program) => ({
    name: localize(text('{0}', programSentenceSubject(program, programs))),
    library: program.library,
    isDisconnected: program.isDisconnected,
    connections: connectionsOf(program),
  }));
}

function cardElement({ name, library, isDisconnected, connections: lines }: ProgramCard): VNode {
  const brokenConnection = lines.find(({ isBroken }) => isBroken);
  const [firstConnection, ...otherConnections] = lines;
  const targetLabel =
    otherConnections.length > 0 ? t('{0} nodes', lines.length) : (firstConnection?.node.name ?? '');
  return el(
    'li',
    { class: `program-card${brokenConnection ? ' cut' : ''}` },
    el(
      'p',
      { class: 'program-name' },
      statusIcon(brokenConnection ? 'error' : firstConnection ? 'ok' : isDisconnected ? 'off' : 'pending'),
      name,
    ),
    library !== '' && el('p', { class: 'dim' }, library),
    el(
      'p',
      {},
      ...withUnbreakableNames(
        brokenConnection
          ? t('still on {0}', brokenConnection.node.name)
          : firstConnection
            ? t('uses {0}', targetLabel)
            : isDisconnected
              ? t('not connected')
              : t('starting'),
      ),
    ),
  );
}

/** From the top of a node's row to the middle of its name. px */
const NODE_NAME_OFFSET_Y_PX = 18;
/** From the right edge of a node's row to a line that passes it. px */
const CONNECTOR_ROW_GAP_PX = 9;

/** Rows wrap and grow, so their places have to be measured. */
function layOutConnectorPaths(container: Element): void {
  const origin = container.getBoundingClientRect();
  const cards = container.querySelectorAll('.program-card');
  for (const line of container.querySelectorAll<SVGPathElement>('.program-lines path')) {
    const cardBox = cards[Number(line.dataset.card)]?.getBoundingClientRect();
    const row = container
      .querySelector(`[data-node="${CSS.escape(line.dataset.to ?? '')}"]`)
      ?.closest('.node');
    const rowBox = row?.getBoundingClientRect();
    // Many shards are tiles, without a row for each node.
    if (!cardBox || !rowBox) {
      line.removeAttribute('d');
      continue;
    }
    const point = (x: number, y: number): string =>
      `${Math.round(x - origin.left)} ${Math.round(y - origin.top)}`;
    const y = rowBox.top + NODE_NAME_OFFSET_Y_PX;
    const startY = cardBox.top + cardBox.height / 2;
    const middle = (cardBox.left + rowBox.right) / 2;
    const startX = cardBox.left + cardBox.width / 2;
    const bendY = cardBox.top - 10;
    const passX = rowBox.right + CONNECTOR_ROW_GAP_PX;
    const path =
      cardBox.left > rowBox.right + 2 * CONNECTOR_ROW_GAP_PX && container.matches('.beside')
        ? `M${point(cardBox.left, startY)}C${point(middle, startY)} ${point(middle, y)} ${point(rowBox.right, y)}`
        : `M${point(startX, cardBox.top)}L${point(startX, bendY)} ${point(passX, bendY)} ${point(passX, y)} ${point(rowBox.right, y)}`;
    if (line.getAttribute('d') !== path) line.setAttribute('d', path);
  }
}
