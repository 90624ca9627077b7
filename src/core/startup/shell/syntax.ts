/** The syntax tree of a start script. Syntax that has no node here makes a script unknown. */
import type { SourceSpan, TracedText } from '../traced';

/** `sh` may be dash, bash or BusyBox, so under it only what they agree on is known. */
export type ScriptDialect = 'sh' | 'bash';

export type WordPart =
  | { readonly kind: 'text'; readonly chars: TracedText; readonly isQuoted: boolean }
  | ParameterExpansion
  | {
      readonly kind: 'output';
      readonly body: ShellSyntaxNode;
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
  readonly literalText: string | undefined;
}

export interface ShellAssignment {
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
  readonly assignments: readonly ShellAssignment[];
  readonly words: readonly ScriptWord[];
  readonly redirections: readonly ShellRedirection[];
  readonly span: SourceSpan | undefined;
}

export interface CaseBranch {
  readonly patterns: readonly ScriptWord[];
  readonly body: ShellSyntaxNode;
}

export type ShellSyntaxNode =
  | SimpleCommand
  | { readonly kind: 'list' | 'pipeline'; readonly commands: readonly ShellSyntaxNode[] }
  /** Commands that `&&` and `||` join. */
  | {
      readonly kind: 'chain';
      readonly first: ShellSyntaxNode;
      readonly rest: readonly { readonly after: 'ok' | 'failed'; readonly command: ShellSyntaxNode }[];
    }
  | { readonly kind: 'not' | 'subshell'; readonly body: ShellSyntaxNode }
  | {
      readonly kind: 'redirected';
      readonly body: ShellSyntaxNode;
      readonly redirections: readonly ShellRedirection[];
    }
  | {
      readonly kind: 'if';
      readonly condition: ShellSyntaxNode;
      readonly body: ShellSyntaxNode;
      readonly otherwise: ShellSyntaxNode;
    }
  | { readonly kind: 'while'; readonly condition: ShellSyntaxNode; readonly body: ShellSyntaxNode }
  | {
      readonly kind: 'for';
      readonly name: string;
      readonly words: readonly ScriptWord[];
      readonly body: ShellSyntaxNode;
    }
  | { readonly kind: 'case'; readonly word: ScriptWord; readonly branches: readonly CaseBranch[] }
  | { readonly kind: 'function'; readonly name: string; readonly body: ShellSyntaxNode };

/** Reads a word as `NAME=value`, or as bash's `NAME+=value`. */
export function parseShellAssignment({ parts }: ScriptWord): ShellAssignment | undefined {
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
