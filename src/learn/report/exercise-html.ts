import { type Box, type Cell, cellText, partText, type SectionPart } from '../../core/document';
import type { Text } from '../../core/model/text';
import type { ExerciseReport } from './exercise-report';
import { dataElement } from './report-data';

type Say = (words: Text) => string;

const STYLE = `
@page { size: A4; margin: 16mm 15mm; @bottom-center { content: counter(page) " / " counter(pages); font: 8pt sans-serif } }
body { max-width: 179mm; margin: 0 auto; color: #111; background: #fff; overflow-wrap: anywhere; print-color-adjust: exact;
  font: 10pt/1.55 "Segoe UI", "PingFang SC", "Microsoft YaHei", "Noto Sans CJK SC", sans-serif }
h1 { text-align: center; font-size: 20pt }
h2 { font-size: 15pt; margin: 18pt 0 6pt; border-bottom: 1.5pt solid #a41e11 }
h3 { font-size: 12pt; margin: 12pt 0 4pt; color: #a41e11 }
h4 { font-size: 10pt; margin: 9pt 0 3pt; display: flex; justify-content: space-between; align-items: baseline }
small { font-size: 7.5pt; font-weight: normal; color: #555 }
h2, h3, h4, h2 + h3 + p, p:has(+ pre, + ul, + .blank, + figure) { break-after: avoid }
p, ul { margin: 3pt 0 }
pre, code { font: 7.5pt/1.4 Consolas, Menlo, "Liberation Mono", "DejaVu Sans Mono", monospace }
pre { margin: 3pt 0; padding: 4pt 6pt; white-space: pre-wrap; background: #f4f5f7 }
pre > * { display: inline-block; box-sizing: border-box; width: 100%; padding-left: 2em; text-indent: -2em; vertical-align: top }
.columns { display: flex; flex-wrap: wrap; gap: 0 4pt }
.columns pre { flex: 1 1 28% }
table { width: 100%; margin: 5pt 0; border-collapse: collapse; font-size: 8.5pt }
th, td { padding: 2pt 5pt; border: .5pt solid #aaa; text-align: left }
th { background: #f4f5f7 }
table, figure, .columns, .blank { break-inside: avoid }
.blank { min-height: 26mm; padding: 4pt; border: .5pt solid #aaa }
figure { margin: 6pt 0; text-align: center; font-size: 8.5pt; line-height: 1.35 }
.row { display: flex; justify-content: center; gap: 8pt }
.box { display: inline-block; min-width: 40mm; padding: 3pt 6pt; border: 1pt solid #456; border-radius: 4pt }
.box b, .box code { display: block }
.master { border: 1.5pt solid #a41e11; background: #fdf0ee }
.sentinel { border-style: dashed }
.tree > .box:not(:last-child) { display: block }
.tree .tree::before { content: "↓"; display: block; font-size: 14pt }
.row + .row { margin-top: 8pt }
`;

const escaped = (words: string): string => words.replace(/[&<>"]/g, (sign) => `&#${sign.charCodeAt(0)};`);

/** A report as one page for printing, which loads nothing and runs nothing. Secrets are masked as in Markdown. */
export function htmlText(
  { heading, lead, sections, data }: ExerciseReport,
  say: Say,
  language: string,
): string {
  return [
    `<!DOCTYPE html>\n<html lang="${escaped(language)}">\n<meta charset="utf-8">`,
    `<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">`,
    element('title', heading, say),
    dataElement(data),
    `<style>${STYLE}</style>`,
    element('h1', heading, say),
    // The first line is for what the student adds before printing.
    ...lead.map(
      (words, i) => `<p${i === 0 ? ' contenteditable="true"' : ''}>${escaped(cellText(words, say))}</p>`,
    ),
    ...sections.flatMap(({ title, parts }) => [
      element('h2', title, say),
      ...parts.map((part) => partHtml(part, say)),
    ]),
    '</html>\n',
  ]
    .filter(Boolean)
    .join('\n');
}

const element = (tag: string, cell: Cell, say: Say): string =>
  `<${tag}>${escaped(cellText(cell, say))}</${tag}>`;

function partHtml(part: SectionPart, say: Say): string {
  const each = (tag: string, cells: readonly Cell[]): string =>
    cells.map((cell) => element(tag, cell, say)).join('');
  switch (part.kind) {
    case 'note':
      return element('p', part.note, say);
    case 'heading':
      return element('h3', part.title, say);
    case 'subheading':
      return `<h4>${element('span', part.title, say)} ${each('small', part.aside ? [part.aside] : [])}</h4>`;
    case 'list':
      return `<ul>${each('li', part.items)}</ul>`;
    case 'blank':
      return '<div class="blank" contenteditable="true"></div>';
    case 'columns':
      return `<div class="columns">${part.columns.map((lines) => partHtml({ kind: 'lines', lines }, say)).join('\n')}</div>`;
    case 'grid':
      return `<table><tr>${each('th', part.head)}</tr>${part.rows.map((row) => `\n<tr>${each('td', row)}</tr>`).join('')}</table>`;
    case 'diagram':
      return `<figure>${part.rows.map((row) => boxesHtml(row, say)).join('')}</figure>`;
    case 'folded': {
      // No <details> element: the report may be printed, and collapsed content would be missing on paper.
      const inner = part.parts.map((one) => partHtml(one, say)).join('');
      return inner && element('p', part.summary, say) + inner;
    }
    default: {
      const block = partText(part, say);
      const lines = block.split('\n').map((line) => line.slice(4));
      const shown = lines
        .map((line) =>
          /^(\$|[\w.()[\]-]+>) /.test(line) ? `<b>${escaped(line)}</b>` : `<span>${escaped(line)}</span>`,
        )
        .join('\n');
      return block && `<pre>${shown}</pre>`;
    }
  }
}

function boxesHtml(boxes: readonly Box[], say: Say): string {
  const trees = boxes.map(({ name, address, role, what, below }) => {
    const words = element('b', name, say) + element('code', address, say) + element('span', what, say);
    return `<div class="tree"><div class="box ${escaped(role)}">${words}</div>${boxesHtml(below, say)}</div>`;
  });
  return trees.length > 0 ? `<div class="row">${trees.join('')}</div>` : '';
}
