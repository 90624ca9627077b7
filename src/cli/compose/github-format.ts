/** Problems as workflow commands, which GitHub Actions shows at their lines. */
import { relative, resolve, sep } from 'node:path';
import { type LintFormat, TEXT_FORMAT } from './lint-lines';

const escaped = (value: string, special: RegExp): string => value.replace(special, encodeURIComponent);

function annotation(
  severity: 'error' | 'warning',
  properties: Readonly<Record<string, string | number | undefined>>,
  lines: readonly string[],
): string {
  const given = Object.entries(properties).flatMap(([name, value]) =>
    value === undefined ? [] : `${name}=${escaped(String(value), /[%\r\n:,]/g)}`,
  );
  return `::${severity} ${given.join(',')}::${escaped(lines.join('\n'), /[%\r\n]/g)}`;
}

/** GitHub's paths start at the repository, wherever a step runs. */
const inRepository = (file: string): string =>
  relative(process.env.GITHUB_WORKSPACE || '.', resolve(file))
    .split(sep)
    .join('/');

/** The job's log shows only the message of an annotation, so that has the place too. */
export const GITHUB_FORMAT: LintFormat = {
  problem(problem) {
    const { severity, file, line, column, endColumn, rule } = problem;
    const properties = { file: inRepository(file), line, col: column, endColumn, title: rule };
    return [annotation(severity, properties, TEXT_FORMAT.problem(problem))];
  },
  unreadable(unreadable) {
    const { file, line, column } = unreadable;
    return annotation('error', { file: inRepository(file), line, col: column }, [
      TEXT_FORMAT.unreadable(unreadable),
    ]);
  },
  // GitHub's runner also obeys the old syntax `##[error]`, even in the middle of a line, so we break it up.
  plain: (line) => TEXT_FORMAT.plain(line).replaceAll('##[', '## ['),
};
