import { maskSecrets } from '../../src/core/model/mask';
import type { PastePause, PastePauseState } from '../../src/learn/paste/pauses';
import { localize, t } from '../l10n';
import { el, type VNode, type VNodeChild } from '../rendering/elements';
import type { RenderContext } from '../state/render-context';
import { actionLabel } from '../widgets/action-labels';
import { pasteActionButton, pasteNodeSelect } from './paste-controls';
import type { PasteReview } from './pasted-text';

type ReachedPause = PastePause & { readonly state: PastePauseState };

export const pastePauseDescription = ({ why, quotedText }: PastePause): VNodeChild[] => [
  el('b', {}, localize(why)),
  ' ',
  el('code', {}, maskSecrets(quotedText.slice(0, 300))),
];

export const multipleMastersWarning = ({ masters }: PasteReview): VNodeChild =>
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
export function pastePausePanel(pause: ReachedPause, review: PasteReview, context: RenderContext): VNode {
  const { pasteController: paste } = context.consoleModel;
  const { state, node, action, isRoleMismatch: isMismatch, alternativeMatch: instead } = pause;
  const awaitsUserAction = state === 'open' || state === 'early';
  return el(
    'div',
    { key: 'pause', class: 'paste-progress paste-pause', 'data-state': state },
    el('p', { key: 'why', role: 'status' }, ...pastePauseDescription(pause)),
    action === 'start' && awaitsUserAction && multipleMastersWarning(review),
    el(
      'div',
      { key: 'actions', class: 'paste-head' },
      el('span', { key: 'state', class: 'dim', role: 'status' }, pauseStateLabel(state)),
      awaitsUserAction &&
        !isMismatch &&
        pasteNodeSelect(localize(pause.why), node, context.snapshot, (one) => paste.pinPauseNode(pause, one)),
      instead &&
        pasteActionButton(
          'master',
          t('Use the master {0}', instead.master.name),
          () => paste.assignCurrentMaster(instead),
          true,
        ),
      awaitsUserAction && pauseActionButton(pause, context),
      pasteActionButton(
        'next',
        state === 'done' ? t('Continue') : t('Skip'),
        () => paste.continueAfterPause(),
        state === 'done',
      ),
      pasteActionButton('review', t('Review'), () => paste.show('review')),
      pasteActionButton('discard', t('Discard'), () => paste.discard()),
    ),
  );
}

function pauseStateLabel(state: PastePauseState): string {
  if (state === 'early') return t('Waiting for the sentinels to find all nodes…');
  if (state === 'settling') return t('Waiting for the nodes to take their roles…');
  return state === 'done' ? t('The nodes are ready.') : '';
}

function pauseActionButton(
  pause: ReachedPause,
  { pageActions, consoleModel: { pasteController: paste } }: RenderContext,
): VNodeChild {
  const { node, line = '', state } = pause;
  if (!node || pause.action === 'wait') return undefined;
  if (pause.action === 'type')
    return pasteActionButton(
      'act',
      `${node.name}> ${line}`,
      () => pageActions.prefillConsole(node.name, line),
      !pause.alternativeMatch,
    );
  const action = pause.action === 'start' && node.container?.state === 'paused' ? 'unpause' : pause.action;
  const run = (): void => {
    paste.pinPauseNode(pause, node);
    pageActions.runCommand({ name: 'node', node: node.id, action });
  };
  return pasteActionButton('act', t('{0} {1}', actionLabel(action), node.name), run, true, state === 'early');
}
