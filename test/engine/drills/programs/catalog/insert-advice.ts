/** The code that a report has printed: each run of lines that are indented by four spaces. */
export const codeBlocks = (report: string): string[] =>
  (report.match(/(?:^ {4}.*\n)+/gm) ?? []).map((block) => block.replace(/^ {4}/gm, '').trimEnd());

/** `<advice /PATTERN/ TEMPLATE>` and `</advice>`, each in a comment on a line of its own. */
const PLACE = /^([ \t]*)\S+ <advice \/(.+?)\/(?: (.+))?>\n[\s\S]*?^[ \t]*\S+ <\/advice>\n/gm;

const JAVA_IMPORT = /^import [\w.]+;\n/gm;

/**
 * Puts each block into the places of a program whose pattern it matches, instead of the code that is there. In a place's
 * template, % stands for the block. Java's imports go to the top.
 * @throws Error if a block has no place
 */
export function insertAdvice(source: string, printed: readonly string[]): string {
  const imports = printed.flatMap((block) => block.match(JAVA_IMPORT) ?? []);
  const blocks = printed.map((block) => block.replace(JAVA_IMPORT, ''));
  const placed = new Set<string>();
  const cured = source.replace(PLACE, (usual, indent: string, pattern: string, template = '%') => {
    const own = blocks.filter((block) => new RegExp(pattern).test(block));
    for (const block of own) placed.add(block);
    const code = own.map((block) => template.replace('%', () => block)).join('\n');
    return own.length === 0 ? usual : `${code.replace(/^/gm, indent)}\n`;
  });
  const homeless = blocks.find((block) => !placed.has(block));
  if (homeless) throw new Error(`The program has no place for:\n${homeless}`);
  return imports.join('') + cured;
}
