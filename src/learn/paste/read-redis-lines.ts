/** Reads the lines that are written for Redis itself: behind its prompt, without one, or in a configuration file. */

import { normalizeFullWidthSyntax } from '../console/full-width';
import { matchesCommandName } from '../console/typed-command';
import type { CommandLocation } from './author-tracker';
import { COMMAND_DIRECTIVE_PATTERN, COMMENT_PATTERN } from './line-patterns';
import { looksLikeCommand, looksLikeProse } from './looks-like-command';
import type { PastedCommand } from './pasted-command';
import type { HereDocument, LineSkipReason, PasteReaderState } from './reader-state';
import { splitCommandAndComment, TRAILING_PARENTHETICAL_PATTERN } from './split-comment';
import { substituteVariables } from './variables';

/** A line of a here-document, which is either for redis-cli or the content of a file. */
export function readHereDocumentLine(
  state: PasteReaderState,
  line: string,
  { delimiter, expandsVariables, callsCli }: HereDocument,
): LineSkipReason {
  const { authorLocation, configFileTracker: file } = state;
  if (line === delimiter) {
    state.openShellBlock = undefined;
    if (callsCli) authorLocation.closeRedisPrompt();
    return 'shell';
  }
  if (COMMENT_PATTERN.test(line)) return 'comment';
  if (callsCli)
    return expandsVariables && /[$`]/.test(line)
      ? 'variable'
      : readRedisCommand(state, line, 'bare', authorLocation.locateBareLine());
  file.noteDirective(line);
  return COMMAND_DIRECTIVE_PATTERN.test(line) ? readUnpromptedLine(state, line) : 'config';
}

/**
 * A line without a prompt may be a command, or a line of a configuration file that reads like one.
 * @param isInProse whether it continues a sentence, or is plain words outside the text's code blocks
 */
export function readUnpromptedLine(
  readerState: PasteReaderState,
  line: string,
  isInProse = false,
): LineSkipReason {
  const { authorLocation, configFileTracker: file, commandCollector: tutorial, variables } = readerState;
  const { state, origin } = file;
  const server = authorLocation.configFileOwner;
  const isInFile =
    state === 'shown' ||
    /sentinel/.test(server ?? '') ||
    (state === 'mentioned' && !authorLocation.isAtRedisPrompt);
  if (!isInFile || !COMMAND_DIRECTIVE_PATTERN.test(line)) {
    const wordingUncertainty = isInProse ? 'prose' : uncertaintyFromWording(line);
    return readRedisCommand(
      readerState,
      line,
      'bare',
      authorLocation.locateBareLine(),
      tutorial.isInReply ? 'reply' : wordingUncertainty,
    );
  }
  const leftOutReason = readRedisCommand(
    readerState,
    substituteVariables(line, variables),
    'config',
    { server },
    uncertaintyFromWording(line),
  );
  const command = tutorial.commands.at(-1);
  if (leftOutReason || !command) return leftOutReason;
  if (matchesCommandName(command.args, 'SENTINEL')) {
    origin.hostAlias ??= server;
    command.configFile = origin;
  } else file.assignReplicaOf(command);
  return undefined;
}

/** @param prompt the match of `REDIS_PROMPT_PATTERN` */
export function readRedisPromptLine(
  state: PasteReaderState,
  rest: string,
  prompt: RegExpExecArray,
): LineSkipReason {
  const { authorLocation, configFileTracker: file, commandList } = state;
  const [, host, port, databaseAfterAddress, name, databaseAfterName] = prompt;
  if (port) file.close();
  if (rest === '') return 'session';
  if (port)
    return readRedisCommand(
      state,
      rest,
      'prompt',
      authorLocation.locatePromptLine(host, Number(port), Number(databaseAfterAddress ?? 0)),
    );
  // Quotations and other programs have such prompts too.
  if (!looksLikeCommand(rest, commandList) && !/^(?:redis|valkey)$/.test(name ?? '')) return 'text';
  const isQuotation = state.unfinishedProse?.startsWith('>');
  const location = /^(?:redis|valkey|not connected|)$/.test(name ?? '')
    ? authorLocation.locateBareLine()
    : { server: name };
  return readRedisCommand(
    state,
    rest,
    'prompt',
    databaseAfterName ? { ...location, database: Number(databaseAfterName) } : location,
    name ? undefined : isQuotation ? 'prose' : uncertaintyFromWording(rest),
  );
}

const uncertaintyFromWording = (line: string): PastedCommand['uncertainty'] =>
  looksLikeProse(normalizeFullWidthSyntax(line).replace(TRAILING_PARENTHETICAL_PATTERN, '')) === 'no'
    ? undefined
    : 'prose';

function readRedisCommand(
  state: PasteReaderState,
  commandText: string,
  form: PastedCommand['sourceForm'],
  location: CommandLocation,
  uncertainty?: PastedCommand['uncertainty'],
): LineSkipReason {
  const { authorLocation, commandList, commandCollector: tutorial } = state;
  const { line, args, comment } = splitCommandAndComment(normalizeFullWidthSyntax(commandText), commandList);
  if (args.length === 0) return line === '' ? 'comment' : 'quote';
  if (matchesCommandName(args, 'EXIT', 'QUIT', 'CLEAR', '^C')) {
    if (!matchesCommandName(args, 'CLEAR')) authorLocation.closeRedisPrompt();
    return 'session';
  }
  const [, host, port = ''] = args;
  if (matchesCommandName(args, 'CONNECT') && /^\d+$/.test(port)) {
    authorLocation.noteConnectCommand(host, Number(port));
    return 'session';
  }
  const server = location.server ?? (matchesCommandName(args, 'INFO SENTINEL') ? 'sentinel' : undefined);
  tutorial.add({
    ...location,
    line,
    args,
    sourceForm: form,
    comment,
    server,
    uncertainty,
    hasPrompt: form === 'prompt',
  });
  if (matchesCommandName(args, 'SELECT')) authorLocation.forgetDatabase();
  return undefined;
}
