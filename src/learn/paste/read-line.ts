/** Tells what kind a line is, and hands it to the reader for that kind. */

import { joinCommandLine } from '../console/command-line';
import { withAsciiSyntax } from '../console/full-width';
import { unnamedAlias } from './aliases';
import { headingAlias, mentionsServer } from './headings';
import { interruptionsInProse } from './interruptions';
import {
  CODE_FENCE_PATTERN,
  COMMAND_DIRECTIVE_PATTERN,
  COMMENT_PATTERN,
  DECORATION_PATTERN,
  DIRECTIVE_PATTERN,
  LIST_MARKER,
  OUTPUT_PATTERN,
  PROSE_PATTERN,
  REDIS_PROMPT,
  SENTINEL_FILE_ONLY,
  SHELL_PROGRAM_PATTERN,
  SHELL_PROMPT,
} from './line-patterns';
import { endsSentence, isUnfinishedSentence, looksLikeCommand, soundsLikeProse } from './looks-like-command';
import { readBareLine, readHereDocumentLine, readPromptedLine } from './read-redis-lines';
import { readShellLine, recordServerStart, trackShellLoop } from './read-shell-lines';
import type { LeftOutReason, PasteReaderState } from './reader-state';
import { readServerStart, startsServer } from './server-start';
import { splitComment } from './split-comment';

export function readPastedLine(state: PasteReaderState, line: string): LeftOutReason {
  const { author, file, transcript } = state;
  if (state.isOutsideCode !== undefined && CODE_FENCE_PATTERN.test(line))
    state.isOutsideCode = !state.isOutsideCode;
  if (DECORATION_PATTERN.test(line)) {
    transcript.noteGap();
    state.unfinishedProse = undefined;
    if (line === '') return undefined;
    state.block = undefined;
    file.noteBreak();
    return undefined;
  }
  transcript.noteLine(line);
  const leftOutReason = dispatchLine(state, withoutQuoteMark(state, line));
  // A line of prose may begin like a command, a directive, a program or a reply.
  const proseLikelihood = leftOutReason === 'comment' ? 'no' : soundsLikeProse(withAsciiSyntax(line));
  const isProse =
    leftOutReason === 'text' || proseLikelihood === 'yes' || (proseLikelihood === 'maybe' && !leftOutReason);
  state.unfinishedProse = isProse && isUnfinishedSentence(line) ? line : undefined;
  if (leftOutReason === 'config') author.readOtherProgram();
  if (leftOutReason === 'text' || leftOutReason === 'comment' || leftOutReason === 'reply')
    transcript.noteInterruptions(interruptionsInProse(line));
  if ((leftOutReason === 'text' || leftOutReason === 'comment') && !OUTPUT_PATTERN.test(line)) {
    file.noteFileName(line);
    transcript.noteProse();

    if (leftOutReason === 'text') author.doubtUnusedPrompt();
    if (!headingAlias(line)) author.readProse(line);
  }
  if (leftOutReason !== 'text') return leftOutReason;
  file.noteBreak();
  return readSentence(state, line);
}

/** `>` is a prompt before a command, and marks a quotation before another prompt or a line of a file. */
function withoutQuoteMark({ file }: PasteReaderState, line: string): string {
  const rest = line.replace(/^>\s*/, '');
  const isInFile =
    DIRECTIVE_PATTERN.test(rest) || (file.state === 'shown' && COMMAND_DIRECTIVE_PATTERN.test(rest));
  return isInFile || SHELL_PROMPT.test(rest) || REDIS_PROMPT.exec(rest)?.[2] ? rest : line;
}

/** With options or in a container, a call is no sentence, whatever stands above it. */
function isSentenceAboutCli(program: string, continuesSentence: boolean): boolean {
  const rest = /^(?:redis|valkey)-cli ([a-z].*)/.exec(program)?.[1];
  if (!rest) return endsSentence(program);
  return continuesSentence || PROSE_PATTERN.test(rest) || soundsLikeProse(rest) !== 'no';
}

