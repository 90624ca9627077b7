import { type ConsoleEntry, type Note, promptOf } from '../../src/domain/console/entry';
import { MASK } from '../../src/domain/mask';
import { el, type VNode } from '../elements';
import { icon } from '../icons';
import { localize, t } from '../l10n';
import { memo } from '../memo';
import type { PageActions } from '../scene';
import { pathWords } from './key-path';

/** Commands and replies. It is no live region: announce.ts reads out less. */
export const consoleLog = memo(
  (entries: readonly ConsoleEntry[], act: PageActions): VNode =>
    el(
      'div',
      {
        key: 'log',
        class: 'console-log',
        role: 'log',
        'aria-live': 'off',
        'aria-label': t('Commands and replies'),
        tabindex: '0',
      },
      entries.length === 0
        ? el('p', { class: 'dim' }, t('Click a node, type a command such as ROLE, and press Enter.'))
        : el('ol', {}, ...entries.map((entry, i) => entryItem(entry, i >= entries.length - RECENT, act))),
    ),
);

/** Only so many entries have buttons in the tab order. */
const RECENT = 6;

function entryItem(entry: ConsoleEntry, isRecent: boolean, act: PageActions): VNode {
  const { id, by, line, state, reply, isCut, note, path } = entry;
  return el(
    'li',
    { key: id, 'data-state': state },
    el(
      'p',
      { class: 'sent' },
      el('span', { class: 'dim' }, `${promptOf(entry)} `),
      el('b', {}, line),
      by === 'lab' && el('small', { class: 'dim' }, ` ${t('Do It for Me')}`),
    ),
    reply.length > 0 &&
      el('pre', { key: 'reply', class: state === 'failed' ? 'failed' : undefined }, reply.join('\n')),
    isCut &&
      el('p', { key: 'cut', class: 'remark' }, t('The reply was cut here. A terminal shows all of it.')),
    state === 'checking' && el('p', { key: 'checking', class: 'remark dim soon' }, t('Checking the effect…')),
    note && noteItem(note, entry, isRecent, act),
    path && el('p', { key: 'path', class: 'remark way' }, pathWords(path)),
  );
}

function noteItem(
  { what, tone, instead, needsTerminal }: Note,
  { node, line }: ConsoleEntry,
  isRecent: boolean,
  act: PageActions,
): VNode {
  const link = (label: string, click: () => void): VNode =>
    el(
      'button',
      { class: 'link', type: 'button', tabindex: isRecent ? undefined : '-1', on: { click } },
      label,
    );
  return el(
    'p',
    { key: 'note', class: `remark ${tone === 'warning' ? 'advice' : 'dim'}` },
    tone === 'warning' && icon('lightbulb'),
    `${localize(what)} `,
    instead &&
      link(t('Type on {0}: {1}', instead.node, instead.line), () => act.prepare(instead.node, instead.line)),
    needsTerminal &&
      link(t('Send to Terminal'), () => act.toTerminal(node, line.includes(MASK) ? undefined : line)),
  );
}
