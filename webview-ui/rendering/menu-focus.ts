/**
 * Returns the focus to the node or button whose menu was closed. The menu is outside of the page, and VS Code gives the
 * focus back only to the page as a whole.
 */
export function returnFocusAfterMenus(): void {
  let menuOpener: HTMLElement | null = null;
  addEventListener('contextmenu', ({ target }) => {
    const element = target as Element;
    // The buttons of a node are hidden while it does not have the focus.
    menuOpener =
      element.closest('[data-vscode-context]')?.querySelector('[data-node]') ?? element.closest('button');
    menuOpener?.focus({ preventScroll: true });
  });
  addEventListener('focus', () => {
    if (document.activeElement === document.body) menuOpener?.focus({ preventScroll: true });
    menuOpener = null;
  });
}
