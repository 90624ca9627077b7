import { maskSecrets } from '../../src/core/model/mask';
import type { PastePause, PauseState } from '../../src/learn/paste/pauses';
import { localize, t } from '../l10n';
import { type Child, el, type VNode } from '../rendering/elements';
import type { PageScene } from '../state/scene';
import { actionLabel } from '../widgets/action-labels';
import { nodeSelect, pasteButton } from './paste-controls';
import type { PasteReview } from './pasted-text';

type ReachedPause = PastePause & { readonly state: PauseState };

export const pauseDescription = ({ why, quote }: PastePause): Child[] => [
  el('b', {}, localize(why)),
  ' ',
  el('code', {}, maskSecrets(quote.slice(0, 300))),
];

export const multipleMastersWarning = ({ masters }: PasteReview): Child =>
  masters.length > 1 &&
  el(
    'p',
    { key: 'masters', class: 'paste-missing caution', role: 'alert' },
    t(
      'This leaves more than one master: {0}. Their data will diverge until only one is left.',
      masters.map(({ name }) => name).join(' · '),
    ),
  );

/** The panel below the log while the run waits for the user. */
export function pastePause(pause: ReachedPause, review: PasteReview, scene: PageScene): VNode {
  const { paste } = scene.console;
  const { state, node, action, isMismatch, instead } = pause;
  const isOpen = state === 'open' || state === 'early';
  return el(
    'div',
    { key: 'pause', class: 'paste-progress paste-pause', 'data-state': state },
    el('p', { key: 'why', role: 'status' }, ...pauseDescription(pause)),
    action === 'start' && isOpen && multipleMastersWarning(review),
    el(
      'div',
      { key: 'actions', class: 'paste-head' },
      el('span', { key: 'state', class: 'dim', role: 'status' }, pauseStateLabel(state)),
      isOpen &&
        !isMismatch &&
        nodeSelect(localize(pause.why), node, scene.snapshot, (one) => paste.pinPauseNode(pause, one)),
      instead &&
        pasteButton(
          'master',
          t('Use the master {0}', instead.master.name),
          () => paste.useMaster(instead),
          true,
        ),
      isOpen && pauseActionButton(pause, scene),
      pasteButton(
        'next',
        state === 'done' ? t('Continue') : t('Skip'),
        () => paste.proceed(),
        state === 'done',
      ),
      pasteButton('review', t('Review'), () => paste.show('review')),
      pasteButton('discard', t('Discard'), () => paste.discard()),
    ),
  );
}

function pauseStateLabel(state: PauseState): string {
  if (state === 'early') return t('Waiting for the sentinels to find all nodes…');
  if (state === 'settling') return t('Waiting for the nodes to take their roles…');
  return state === 'done' ? t('The nodes are ready.') : '';
}

function pauseActionButton(pause: ReachedPause, { pageActions, console: { paste } }: PageScene): Child {
  const { node, line = '', state } = pause;
  if (!node || pause.action === 'wait') return undefined;
  if (pause.action === 'type')
    return pasteButton(
      'act',
      `${node.name}> ${line}`,
      () => pageActions.proposeCommand(node.name, line),
      !pause.instead,
    );
  const action = pause.action === 'start' && node.container?.state === 'paused' ? 'unpause' : pause.action;
  const run = (): void => {
    paste.pinPauseNode(pause, node);
    pageActions.call({ name: 'node', node: node.id, action });
  };
  return pasteButton('act', t('{0} {1}', actionLabel(action), node.name), run, true, state === 'early');
}
