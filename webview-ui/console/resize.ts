import { t } from '../l10n';
import { el, type VNode } from '../rendering/elements';
import type { ConsoleModel } from './model';

/** px */
const MIN_CONSOLE_HEIGHT_PX = 110;
const ARROW_KEY_STEP_PX = 34;

const paneOf = (event: Event): HTMLElement =>
  (event.currentTarget as HTMLElement).parentElement as HTMLElement;

/** The console's lower edge, which can be dragged, or moved with the arrow keys. A double click resets it. */
export function consoleResizeHandle(model: ConsoleModel): VNode {
  const resize = (pane: HTMLElement, height: number): void => {
    model.persist({ height: Math.max(MIN_CONSOLE_HEIGHT_PX, Math.round(height)) });
    // It is never higher than the window.
    if (pane.offsetHeight < height - 1) model.persist({ height: pane.offsetHeight });
  };
  return el('div', {
    key: 'resize',
    class: 'console-edge',
    role: 'separator',
    tabindex: '0',
    title: t('Resize Console'),
    'aria-label': t('Resize Console'),
    'aria-orientation': 'horizontal',
    'aria-valuenow': Math.min(
      100,
      Math.round((100 * (model.persistedState?.height ?? 0.35 * innerHeight)) / innerHeight),
    ),
    on: {
      pointerdown: (event: PointerEvent) =>
        (event.currentTarget as Element).setPointerCapture(event.pointerId),
      pointermove: (event: PointerEvent) => {
        if ((event.currentTarget as Element).hasPointerCapture(event.pointerId))
          resize(paneOf(event), event.clientY - paneOf(event).getBoundingClientRect().top);
      },
      dblclick: () => model.persist({ height: undefined }),
      keydown: (event: KeyboardEvent) => {
        if (event.key !== 'ArrowUp' && event.key !== 'ArrowDown') return;
        event.preventDefault();
        resize(
          paneOf(event),
          paneOf(event).offsetHeight + (event.key === 'ArrowDown' ? ARROW_KEY_STEP_PX : -ARROW_KEY_STEP_PX),
        );
      },
    },
  });
}
