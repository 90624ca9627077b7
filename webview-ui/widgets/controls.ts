import { el, type VNode, type VNodeChild } from '../rendering/elements';
import { type IconName, icon } from './icons';

interface ButtonOptions {
  readonly key?: string;
  readonly icon?: IconName;
  /** `primary`: at most one on the page. `quiet`: shrinks to its icon if space is short. */
  readonly kind?: 'primary' | 'second' | 'quiet' | 'small' | 'small quiet';
  /** When it shrinks to its icon in the bar, if later than the quiet ones. */
  readonly iconCollapseOrder?: 'late' | 'last';
  readonly disabled?: boolean;
  readonly title?: string;
  /** Set on a button that shows and hides something. */
  readonly expanded?: boolean;
  /** Context passed to VS Code for the menu that the button opens. */
  readonly menuContext?: string;
}

/** A button with a label and optionally an icon. */
export function textButton(
  label: string,
  onClick: (event: MouseEvent) => void,
  options: ButtonOptions = {},
): VNode {
  const {
    key = label,
    icon: iconName,
    kind = '',
    disabled = false,
    title = label,
    menuContext,
    expanded,
    iconCollapseOrder: collapsesToIcon,
  } = options;
  return el(
    'button',
    {
      key,
      class: `btn ${kind}`,
      type: 'button',
      title,
      'data-shrinks': collapsesToIcon,
      'aria-expanded': expanded === undefined ? undefined : String(expanded),
      ...clickAttributes(disabled, onClick),
      'data-vscode-context': menuContext,
    },
    iconName && icon(iconName),
    el('span', {}, label),
  );
}

/** A button that shows only an icon; its label is the tooltip and is read out by screen readers. */
export function iconButton(
  name: IconName,
  label: string,
  onClick: (event: MouseEvent) => void,
  options: Omit<ButtonOptions, 'icon' | 'title'> & { readonly pressed?: boolean } = {},
): VNode {
  const { key = label, kind = '', disabled = false, pressed, menuContext } = options;
  return el(
    'button',
    {
      key,
      class: `btn icon ${kind}`,
      type: 'button',
      title: label,
      'aria-label': label,
      'aria-pressed': pressed === undefined ? undefined : String(pressed),
      'data-vscode-context': menuContext,
      ...clickAttributes(disabled, onClick),
    },
    icon(name),
  );
}

/** Disabled through ARIA only: a disabled button would lose the keyboard focus. */
const clickAttributes = (disabled: boolean, onClick: (event: MouseEvent) => void) => ({
  'aria-disabled': disabled ? 'true' : undefined,
  on: { click: (event: MouseEvent) => !disabled && onClick(event) },
});

/**
 * Opens VS Code's own context menu below a button. VS Code listens for this event, and takes the menu's context from
 * `data-vscode-context` on the button and its ancestors.
 */
export function openContextMenu(event: MouseEvent): void {
  event.stopPropagation();
  const button = event.currentTarget as Element;
  const { left, bottom } = button.getBoundingClientRect();
  button.dispatchEvent(
    new MouseEvent('contextmenu', { bubbles: true, cancelable: true, clientX: left, clientY: bottom }),
  );
}

/** A heading with its section's controls at the end of the line. */
export const sectionHeading = (
  id: string,
  title: string,
  aside: VNodeChild,
  ...controls: VNodeChild[]
): VNode =>
  el(
    'h2',
    { id, key: 'heading' },
    title,
    aside,
    controls.some((child) => child) && el('span', { class: 'end', key: 'end' }, ...controls),
  );
