import { findNodeAtLocation } from 'jsonc-parser';
import type { Text } from '../../core/model/text';
import { checkFields, MAX_PROBLEMS } from './topology-fields';
import { LARGEST_FILE_BYTES, parseJson } from './topology-file';
import { nameFromFile } from './topology-file-name';

export interface FileProblem {
  readonly offset: number;
  readonly length: number;
  readonly what: Text;
}

/** The wrong fields of a topology file, each with the text to underline. Syntax errors are left to the editor. */
export function problemsInFile(content: string, file: string): FileProblem[] {
  if (content.length > LARGEST_FILE_BYTES) return [];
  const { root, value, problem } = parseJson(content, file);
  if (problem || root?.type !== 'object' || !value) return [];
  const checked = checkFields(value, nameFromFile(file));
  if ('spec' in checked) return [];
  return checked.problems.slice(0, MAX_PROBLEMS).map(({ path, inName, what }) => {
    const field = findNodeAtLocation(root, path.slice(0, 1));
    const node = inName ? field?.parent?.children?.[0] : (findNodeAtLocation(root, [...path]) ?? field);
    return { offset: (node ?? root).offset, length: node?.length ?? 1, what };
  });
}
