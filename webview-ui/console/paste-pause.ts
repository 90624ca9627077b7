import { maskSecrets } from '../../src/core/model/mask';
import type { Pause, PauseState } from '../../src/learn/paste/pauses';
import { localize, t } from '../l10n';
import { type Child, el, type VNode } from '../rendering/elements';
import type { Scene } from '../state/scene';
import { actionLabel } from '../widgets/action-labels';
import { nodeSelect, pasteButton } from './paste-controls';
import type { Review } from './pasted-text';

type Due = Pause & { readonly state: PauseState };

export const pauseWords = ({ why, quote }: Pause): Child[] => [
  el('b', {}, localize(why)),
  ' ',
  el('code', {}, maskSecrets(quote.slice(0, 300))),
];

export const twoMasters = ({ masters }: Review): Child =>
  masters.length > 1 &&
  el(
    'p',
    { key: 'masters', class: 'paste-missing caution', role: 'alert' },
    t(
      'This leaves more than one master: {0}. Their data will diverge until only one is left.',
      masters.map(({ name }) => name).join(' · '),
    ),
  );

/** Stands below the log while the run waits for the user. */
export function pastePause(pause: Due, review: Review, scene: Scene): VNode {
  const { paste } = scene.console;
  const { state, node, action, isMismatch, instead } = pause;
  const isOpen = state === 'open' || state === 'early';
  return el(
    'div',
    { key: 'pause', class: 'paste-progress paste-pause', 'data-state': state },
    el('p', { key: 'why', role: 'status' }, ...pauseWords(pause)),
    action === 'start' && isOpen && twoMasters(review),
    el(
      'div',
      { key: 'actions', class: 'paste-head' },
      el('span', { key: 'state', class: 'dim', role: 'status' }, stateWords(state)),
      isOpen &&
        !isMismatch &&
        nodeSelect(localize(pause.why), node, scene.snapshot, (one) => paste.aim(pause, one)),
      instead &&
        pasteButton(
          'master',
          t('Use the master {0}', instead.master.name),
          () => paste.useMaster(instead),
          true,
        ),
      isOpen && offer(pause, scene),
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

function stateWords(state: PauseState): string {
  if (state === 'early') return t('Waiting for the sentinels to find all nodes…');
  if (state === 'settling') return t('Waiting for the nodes to take their roles…');
  return state === 'done' ? t('The nodes are ready.') : '';
}

function offer(pause: Due, { act, console: { paste } }: Scene): Child {
  const { node, line = '', state } = pause;
  if (!node || pause.action === 'wait') return undefined;
  if (pause.action === 'type')
    return pasteButton('act', `${node.name}> ${line}`, () => act.prepare(node.name, line), !pause.instead);
  const action = pause.action === 'start' && node.container?.state === 'paused' ? 'unpause' : pause.action;
  const run = (): void => {
    paste.aim(pause, node);
    act.call({ name: 'node', node: node.id, action });
  };
  return pasteButton('act', t('{0} {1}', actionLabel(action), node.name), run, true, state === 'early');
}
