/** The syntax tree of a start script. Syntax that has no node here makes a script unknown. */
import type { Span, Traced } from '../traced';

/** `sh` may be dash, bash or BusyBox, so under it only what they agree on is known. */
export type Dialect = 'sh' | 'bash';

export type Part =
  | { readonly kind: 'text'; readonly chars: Traced; readonly isQuoted: boolean }
  | Parameter
  | { readonly kind: 'output'; readonly body: Command; readonly source: Traced; readonly isQuoted: boolean }
  /** Arithmetic, or the length of a variable. */
  | { readonly kind: 'number'; readonly source: Traced; readonly isQuoted: boolean };

export interface Parameter {
  readonly kind: 'parameter';
  readonly name: string;
  /** Such as `:-`. Empty if there is none. */
  readonly operator: string;
  readonly operand: readonly Part[];
  readonly source: Traced;
  readonly isQuoted: boolean;
}

export interface ShellWord {
  readonly parts: readonly Part[];
  /** As it is written, with quotes. */
  readonly source: Traced;
  /** Its text, if it has neither quotes nor anything to expand. */
  readonly plain: string | undefined;
}

export interface Assignment {
  readonly name: string;
  readonly appends: boolean;
  readonly value: readonly Part[];
}

export interface Redirection {
  readonly descriptor: number;
  readonly operator: '<' | '<<' | '>' | '>>' | '>&';
  /** For a here-document its lines, which are filled in once the parser has reached them. */
  target: ShellWord;
}

export interface Simple {
  readonly kind: 'simple';
  readonly assignments: readonly Assignment[];
  readonly words: readonly ShellWord[];
  readonly redirections: readonly Redirection[];
  readonly span: Span | undefined;
}

export interface Branch {
  readonly patterns: readonly ShellWord[];
  readonly body: Command;
}

export type Command =
  | Simple
  | { readonly kind: 'list' | 'pipeline'; readonly commands: readonly Command[] }
  /** Commands that `&&` and `||` join. */
  | {
      readonly kind: 'chain';
      readonly first: Command;
      readonly rest: readonly { readonly after: 'ok' | 'failed'; readonly command: Command }[];
    }
  | { readonly kind: 'not' | 'subshell'; readonly body: Command }
  | { readonly kind: 'redirected'; readonly body: Command; readonly redirections: readonly Redirection[] }
  | { readonly kind: 'if'; readonly condition: Command; readonly body: Command; readonly otherwise: Command }
  | { readonly kind: 'while'; readonly condition: Command; readonly body: Command }
  | {
      readonly kind: 'for';
      readonly name: string;
      readonly words: readonly ShellWord[];
      readonly body: Command;
    }
  | { readonly kind: 'case'; readonly word: ShellWord; readonly branches: readonly Branch[] }
  | { readonly kind: 'function'; readonly name: string; readonly body: Command };

/** Reads a word as `NAME=value`, or as bash's `NAME+=value`. */
export function assignmentOf({ parts }: ShellWord): Assignment | undefined {
  const [first, ...rest] = parts;
  if (first?.kind !== 'text' || first.isQuoted) return undefined;
  const at = first.chars.findIndex(({ char }) => char === '=');
  const before = first.chars.slice(0, Math.max(at, 0)).map(({ char }) => char);
  const [, name, plus] = /^([a-z_]\w*)(\+?)$/i.exec(before.join('')) ?? [];
  if (name === undefined) return undefined;
  return { name, appends: plus === '+', value: [{ ...first, chars: first.chars.slice(at + 1) }, ...rest] };
}
