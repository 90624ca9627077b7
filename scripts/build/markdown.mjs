import { posix } from 'node:path';

/** Code, which stays as it is, or a link or picture with a relative target. */
const CODE_OR_LINK = /^```[\s\S]*?^```|`[^`\n]+`|(!?)\[([^\]]*)\]\((?![a-z]+:|#)([^)#\s]+)(#[^)\s]*)?\)/gm;

/** @typedef {{ url: string, tag: string }} Published where the files of a release can be read on GitHub */

/**
 * Prepares a page for a package that lacks most of the repository. In a release, links to missing files and pictures lead
 * to the repository. Otherwise such a link becomes text that names the file, and the picture is left out.
 * @param {string} markdown
 * @param {string} page its path in the repository
 * @param {Readonly<Record<string, string>>} shipped the targets for files that the package has, by repository path
 * @param {Published} [published]
 * @returns {string}
 */
export function forPackage(markdown, page, shipped = {}, published = undefined) {
  let namesFiles = false;
  const text = markdown.replace(CODE_OR_LINK, (whole, picture, label, target, anchor = '') => {
    if (target === undefined) return whole;
    const file = posix.join(posix.dirname(page), target);
    if (file in shipped) return `${picture}[${label}](${shipped[file]}${anchor})`;
    if (published)
      return `${picture}[${label}](${published.url}/${picture ? 'raw' : 'blob'}/${published.tag}/${file}${anchor})`;
    if (picture) return '';
    namesFiles = true;
    return `${label} (\`${file}\`)`;
  });
  const note = page.endsWith('.zh-cn.md')
    ? '括号中提到的文件位于源代码仓库中。'
    : 'Files named in parentheses are in the source repository.';
  return namesFiles ? `${text}\n${note}\n` : text;
}
