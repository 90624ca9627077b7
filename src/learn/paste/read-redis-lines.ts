/** Reads the lines that are written for Redis itself: behind its prompt, without one, or in a configuration file. */

import { isCommand } from '../../core/model/parse/typed-command';
import { withAsciiSyntax } from '../console/command-line';
import type { Where } from './author-session';
import { COMMENT, SETTING } from './line-patterns';
import { looksLikeCommand, soundsLikeProse } from './looks-like-command';
import type { PastedCommand } from './pasted-command';
import { type HereDocument, type Reading, type Why, withVariables } from './reading';
import { REMARK, splitComment } from './split-comment';

/** A line of a here-document, which is either for redis-cli or the content of a file. */
export function readInput(reading: Reading, line: string, { end, isExpanded, callsCli }: HereDocument): Why {
  const { author, file } = reading;
  if (line === end) {
    reading.block = undefined;
    if (callsCli) author.close();
    return 'shell';
  }
  if (COMMENT.test(line)) return 'comment';
  if (callsCli)
    return isExpanded && /[$`]/.test(line)
      ? 'variable'
      : readTyped(reading, line, 'bare', author.atBareLine());
  file.noteDirective(line);
  return SETTING.test(line) ? readBare(reading, line) : 'config';
}

/**
 * A line without a prompt may be a command, or a line of a configuration file that reads like one.
 * @param isInProse whether it continues a sentence, or is plain words outside the text's code blocks
 */
export function readBare(reading: Reading, line: string, isInProse = false): Why {
  const { author, file, transcript, variables } = reading;
  const { state, origin } = file;
  const server = author.fileOwner;
  const isInFile =
    state === 'shown' || /sentinel/.test(server ?? '') || (state === 'mentioned' && !author.isAtPrompt);
  if (!isInFile || !SETTING.test(line)) {
    const doubt = isInProse ? 'prose' : doubtByWording(line);
    return readTyped(reading, line, 'bare', author.atBareLine(), transcript.isInReply ? 'reply' : doubt);
  }
  const why = readTyped(reading, withVariables(line, variables), 'config', { server }, doubtByWording(line));
  const command = transcript.commands.at(-1);
  if (why || !command) return why;
  if (isCommand(command.words, 'SENTINEL')) {
    origin.owner ??= server;
    command.file = origin;
  } else file.own(command);
  return undefined;
}

/** @param prompt the match of `REDIS_PROMPT` */
export function readPrompted(reading: Reading, rest: string, prompt: RegExpExecArray): Why {
  const { author, file, list } = reading;
  const [, host, port, selected, name, ownSelected] = prompt;
  if (port) file.close();
  if (rest === '') return 'session';
  if (port)
    return readTyped(reading, rest, 'prompt', author.atPrompt(host, Number(port), Number(selected ?? 0)));
  // Quotations and other programs have such prompts too.
  if (!looksLikeCommand(rest, list) && !/^(?:redis|valkey)$/.test(name ?? '')) return 'text';
  const isQuotation = reading.unfinished?.startsWith('>');
  const where = /^(?:redis|valkey|not connected|)$/.test(name ?? '') ? author.atBareLine() : { server: name };
  return readTyped(
    reading,
    rest,
    'prompt',
    ownSelected ? { ...where, database: Number(ownSelected) } : where,
    name ? undefined : isQuotation ? 'prose' : doubtByWording(rest),
  );
}

const doubtByWording = (line: string): PastedCommand['doubt'] =>
  soundsLikeProse(withAsciiSyntax(line).replace(REMARK, '')) === 'no' ? undefined : 'prose';

function readTyped(
  reading: Reading,
  typed: string,
  form: PastedCommand['form'],
  where: Where,
  doubt?: PastedCommand['doubt'],
): Why {
  const { author, list, transcript } = reading;
  const { line, words, comment } = splitComment(withAsciiSyntax(typed), list);
  if (words.length === 0) return line === '' ? 'comment' : 'quote';
  if (isCommand(words, 'EXIT', 'QUIT', 'CLEAR', '^C')) {
    if (!isCommand(words, 'CLEAR')) author.close();
    return 'session';
  }
  const [, host, port = ''] = words;
  if (isCommand(words, 'CONNECT') && /^\d+$/.test(port)) {
    author.connect(host, Number(port));
    return 'session';
  }
  const server = where.server ?? (isCommand(words, 'INFO SENTINEL') ? 'sentinel' : undefined);
  transcript.add({ ...where, line, words, form, comment, server, doubt, hasPrompt: form === 'prompt' });
  if (isCommand(words, 'SELECT')) author.forgetDatabase();
  return undefined;
}
