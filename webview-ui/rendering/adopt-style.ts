/**
 * Applies the style sheet that the document holds as text. As an adopted style sheet, it needs no permission for inline
 * styles in the CSP.
 */
export function adoptEmbeddedStyleSheet(root: HTMLElement): void {
  const sheet = new CSSStyleSheet();
  sheet.replaceSync(root.dataset.style ?? '');
  document.adoptedStyleSheets = [...document.adoptedStyleSheets, sheet];
  delete root.dataset.style;
}
