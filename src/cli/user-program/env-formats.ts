import { Failure } from '../../core/model/failure';
import { quoteShellArg } from '../../core/model/quoting';
import { text } from '../../core/model/text';

/** How each format sets a variable; undefined if it cannot hold the value. */
const ASSIGNMENT_FORMATTERS = {
  sh: (name, value) => `export ${name}=${quoteShellArg(value)}`,
  powershell: (name, value) => `$env:${name} = ${quoteForPowerShell(value)}`,
  // For a batch file. `set "A=b"` would not protect what follows a quote in the value.
  cmd: (name, value) => `@set ${name}=${value.replace(/[\^&|<>()"]/g, '^$&').replaceAll('%', '%%')}`,
  // Compose, Node and the dotenv libraries agree on quotes, but not on escapes. `docker run` understands neither.
  dotenv(name, value) {
    if (/^[\w.,:@%/+-]*$/.test(value)) return `${name}=${value}`;
    if (!/'|\\$/.test(value)) return `${name}='${value}'`;
    return /["$\\]/.test(value) ? undefined : `${name}="${value}"`;
  },
} satisfies Record<string, (name: string, value: string) => string | undefined>;

export type EnvFormat = keyof typeof ASSIGNMENT_FORMATTERS;

export const ENV_FORMATS: readonly string[] = Object.keys(ASSIGNMENT_FORMATTERS);

/** In ASCII: PowerShell reads our output in the console's code page, and takes typographic quotes for quotes. */
const quoteForPowerShell = (value: string): string =>
  `'${value.replaceAll("'", "''").replace(/[^ -~]/g, (char) => `' + [char]${char.charCodeAt(0)} + '`)}'`;

/** The lines that set environment variables. @throws Failure if the format cannot hold one of them */
export function envAssignmentLines(variables: Readonly<Record<string, string>>, format: EnvFormat): string[] {
  return Object.entries(variables).map(([name, value]) => {
    const line = ASSIGNMENT_FORMATTERS[format](name, value);
    if (line !== undefined && (format === 'sh' || !/\p{Cc}/u.test(line))) return line;
    throw new Failure(
      text('The variable {0} contains characters that cannot be written in the format {1}', name, format),
      {
        next: text('Use --json.'),
      },
    );
  });
}

/** The lines that remove variables from a shell. A dotenv file has nothing to remove. */
export const envUnsetLines = (names: readonly string[], format: EnvFormat): string[] =>
  names.flatMap(
    (name) =>
      ({ sh: `unset ${name}`, powershell: `$env:${name} = $null`, cmd: `@set ${name}=`, dotenv: [] })[format],
  );