function dispatchLine(state: PasteReaderState, line: string): LeftOutReason {
  const { author, file, transcript, commandList } = state;
  const withoutListMarker = line.replace(LIST_MARKER, '').replace(/^`([^`]+)`$/, '$1');
  // The names in a list continue the sentence above it.
  const continuesSentence =
    state.unfinishedProse !== undefined || (LIST_MARKER.test(line) && !/\s/.test(withoutListMarker));
  const shellPrompt = SHELL_PROMPT.exec(withoutListMarker);
  const redisPrompt = REDIS_PROMPT.exec(withoutListMarker);
  // A new prompt shows that a loop has ended, even if its `done` was not pasted.
  if (shellPrompt || redisPrompt?.[2]) state.block = undefined;
  if (state.block?.kind === 'hereDocument')
    return readHereDocumentLine(state, line.replace(/^> /, ''), state.block);
  const entered = withoutListMarker.slice(shellPrompt?.[0].length ?? 0);
  if (trackShellLoop(state, entered)) return /-cli/.test(line) ? 'variable' : 'shell';
  if (
    shellPrompt?.[0].trim() === '$' &&
    /^(?:set|get)\s+\w/i.test(entered) &&
    looksLikeCommand(entered, commandList)
  ) {
    const parsed = splitComment(entered, commandList);
    transcript.add({ ...parsed, ...author.locateBareLine(), form: 'bare', doubt: 'shell' });
    return undefined;
  }
  if (shellPrompt) {
    const shellKind = /^PS/.test(shellPrompt[0])
      ? 'powershell'
      : /^[a-z]:/i.test(shellPrompt[0])
        ? 'cmd'
        : undefined;
    return readShellLine(state, entered, { machine: shellPrompt[1], shell: shellKind, hasPrompt: true });
  }
  const [, mark, program = ''] = /^(?:([#>])\s*)?(.*)$/.exec(withoutListMarker) ?? [];
  if (
    SHELL_PROGRAM_PATTERN.test(program) ||
    (!mark && /^\S+ .* --(?:slave|replica)of /.test(program) && /^[$./]/.test(program))
  ) {
    if (mark === '#' && !state.hasRootPrompts)
      return readShellLine(state, program, { hasPrompt: true, doubt: 'comment' });
    if (mark) return readShellLine(state, program, { hasPrompt: true });
    const mayBeProse = isSentenceAboutCli(withAsciiSyntax(program), continuesSentence);
    return readShellLine(state, program, { doubt: mayBeProse ? 'prose' : undefined });
  }
  if (redisPrompt)
    return readPromptedLine(state, withoutListMarker.slice(redisPrompt[0].length), redisPrompt);
  const heading = headingAlias(line);
  if (heading) {
    author.readHeading(heading, line);
    file.close();
  }
  // Scripts show replies in comments.
  const reply = /^#\s+((?:role:|connected_slaves:|\(error\) ).*)/.exec(line)?.[1];
  if (!reply && (heading || COMMENT_PATTERN.test(line))) return 'comment';
  if (transcript.takeReply(reply ?? line) || reply) return 'reply';
  if (SENTINEL_FILE_ONLY.test(withoutListMarker)) return 'config';
  if (looksLikeCommand(withoutListMarker, commandList))
    return readBareLine(
      state,
      withoutListMarker,
      continuesSentence ||
        (state.isOutsideCode && /^[^`]*$/.test(line) && /^[a-z ]+$/.test(withoutListMarker)),
    );
  if (DIRECTIVE_PATTERN.test(line)) {
    file.noteDirective(line);
    return 'config';
  }
  // In a sentence, or behind a prompt that we do not know.
  if (/-cli(?:\.exe)?["']? +-[hpnu]/.test(line)) author.openUnparsedPrompt(line, true);
  return 'text';
}

/** A sentence with these words may quote something to avoid or to undo. */
const NEGATION_PATTERN = /\b(?:not|never|if|remove|delete|comment)\b|n['’]t|[不别勿删]|去掉|注释|如果/i;

/** A call of redis-cli that says where to connect, and has no command. */
const OPENS_PROMPT_PATTERN = /(?: exec .*-cli|-cli(?:\.exe)?(?= ))(?: -[hpnua] ?[^\s-]\S*| -c| --raw)*$/;

/** Reads the code that stands inside a sentence. */
function readSentence(state: PasteReaderState, sentence: string): LeftOutReason {
  const { author, transcript } = state;
  const { commands } = transcript;
  const commandCountBefore = commands.length;
  const quoted = (sentence.match(/`[^`]*`/g) ?? []).map((code) => code.slice(1, -1));
  const programs = quoted.filter((code) => code.length < 500 && SHELL_PROGRAM_PATTERN.test(code));
  const isNegated = NEGATION_PATTERN.test(sentence.replace(/`[^`]*`/g, ' '));
  const unplacedCommands = quoted.flatMap((code) =>
    /^(?:replicaof|slaveof) \S+ \d+$/i.test(code) ? [code.split(' ')] : [],
  );
  for (const serverStart of programs.filter(startsServer).map(readServerStart)) {
    if (serverStart.fact) recordServerStart(state, serverStart, undefined, isNegated ? 'prose' : undefined);
    else
      unplacedCommands.push(
        ...serverStart.wiring.filter(([name]) => name !== 'sentinel').map((words) => [...words]),
      );
  }
  const leftOutReason = commands.length > commandCountBefore ? undefined : 'text';
  const args = unplacedCommands.at(-1);

  if (args)
    commands.push({
      line: joinCommandLine(args),
      args,
      form: 'config',
      comment: '',
      server: unnamedAlias(sentence, commands.length + 1),
      doubt: isNegated || unplacedCommands.length > 1 ? 'prose' : undefined,
      quotedIn: sentence,
    });
  const calls = programs.filter((code) => code.includes('-cli'));
  const call = calls.find((code) => OPENS_PROMPT_PATTERN.test(code));
  if (call) {
    if (
      isNegated ||
      calls.length > 1 ||
      continuesWithOtherTopic(sentence.slice(sentence.indexOf(call) + call.length))
    )
      author.openUnparsedPrompt(sentence);
    else readShellLine(state, call, {});
    author.noteOpenedBy(sentence);
  }
  return leftOutReason;
}

/** Whether the rest of a line has another sentence, or a clause about a server. */
const continuesWithOtherTopic = (rest: string): boolean =>
  /(?:\. |。)[^*]/.test(rest) ||
  rest
    .split(/[,;，；]|\b(?:and|then)\b|然后|再/)
    .slice(1)
    .some(mentionsServer);
