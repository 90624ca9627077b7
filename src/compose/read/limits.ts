/** How much of a project is read. Reading is synchronous, so a file of a few lines must not expand without end. */
import { Failure } from '../../core/model/failure';
import type { FilePosition } from '../../core/model/file-location';
import { type Text, text } from '../../core/model/text';
import { filePositionOf, type SourceSpan } from '../../core/startup/traced';

const MB = 1024 * 1024;

/** The largest file that is read. Labels and mounts may name anything, such as a database. */
export const MAX_FILE_BYTES = MB;

/**
 * The largest size of a project with its aliases, variables, `extends`, `include` and port ranges written out, in
 * characters.
 */
export const MAX_EXPANDED_CHARS = 4 * MB;

/** The size that a value counts for besides its text: about what indentation and punctuation would take. */
export const VALUE_OVERHEAD_CHARS = 16;

/** The size that a Compose file counts for besides its values, each time that it is included or extended. */
export const FILE_OVERHEAD_CHARS = 2048;

/** The deepest nesting of collections in YAML, defaults in defaults, `extends`, `include` and `volumes_from`. */
export const MAX_NESTING_DEPTH = 64;

/** The most services of a project that is linted. */
export const MAX_SERVICES = 2000;

export const describeFileTooLarge = (file: string): Text =>
  text('{0} is larger than the limit of {1} MB', file, MAX_FILE_BYTES / MB);

export const describeExpansionLimit = (file: string): Text =>
  text(
    'With the aliases, variables and includes of {0} written out, the project exceeds the limit of {1} MB',
    file,
    MAX_EXPANDED_CHARS / MB,
  );

export const describeNestingTooDeep = (file: string): Text =>
  text('{0} refers to itself, or is nested deeper than the limit of {1} levels', file, MAX_NESTING_DEPTH);

export const describeTooManyServices = (file: string): Text =>
  text('The project of {0} has more services than the limit of {1}', file, MAX_SERVICES);

/** Whether reading stopped at a limit, so that it is unknown what the project has. */
export const isReadLimitFailure = ({ what }: Failure): boolean =>
  [describeExpansionLimit, describeNestingTooDeep, describeTooManyServices].some(
    (limit) => limit('').key === what.key,
  );

/** Says where a file cannot be read. It never quotes the line, which may have a password. */
export class UnreadableFileFailure extends Failure {
  readonly position: FilePosition;

  constructor(what: Text, span: SourceSpan, content: string, reason?: string) {
    const position = filePositionOf(span, content);
    super(what, { why: `line ${position.line}, column ${position.column}${reason ? `: ${reason}` : ''}` });
    this.position = position;
  }
}

/** Counts the work of reading one project. */
export class ProjectReadBudget {
  #spentChars = 0;

  constructor(private readonly read: (file: string) => string | undefined) {}

  get spentChars(): number {
    return this.#spentChars;
  }

  get isExhausted(): boolean {
    return this.#spentChars > MAX_EXPANDED_CHARS;
  }

  /** @throws UnreadableFileFailure once the project has become too large */
  spend(size: number, span: SourceSpan): void {
    this.#spentChars += size;
    if (this.isExhausted) this.throwUnreadable(describeExpansionLimit(span.file), span);
  }

  throwUnreadable(what: Text, span: SourceSpan, reason?: string): never {
    throw new UnreadableFileFailure(what, span, this.read(span.file) ?? '', reason);
  }
}

/**
 * Remembers what was parsed last, by file and content: each attempted edit reads the whole project again, although
 * it changes one file.
 */
export function memoizeByFileContent<T>(
  parse: (file: string, content: string) => T,
): (file: string, content: string) => T {
  const maxEntries = 64;
  let recentEntries: { readonly file: string; readonly content: string; readonly parsed: T }[] = [];
  return (file, content) => {
    const cached = recentEntries.find((one) => one.file === file && one.content === content);
    const entry = cached ?? { file, content, parsed: parse(file, content) };

    let size = 0;
    let versions = 0;
    recentEntries = [entry, ...recentEntries.filter((cacheEntry) => cacheEntry !== entry)].filter(
      (cacheEntry, i) => {
        size += cacheEntry.content.length;
        // A fix goes through many versions of one file, and returns only to the latest.
        if (cacheEntry.file === file && ++versions > 2) return false;
        return i === 0 || (i < maxEntries && size <= MAX_FILE_BYTES);
      },
    );
    return entry.parsed;
  };
}

/** The result of a reading that is only tried: undefined if the files cannot be read. */
export function undefinedOnFailure<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof Failure) return undefined;
    throw error;
  }
}
