/** The syntax tree of a start script. Syntax that has no node here makes a script unknown. */
import type { SourceSpan, TracedText } from '../traced';

/** `sh` may be dash, bash or BusyBox, so under it only what they agree on is known. */
export type ShellDialect = 'sh' | 'bash';

export type WordPart =
  | { readonly kind: 'text'; readonly chars: TracedText; readonly isQuoted: boolean }
  | ParameterExpansion
  | {
      readonly kind: 'output';
      readonly body: ShellCommand;
      readonly source: TracedText;
      readonly isQuoted: boolean;
    }
  /** Arithmetic, or the length of a variable. */
  | { readonly kind: 'number'; readonly source: TracedText; readonly isQuoted: boolean };

export interface ParameterExpansion {
  readonly kind: 'parameter';
  readonly name: string;
  /** Such as `:-`. Empty if there is none. */
  readonly operator: string;
  readonly operand: readonly WordPart[];
  readonly source: TracedText;
  readonly isQuoted: boolean;
}

export interface ScriptWord {
  readonly parts: readonly WordPart[];
  /** As it is written, with quotes. */
  readonly source: TracedText;
  /** Its text, if it has neither quotes nor anything to expand. */
  readonly plainText: string | undefined;
}

export interface Assignment {
  readonly name: string;
  readonly appends: boolean;
  readonly value: readonly WordPart[];
}

export interface ShellRedirection {
  readonly descriptor: number;
  readonly operator: '<' | '<<' | '>' | '>>' | '>&';
  /** For a here-document its lines, which are filled in once the parser has reached them. */
  target: ScriptWord;
}

export interface SimpleCommand {
  readonly kind: 'simple';
  readonly assignments: readonly Assignment[];
  readonly words: readonly ScriptWord[];
  readonly redirections: readonly ShellRedirection[];
  readonly span: SourceSpan | undefined;
}

export interface CaseBranch {
  readonly patterns: readonly ScriptWord[];
  readonly body: ShellCommand;
}

export type ShellCommand =
  | SimpleCommand
  | { readonly kind: 'list' | 'pipeline'; readonly commands: readonly ShellCommand[] }
  /** Commands that `&&` and `||` join. */
  | {
      readonly kind: 'chain';
      readonly first: ShellCommand;
      readonly rest: readonly { readonly after: 'ok' | 'failed'; readonly command: ShellCommand }[];
    }
  | { readonly kind: 'not' | 'subshell'; readonly body: ShellCommand }
  | {
      readonly kind: 'redirected';
      readonly body: ShellCommand;
      readonly redirections: readonly ShellRedirection[];
    }
  | {
      readonly kind: 'if';
      readonly condition: ShellCommand;
      readonly body: ShellCommand;
      readonly otherwise: ShellCommand;
    }
  | { readonly kind: 'while'; readonly condition: ShellCommand; readonly body: ShellCommand }
  | {
      readonly kind: 'for';
      readonly name: string;
      readonly words: readonly ScriptWord[];
      readonly body: ShellCommand;
    }
  | { readonly kind: 'case'; readonly word: ScriptWord; readonly branches: readonly CaseBranch[] }
  | { readonly kind: 'function'; readonly name: string; readonly body: ShellCommand };

/** Reads a word as `NAME=value`, or as bash's `NAME+=value`. */
export function assignmentOf({ parts }: ScriptWord): Assignment | undefined {
  const [first, ...rest] = parts;
  if (first?.kind !== 'text' || first.isQuoted) return undefined;
  const equalsIndex = first.chars.findIndex(({ char }) => char === '=');
  const nameChars = first.chars.slice(0, Math.max(equalsIndex, 0)).map(({ char }) => char);
  const [, name, plus] = /^([a-z_]\w*)(\+?)$/i.exec(nameChars.join('')) ?? [];
  if (name === undefined) return undefined;
  return {
    name,
    appends: plus === '+',
    value: [{ ...first, chars: first.chars.slice(equalsIndex + 1) }, ...rest],
  };
}
