import type { Text } from '../../core/model/text';
import { MAX_PROBLEMS } from './topology-fields';
import { type FileFormat, LARGEST_FILE_BYTES, parseJson, placeOf, TOPOLOGY_FORMAT } from './topology-file';

export interface FileProblem {
  readonly offset: number;
  readonly length: number;
  readonly what: Text;
}

/** The wrong fields of a file, each with the text to underline. Syntax errors are left to the editor. */
export function problemsInFile(
  content: string,
  file: string,
  format: FileFormat<object> = TOPOLOGY_FORMAT,
): FileProblem[] {
  if (content.length > LARGEST_FILE_BYTES) return [];
  const { root, value, problem } = parseJson(content, file);
  if (problem || root?.type !== 'object' || !value) return [];
  const checked = format.check(value, file);
  const problems = 'problems' in checked ? checked.problems : [];
  return problems.slice(0, MAX_PROBLEMS).map((one) => ({ ...placeOf(one, root), what: one.what }));
}
