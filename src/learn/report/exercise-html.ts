import {
  type DiagramBox,
  type ReportCell,
  type ReportPart,
  renderReportPart,
  toMaskedCellText,
} from '../../core/document';
import type { Text } from '../../core/model/text';
import type { ExerciseReport } from './exercise-report';
import { gradingDataScriptElement } from './report-data';

type RenderText = (message: Text) => string;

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

const escapeHtml = (content: string): string =>
  content.replace(/[&<>"]/g, (char) => `&#${char.charCodeAt(0)};`);

/** A report as one page for printing, which loads nothing and runs nothing. Secrets are masked as in Markdown. */
export function renderReportHtml(
  { heading, introduction, sections, data }: ExerciseReport,
  renderText: RenderText,
  language: string,
): string {
  return [
    `<!DOCTYPE html>\n<html lang="${escapeHtml(language)}">\n<meta charset="utf-8">`,
    `<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">`,
    htmlElement('title', heading, renderText),
    gradingDataScriptElement(data),
    `<style>${STYLE}</style>`,
    htmlElement('h1', heading, renderText),
    // The first line is for what the student adds before printing.
    ...introduction.map(
      (line, i) =>
        `<p${i === 0 ? ' contenteditable="true"' : ''}>${escapeHtml(toMaskedCellText(line, renderText))}</p>`,
    ),
    ...sections.flatMap(({ title, parts }) => [
      htmlElement('h2', title, renderText),
      ...parts.map((part) => partHtml(part, renderText)),
    ]),
    '</html>\n',
  ]
    .filter(Boolean)
    .join('\n');
}

const htmlElement = (tag: string, cell: ReportCell, renderText: RenderText): string =>
  `<${tag}>${escapeHtml(toMaskedCellText(cell, renderText))}</${tag}>`;

function partHtml(part: ReportPart, renderText: RenderText): string {
  const elements = (tag: string, cells: readonly ReportCell[]): string =>
    cells.map((cell) => htmlElement(tag, cell, renderText)).join('');
  switch (part.kind) {
    case 'note':
      return htmlElement('p', part.note, renderText);
    case 'heading':
      return htmlElement('h3', part.title, renderText);
    case 'subheading':
      return `<h4>${htmlElement('span', part.title, renderText)} ${elements('small', part.aside ? [part.aside] : [])}</h4>`;
    case 'list':
      return `<ul>${elements('li', part.items)}</ul>`;
    case 'blank':
      return '<div class="blank" contenteditable="true"></div>';
    case 'columns':
      return `<div class="columns">${part.columns.map((lines) => partHtml({ kind: 'lines', lines }, renderText)).join('\n')}</div>`;
    case 'grid':
      return `<table><tr>${elements('th', part.head)}</tr>${part.rows.map((row) => `\n<tr>${elements('td', row)}</tr>`).join('')}</table>`;
    case 'diagram':
      return `<figure>${part.rows.map((row) => boxesHtml(row, renderText)).join('')}</figure>`;
    case 'folded': {
      // No <details> element: the report may be printed, and collapsed content would be missing on paper.
      const innerHtml = part.parts.map((one) => partHtml(one, renderText)).join('');
      return innerHtml && htmlElement('p', part.summary, renderText) + innerHtml;
    }
    default: {
      const block = renderReportPart(part, renderText);
      const lines = block.split('\n').map((line) => line.slice(4));
      const linesHtml = lines
        .map((line) =>
          /^(\$|[\w.()[\]-]+>) /.test(line)
            ? `<b>${escapeHtml(line)}</b>`
            : `<span>${escapeHtml(line)}</span>`,
        )
        .join('\n');
      return block && `<pre>${linesHtml}</pre>`;
    }
  }
}

function boxesHtml(boxes: readonly DiagramBox[], renderText: RenderText): string {
  const trees = boxes.map(({ name, address, role, what, below }) => {
    const content =
      htmlElement('b', name, renderText) +
      htmlElement('code', address, renderText) +
      htmlElement('span', what, renderText);
    return `<div class="tree"><div class="box ${escapeHtml(role)}">${content}</div>${boxesHtml(below, renderText)}</div>`;
  });
  return trees.length > 0 ? `<div class="row">${trees.join('')}</div>` : '';
}
