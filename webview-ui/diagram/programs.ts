import { isBeingDemoted } from '../../src/core/model/health/node-health';
import type { NodeSnapshot } from '../../src/core/model/snapshot';
import { text } from '../../src/core/model/text';
import type { ProgramPosition } from '../../src/drills/programs/forwarded/program-positions';
import { programTitle } from '../../src/drills/programs/program-impact';
import { localize, t } from '../l10n';
import { el, svg, type VNode } from '../rendering/elements';
import type { Scene } from '../state/scene';
import { statusIcon } from '../widgets/marks';
import { withWholeNames } from '../widgets/whole-names';

/** The report has all programs. */
const MAX_CARDS = 3;

interface Card {
  readonly name: string;
  readonly library: string;
  readonly isDisconnected?: boolean | undefined;
  /** One for each node that it uses. */
  readonly lines: readonly { readonly node: NodeSnapshot; readonly isCut: boolean }[];
}

/** The diagram, and during a drill the user's programs beside it, each with a line to the nodes that it uses. */
export function withPrograms(diagram: VNode, scene: Scene): VNode {
  const cards = scene.asTable ? [] : cardsOf(scene);
  // The diagram keeps its element, and so the focus, when a drill begins.
  if (cards.length === 0) return el('div', { key: 'diagram', class: 'diagram' }, diagram);
  const shown = cards.slice(0, MAX_CARDS);
  return el(
    'div',
    {
      key: 'diagram',
      class: `diagram drilled${scene.snapshot.shape === 'cluster' ? '' : ' beside'}`,
      // New elements are not in the document yet.
      after: (area) => void requestAnimationFrame(() => routeLines(area)),
    },
    diagram,
    el(
      'ul',
      { key: 'programs', class: 'program-cards', 'aria-label': t('Your programs') },
      ...shown.map(cardOf),
      cards.length > shown.length &&
        el('li', { class: 'dim' }, t('showing {0} of {1}', shown.length, cards.length)),
    ),
    svg(
      'svg',
      { key: 'lines', class: 'program-lines', 'aria-hidden': 'true' },
      ...shown.flatMap(({ lines }, card) =>
        lines.map(({ node, isCut }) =>
          svg('path', {
            key: `${card} ${node.id}`,
            class: isCut ? 'cut' : undefined,
            'data-card': card,
            'data-to': node.id,
          }),
        ),
      ),
    ),
  );
}

function cardsOf({ runningDrill, snapshot }: Scene): Card[] {
  const { programs = [], command } = runningDrill ?? {};
  if (programs.length === 0) return command === undefined ? [] : [{ name: command, library: '', lines: [] }];
  const linesOf = (program: ProgramPosition): Card['lines'] =>
    snapshot.nodes
      .filter(({ name }) => program.nodes.includes(name))
      .map((node) => ({ node, isCut: node.answer.kind !== 'data' || isBeingDemoted(node, snapshot) }))
      .filter(({ isCut }) => isCut || !program.isDisconnected);
  return programs.map((program) => ({
    name: localize(text('{0}', programTitle(program, programs))),
    library: program.library,
    isDisconnected: program.isDisconnected,
    lines: linesOf(program),
  }));
}

function cardOf({ name, library, isDisconnected, lines }: Card): VNode {
  const cut = lines.find(({ isCut }) => isCut);
  const [first, ...more] = lines;
  const where = more.length > 0 ? t('{0} nodes', lines.length) : (first?.node.name ?? '');
  return el(
    'li',
    { class: `program-card${cut ? ' cut' : ''}` },
    el(
      'p',
      { class: 'program-name' },
      statusIcon(cut ? 'error' : first ? 'ok' : isDisconnected ? 'off' : 'pending'),
      name,
    ),
    library !== '' && el('p', { class: 'dim' }, library),
    el(
      'p',
      {},
      ...withWholeNames(
        cut
          ? t('still on {0}', cut.node.name)
          : first
            ? t('uses {0}', where)
            : isDisconnected
              ? t('not connected')
              : t('starting'),
      ),
    ),
  );
}

/** From the top of a node's row to the middle of its name. px */
const NAME_Y = 18;
/** From the right edge of a node's row to a line that passes it. px */
const PASSING_X = 9;

/** Rows wrap and grow, so their places have to be measured. */
function routeLines(area: Element): void {
  const origin = area.getBoundingClientRect();
  const cards = area.querySelectorAll('.program-card');
  for (const line of area.querySelectorAll<SVGPathElement>('.program-lines path')) {
    const from = cards[Number(line.dataset.card)]?.getBoundingClientRect();
    const row = area.querySelector(`[data-node="${CSS.escape(line.dataset.to ?? '')}"]`)?.closest('.node');
    const to = row?.getBoundingClientRect();
    // Many shards are tiles, without a row for each node.
    if (!from || !to) {
      line.removeAttribute('d');
      continue;
    }
    const at = (x: number, y: number): string =>
      `${Math.round(x - origin.left)} ${Math.round(y - origin.top)}`;
    const y = to.top + NAME_Y;
    const startY = from.top + from.height / 2;
    const middle = (from.left + to.right) / 2;
    const startX = from.left + from.width / 2;
    const bendY = from.top - 10;
    const passX = to.right + PASSING_X;
    const path =
      from.left > to.right + 2 * PASSING_X && area.matches('.beside')
        ? `M${at(from.left, startY)}C${at(middle, startY)} ${at(middle, y)} ${at(to.right, y)}`
        : `M${at(startX, from.top)}L${at(startX, bendY)} ${at(passX, bendY)} ${at(passX, y)} ${at(to.right, y)}`;
    if (line.getAttribute('d') !== path) line.setAttribute('d', path);
  }
}
