import type { HealthLevel } from '../../src/core/model/snapshot';
import { t } from '../l10n';
import { el, screenReaderOnly, type VNode } from '../rendering/elements';

/** Each state has its own shape, so that nothing depends on color alone. */
export const HEALTH_LEVEL_SYMBOLS: Readonly<Record<HealthLevel, string>> = {
  ok: '●',
  warning: '▲',
  error: '✖',
  off: '○',
  pending: '◌',
};

export function healthLevelName(level: HealthLevel): string {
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
export const statusIcon = (level: HealthLevel): VNode =>
  el(
    'span',
    { class: `mark ${level}` },
    el('span', { 'aria-hidden': 'true' }, HEALTH_LEVEL_SYMBOLS[level]),
    screenReaderOnly(healthLevelName(level)),
  );
