import { Failure, type FailureRemedy } from '../../../core/model/failure';
import { maskArguments, maskSecrets } from '../../../core/model/mask';
import { joinNames } from '../../../core/model/node-names';
import { quoteShellArg } from '../../../core/model/quoting';
import { type Text, text } from '../../../core/model/text';
import { connectionOptionsToRepeat, exampleSentence } from '../options';

interface UsageErrorOptions {
  readonly why?: string | undefined;
  /** The values that could be given, such as the masters. */
  readonly choices?: Text | undefined;
  /** The arguments of a command that works. */
  readonly exampleArgs: readonly string[];
  readonly remedies?: readonly FailureRemedy[];
}

/** A command is wrong or incomplete in a way that only its topology or its other options show. */
export class UsageError extends Failure {
  /** The line that ends the error. */
  readonly exampleLine: string;

  constructor(what: Text, { why, choices, exampleArgs: example, remedies }: UsageErrorOptions) {
    super(what, { why, next: choices, remedies });
    this.exampleLine = exampleSentence(formatCommandArgs(example));
  }
}

/** Arguments for a shell, without secrets, and with the options that lead to the same servers. */
export function formatCommandArgs(args: readonly string[]): string {
  const separatorIndex = args.includes('--') ? args.indexOf('--') : args.length;
  const allArgs = maskArguments(args).toSpliced(separatorIndex, 0, ...connectionOptionsToRepeat());
  return maskSecrets(allArgs.map(quoteShellArg).join(' '));
}

type NamedItems = readonly { readonly name: string }[];

export const mastersListSentence = (masters: NamedItems): Text =>
  text('The masters are {0}.', joinNames(masters));

export const nodesListSentence = (nodes: NamedItems): Text => text('The nodes are {0}.', joinNames(nodes));
