import { t } from '../l10n';
import { el, type VNode, type VNodeChild } from '../rendering/elements';
import { iconButton, textButton } from './controls';

/**
 * Outcome of the last copy. `byHand`: the page may not write to the clipboard, so the text is shown for the user to
 * copy.
 */
type CopyOutcome = { readonly buttonId: string } & (
  | { readonly kind: 'done' }
  | { readonly kind: 'byHand'; readonly text: string }
);

const CONFIRMATION_DURATION_MS = 4000;
let lastCopy: CopyOutcome | undefined;
let confirmationTimer: ReturnType<typeof setTimeout> | undefined;

/** Changes whenever a copy button looks different; an input for memoized parts of the page that contain one. */
export const copyButtonState = (): unknown => lastCopy;

/** A button that copies a text and confirms it. @param buttonId distinguishes this button from others on the page */
export function copyButton(
  buttonId: string,
  label: string,
  getText: () => string,
  redraw: () => void,
  iconOnly = false,
): VNode {
  const setOutcome = (next: CopyOutcome | undefined) => {
    lastCopy = next;
    redraw();
  };
  const copy = async () => {
    clearTimeout(confirmationTimer);
    const text = getText();
    try {
      await navigator.clipboard.writeText(text);
      setOutcome({ buttonId, kind: 'done' });
      confirmationTimer = setTimeout(() => setOutcome(undefined), CONFIRMATION_DURATION_MS);
    } catch {
      setOutcome({ buttonId, kind: 'byHand', text });
    }
  };
  const outcome = lastCopy?.buttonId === buttonId ? lastCopy : undefined;
  return el(
    'div',
    { key: `copy ${buttonId}`, class: 'copy' },
    iconOnly
      ? iconButton(outcome?.kind === 'done' ? 'pass-filled' : 'copy', label, () => void copy(), {
          key: 'copy',
          kind: 'small',
        })
      : textButton(outcome?.kind === 'done' ? t('Copied') : label, () => void copy(), {
          key: 'copy',
          kind: 'small',
          icon: 'copy',
        }),
    el('span', { class: 'unseen', role: 'status' }, outcome?.kind === 'done' ? t('Copied') : ''),
    outcome?.kind === 'byHand' && manualCopyBox(outcome.text, () => setOutcome(undefined)),
  );
}

const selectedAreas = new WeakSet<Element>();

const manualCopyBox = (text: string, close: () => void): VNodeChild =>
  el(
    'div',
    { key: 'by hand', class: 'by-hand' },
    el('p', {}, t('The clipboard is not available. The text is selected: press Ctrl+C or ⌘C.')),
    el(
      'textarea',
      {
        readonly: true,
        rows: 8,
        'aria-label': t('Text to copy'),
        afterRender: (area) => {
          if (selectedAreas.has(area)) return;
          selectedAreas.add(area);
          // The element is not in the document yet.
          requestAnimationFrame(() => (area as HTMLTextAreaElement).select());
        },
      },
      text,
    ),
    textButton(t('Close'), close, { key: 'close', kind: 'small' }),
  );
