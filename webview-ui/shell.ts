import type { ConsoleLayout, ToPage } from '../src/protocol';

export interface Shell {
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
  readonly first?: readonly ToPage[];
  /** Whether a new page begins with the table of nodes instead of the diagram. */
  readonly asTable?: boolean;
  /** How the user last left the console. */
  readonly consoleLayout?: ConsoleLayout;
}

const ESCAPES: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '"': '&quot;',
  "'": '&#39;',
};

const escaped = (words: string): string => words.replace(/[&<>"']/g, (c) => ESCAPES[c] ?? c);

/**
 * Returns a program as the text of a script element. The element would end at the first closing tag, and `<!--`
 * followed by an opening tag would change how the rest is parsed. Bundlers escape such tags with a backslash; a program
 * with an unescaped one is refused.
 * @throws RangeError
 */
function inline(script: string): string {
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
  first = [],
  asTable = false,
  consoleLayout,
}: Shell): string {
  const csp = ["default-src 'none'", `script-src 'nonce-${nonce}'`, `style-src 'nonce-${nonce}'`].join('; ');
  // The toolkit takes the nonce from this meta element for the <style> with which it tests for :focus-visible.
  return `<!DOCTYPE html>
<html lang="${escaped(lang)}">
<head>
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="${escaped(csp)}">
<meta property="csp-nonce" content="${escaped(nonce)}">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${escaped(title)}</title>
</head>
<body>
<main id="page" data-style="${escaped(style)}" data-first="${escaped(JSON.stringify(first))}" data-console="${escaped(JSON.stringify(consoleLayout ?? {}))}"${asTable ? ' data-as-table' : ''}></main>
<div id="announcer" class="unseen" aria-live="polite"></div>
<script nonce="${escaped(nonce)}">${inline(script)}</script>
</body>
</html>
`;
}
