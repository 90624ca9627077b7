import type { Text } from '../src/core/model/text';
import { localize, t } from './l10n';
import { el, type VNode, type VNodeChild } from './rendering/elements';
import { textButton } from './widgets/controls';
import { type IconName, icon } from './widgets/icons';

/**
 * Shown until the extension first answers: the outlines of the page's parts, so that nothing jumps when they arrive.
 */
export function loadingPage(
  isExtensionUnresponsive: boolean,
  engineProblem: Text | undefined,
  retry: () => void,
): VNode {
  if (engineProblem)
    return messagePage(
      'error',
      localize(engineProblem),
      t('The topology appears as soon as the engine responds.'),
      tryAgainButton(retry),
    );
  if (isExtensionUnresponsive)
    return messagePage(
      'sync',
      t('The extension has not responded for {0} s.', 10),
      '',
      tryAgainButton(retry),
    );
  return el(
    'div',
    { key: 'loading', class: 'bones' },
    el('p', { class: 'unseen', role: 'status' }, t('Loading…')),
    ...['bar', 'header', 'shape'].map((part) => el('div', { key: part, class: `bone ${part}` })),
  );
}

export const topologyGonePage = (name: string): VNode =>
  messagePage(
    'circle-large',
    name || t('Topology'),
    t('This topology no longer exists: its containers were removed.'),
  );

/** Shown if rendering fails, for instance because a message had unexpected content. */
export const renderErrorPage = (reason: string, retry: () => void): VNode =>
  messagePage('error', t('This page could not be displayed: {0}', reason), '', tryAgainButton(retry));

const tryAgainButton = (retry: () => void): VNode => textButton(t('Try Again'), retry, { kind: 'primary' });

const messagePage = (iconName: IconName, title: string, detail: string, ...actions: VNodeChild[]): VNode =>
  el(
    'div',
    { key: `instead ${title}`, class: 'nothing', role: 'status' },
    icon(iconName),
    el('h1', {}, title),
    detail !== '' && el('p', {}, detail),
    ...actions,
  );
