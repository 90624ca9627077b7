/** Reads the lines that are written for Redis itself: behind its prompt, without one, or in a configuration file. */

import { withAsciiSyntax } from '../console/full-width';
import { isCommand } from '../console/typed-command';
import type { CommandLocation } from './author-session';
import { COMMAND_DIRECTIVE_PATTERN, COMMENT_PATTERN } from './line-patterns';
import { looksLikeCommand, soundsLikeProse } from './looks-like-command';
import type { PastedCommand } from './pasted-command';
import type { HereDocument, LeftOutReason, PasteReaderState } from './reader-state';
import { splitComment, TRAILING_REMARK_PATTERN } from './split-comment';
import { substituteVariables } from './variables';

/** A line of a here-document, which is either for redis-cli or the content of a file. */
export function readHereDocumentLine(
  state: PasteReaderState,
  line: string,
  { delimiter, isExpanded, callsCli }: HereDocument,
): LeftOutReason {
  const { author, file } = state;
  if (line === delimiter) {
    state.block = undefined;
    if (callsCli) author.closePrompt();
    return 'shell';
  }
  if (COMMENT_PATTERN.test(line)) return 'comment';
  if (callsCli)
    return isExpanded && /[$`]/.test(line)
      ? 'variable'
      : readTypedCommand(state, line, 'bare', author.locateBareLine());
  file.noteDirective(line);
  return COMMAND_DIRECTIVE_PATTERN.test(line) ? readBareLine(state, line) : 'config';
}

/**
 * A line without a prompt may be a command, or a line of a configuration file that reads like one.
 * @param isInProse whether it continues a sentence, or is plain words outside the text's code blocks
 */
export function readBareLine(reading: PasteReaderState, line: string, isInProse = false): LeftOutReason {
  const { author, file, transcript, variables } = reading;
  const { state, origin } = file;
  const server = author.fileOwner;
  const isInFile =
    state === 'shown' || /sentinel/.test(server ?? '') || (state === 'mentioned' && !author.isAtPrompt);
  if (!isInFile || !COMMAND_DIRECTIVE_PATTERN.test(line)) {
    const doubt = isInProse ? 'prose' : doubtByWording(line);
    return readTypedCommand(
      reading,
      line,
      'bare',
      author.locateBareLine(),
      transcript.isInReply ? 'reply' : doubt,
    );
  }
  const leftOutReason = readTypedCommand(
    reading,
    substituteVariables(line, variables),
    'config',
    { server },
    doubtByWording(line),
  );
  const command = transcript.commands.at(-1);
  if (leftOutReason || !command) return leftOutReason;
  if (isCommand(command.args, 'SENTINEL')) {
    origin.owner ??= server;
    command.file = origin;
  } else file.assignReplicaOf(command);
  return undefined;
}

/** @param prompt the match of `REDIS_PROMPT` */
export function readPromptedLine(
  state: PasteReaderState,
  rest: string,
  prompt: RegExpExecArray,
): LeftOutReason {
  const { author, file, commandList } = state;
  const [, host, port, databaseAfterAddress, name, databaseAfterName] = prompt;
  if (port) file.close();
  if (rest === '') return 'session';
  if (port)
    return readTypedCommand(
      state,
      rest,
      'prompt',
      author.locatePromptLine(host, Number(port), Number(databaseAfterAddress ?? 0)),
    );
  // Quotations and other programs have such prompts too.
  if (!looksLikeCommand(rest, commandList) && !/^(?:redis|valkey)$/.test(name ?? '')) return 'text';
  const isQuotation = state.unfinishedProse?.startsWith('>');
  const location = /^(?:redis|valkey|not connected|)$/.test(name ?? '')
    ? author.locateBareLine()
    : { server: name };
  return readTypedCommand(
    state,
    rest,
    'prompt',
    databaseAfterName ? { ...location, database: Number(databaseAfterName) } : location,
    name ? undefined : isQuotation ? 'prose' : doubtByWording(rest),
  );
}

const doubtByWording = (line: string): PastedCommand['doubt'] =>
  soundsLikeProse(withAsciiSyntax(line).replace(TRAILING_REMARK_PATTERN, '')) === 'no' ? undefined : 'prose';

function readTypedCommand(
  state: PasteReaderState,
  typed: string,
  form: PastedCommand['form'],
  location: CommandLocation,
  doubt?: PastedCommand['doubt'],
): LeftOutReason {
  const { author, commandList, transcript } = state;
  const { line, args, comment } = splitComment(withAsciiSyntax(typed), commandList);
  if (args.length === 0) return line === '' ? 'comment' : 'quote';
  if (isCommand(args, 'EXIT', 'QUIT', 'CLEAR', '^C')) {
    if (!isCommand(args, 'CLEAR')) author.closePrompt();
    return 'session';
  }
  const [, host, port = ''] = args;
  if (isCommand(args, 'CONNECT') && /^\d+$/.test(port)) {
    author.connect(host, Number(port));
    return 'session';
  }
  const server = location.server ?? (isCommand(args, 'INFO SENTINEL') ? 'sentinel' : undefined);
  transcript.add({ ...location, line, args, form, comment, server, doubt, hasPrompt: form === 'prompt' });
  if (isCommand(args, 'SELECT')) author.forgetDatabase();
  return undefined;
}
