import { marked } from 'marked';
import { expect, test } from 'vitest';
import { noteReportPart, type ReportPart, renderMarkdown } from '../../../../src/core/document';
import { render, text } from '../../../../src/core/model/text';
import { quotedReplyParts } from '../../../../src/diagnosis/reports/topology-reports';

const markdownOf = (parts: readonly ReportPart[], words = 'x'): string =>
  renderMarkdown(
    { heading: words, introduction: [text('{0}', words)], sections: [{ title: text('{0}', words), parts }] },
    (t) => render(t),
  );

/** Renders a document that has these words in each of its nine places. */
function everywhere(words: string): string {
  const said = text('{0}', words);
  const parts: ReportPart[] = [
    noteReportPart(said),
    { kind: 'lines', lines: [words] },
    { kind: 'heading', title: said },
    { kind: 'commands', lines: [words] },
    { kind: 'grid', head: [text('a'), text('b')], rows: [[words, said]] },
  ];
  return marked.parse(markdownOf(parts, words), { async: false });
}

const tagsOf = (html: string): string[] => html.match(/<(?!\/?code)[^>]+>/g) ?? [];

test.each([
  '<img src=x>',
  '![a](b) [c](command:d)',
  'https://example.invalid www.example.invalid',
  '*a* _b_ __c__ ~~d~~',
  'a | b \\| c',
  '`a` ``` b',
  'ends with \\',
  '&lt;',
  '# a',
  '> a',
  '- a',
  '1. a',
  'a\n\n# b',
])('%j stays text wherever it is in a document', (words) => {
  const html = everywhere(words);
  expect(tagsOf(html)).toEqual(tagsOf(everywhere('plain')));
  const shown = words
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;')
    .replace(/\n+/, ' ');
  expect(html.split(shown).length - 1).toBe(9);
});

test('a master name that sounds like a secret does not hide the rest of a command', () => {
  const line = 'SENTINEL MONITOR api-token 10.0.0.2 6379 2';
  expect(markdownOf([{ kind: 'commands', lines: [line] }])).toContain(line);
});

test('the replies of a large cluster are cut short with a note, unless the check failed', () => {
  const exchanges = Array.from({ length: 20 }, (_, i) => ({
    node: `n${i}`,
    command: ['ROLE'],
    reply: ['master', 7, [['a', 'b']]],
  }));
  const quoted = (outcome: 'passed' | 'failed'): string =>
    markdownOf(quotedReplyParts({ what: text('x'), outcome, evidence: [], exchanges }));
  expect(quoted('passed')).toContain('The first 12 of 20 replies');
  expect(quoted('passed')).not.toContain('n12>');
  expect(quoted('failed')).toContain(
    'n19> ROLE\n    1) master\n    2) (integer) 7\n    3) 1) 1) a\n          2) b\n',
  );
});
