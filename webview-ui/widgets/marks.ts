import type { Level } from '../../src/core/model/snapshot';
import { t } from '../l10n';
import { el, screenReaderOnly, type VNode } from '../rendering/elements';

/** Each state has its own shape, so that nothing depends on color alone. */
export const SHAPES: Readonly<Record<Level, string>> = {
  ok: '●',
  warning: '▲',
  error: '✖',
  off: '○',
  pending: '◌',
};

export function levelWord(level: Level): string {
  switch (level) {
    case 'ok':
      return t('ok');
    case 'warning':
      return t('warning');
    case 'error':
      return t('error');
    case 'off':
      return t('stopped');
    case 'pending':
      return t('pending');
  }
}

/** The symbol of a state, with its name for screen readers. */
export const statusIcon = (level: Level): VNode =>
  el(
    'span',
    { class: `mark ${level}` },
    el('span', { 'aria-hidden': 'true' }, SHAPES[level]),
    screenReaderOnly(levelWord(level)),
  );
