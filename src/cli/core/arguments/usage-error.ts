import { Failure, type FailureAction } from '../../../core/model/failure';
import { maskArguments, maskSecrets } from '../../../core/model/mask';
import { namesOf } from '../../../core/model/node-names';
import { shellWord } from '../../../core/model/quoting';
import { type Text, text } from '../../../core/model/text';
import { forExample, repeatedOptions } from '../options';

interface Usage {
  readonly why?: string | undefined;
  /** What could be given, such as the masters. */
  readonly choices?: Text | undefined;
  /** The arguments of a command that works. */
  readonly example: readonly string[];
  readonly remedies?: readonly FailureAction[];
}

/** A command is wrong or incomplete in a way that only its topology or its other options show. */
export class UsageError extends Failure {
  /** The line that ends the error. */
  readonly example: string;

  constructor(what: Text, { why, choices, example, remedies }: Usage) {
    super(what, { why, next: choices, remedies });
    this.example = forExample(commandWords(example));
  }
}

/** Arguments for a shell, without secrets, and with the options that lead to the same servers. */
export function commandWords(args: readonly string[]): string {
  const end = args.includes('--') ? args.indexOf('--') : args.length;
  const words = maskArguments(args).toSpliced(end, 0, ...repeatedOptions());
  return maskSecrets(words.map(shellWord).join(' '));
}

type Named = readonly { readonly name: string }[];

export const theMasters = (masters: Named): Text => text('The masters are {0}.', namesOf(masters));

export const theNodes = (nodes: Named): Text => text('The nodes are {0}.', namesOf(nodes));
