import type { ConsoleLayout, MessageToPage } from '../src/protocol';

export interface PageHtmlOptions {
  /** The page's program, included in the document. */
  readonly script: string;
  /** Its style sheet as text, which the program adopts (adopt-style.ts). */
  readonly style: string;
  /** Must be new for every page. */
  readonly nonce: string;
  /** BCP 47. */
  readonly lang: string;
  readonly title: string;
  /** Messages that the page processes first, with the data known when it was opened. */
  readonly initialMessages?: readonly MessageToPage[];
  /** Whether a new page begins with the table of nodes instead of the diagram. */
  readonly showsNodeTable?: boolean;
  /** How the user last left the console. */
  readonly consoleLayout?: ConsoleLayout;
}

const HTML_ESCAPES: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '"': '&quot;',
  "'": '&#39;',
};

const escapeHtml = (text: string): string => text.replace(/[&<>"']/g, (c) => HTML_ESCAPES[c] ?? c);

/**
 * Returns a program as the text of a script element. The element would end at the first closing tag, and `<!--`
 * followed by an opening tag would change how the rest is parsed. Bundlers escape such tags with a backslash; a program
 * with an unescaped one is refused.
 * @throws RangeError
 */
function checkInlineScript(script: string): string {
  if (/<\/?script/i.test(script)) throw new RangeError('the page’s program has a script tag in it');
  return script;
}

/**
 * The page's HTML with its program, its style sheet and its first messages; the last two are text in attributes.
 * Nothing is loaded from files: in a VS Code window that has just opened, each would take 50 to 100 ms. All other data
 * arrives in messages.
 */
export function pageHtml({
  script,
  style,
  nonce,
  lang,
  title,
  initialMessages = [],
  showsNodeTable: asTable = false,
  consoleLayout,
}: PageHtmlOptions): string {
  const csp = ["default-src 'none'", `script-src 'nonce-${nonce}'`, `style-src 'nonce-${nonce}'`].join('; ');
  // The toolkit takes the nonce from this meta element for the <style> with which it tests for :focus-visible.
  return `<!DOCTYPE html>
<html lang="${escapeHtml(lang)}">
<head>
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="${escapeHtml(csp)}">
<meta property="csp-nonce" content="${escapeHtml(nonce)}">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${escapeHtml(title)}</title>
</head>
<body>
<main id="page" data-style="${escapeHtml(style)}" data-first="${escapeHtml(JSON.stringify(initialMessages))}" data-console="${escapeHtml(JSON.stringify(consoleLayout ?? {}))}"${asTable ? ' data-as-table' : ''}></main>
<div id="announcer" class="unseen" aria-live="polite"></div>
<script nonce="${escapeHtml(nonce)}">${checkInlineScript(script)}</script>
</body>
</html>
`;
}
