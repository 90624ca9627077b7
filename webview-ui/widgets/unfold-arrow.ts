import { el, type VNode } from '../rendering/elements';
import { icon } from './icons';

/** The arrow after a text that can be unfolded. It wraps together with the text's last word. */
export const unfoldArrow = (isOpen: boolean): VNode =>
  el(
    'span',
    { key: 'arrow', class: 'unfold-arrow', 'aria-hidden': 'true' },
    icon(isOpen ? 'chevron-down' : 'chevron-right', 'sign'),
  );
