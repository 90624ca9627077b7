/** Tells what kind a line is, and hands it to the reader for that kind. */

import { joinCommandLine } from '../console/command-line';
import { normalizeFullWidthSyntax } from '../console/full-width';
import { placeholderAliasForUnnamedServer } from './aliases';
import { mentionsServer, serverAliasInHeading } from './headings';
import { lifecycleStepsInProse } from './lifecycle-steps';
import {
  CODE_FENCE_PATTERN,
  COMMAND_DIRECTIVE_PATTERN,
  COMMENT_PATTERN,
  CONFIG_DIRECTIVE_PATTERN,
  FENCE_OR_RULE_PATTERN,
  LIST_MARKER,
  PROSE_LIKE_OUTPUT_PATTERN,
  PROSE_PATTERN,
  REDIS_PROMPT_PATTERN,
  SENTINEL_FILE_ONLY_DIRECTIVE_PATTERN,
  SHELL_PROGRAM_PATTERN,
  SHELL_PROMPT_PATTERN,
} from './line-patterns';
import {
  hasSentencePunctuation,
  isUnfinishedSentence,
  looksLikeCommand,
  looksLikeProse,
} from './looks-like-command';
import { readHereDocumentLine, readRedisPromptLine, readUnpromptedLine } from './read-redis-lines';
import { readShellLine, recordServerStart, trackShellLoop } from './read-shell-lines';
import type { LineSkipReason, PasteReaderState } from './reader-state';
import { isServerStartLine, parseServerStartLine } from './server-start';
import { splitCommandAndComment } from './split-comment';

export function readPastedLine(state: PasteReaderState, line: string): LineSkipReason {
  const { authorLocation, configFileTracker: file, commandCollector: tutorial } = state;
  if (state.isOutsideCodeBlock !== undefined && CODE_FENCE_PATTERN.test(line))
    state.isOutsideCodeBlock = !state.isOutsideCodeBlock;
  if (FENCE_OR_RULE_PATTERN.test(line)) {
    tutorial.noteBlankLine();
    state.unfinishedProse = undefined;
    if (line === '') return undefined;
    state.openShellBlock = undefined;
    file.notePossibleFileEnd();
    return undefined;
  }
  tutorial.scanForKnownOutput(line);
  const leftOutReason = dispatchLine(state, withoutQuoteMark(state, line));
  // A line of prose may begin like a command, a directive, a program or a reply.
  const proseLikelihood = leftOutReason === 'comment' ? 'no' : looksLikeProse(normalizeFullWidthSyntax(line));
  const isProse =
    leftOutReason === 'text' || proseLikelihood === 'yes' || (proseLikelihood === 'maybe' && !leftOutReason);
  state.unfinishedProse = isProse && isUnfinishedSentence(line) ? line : undefined;
  if (leftOutReason === 'config') authorLocation.noteOtherShellCommand();
  if (leftOutReason === 'text' || leftOutReason === 'comment' || leftOutReason === 'reply')
    tutorial.addLifecycleSteps(lifecycleStepsInProse(line));
  if ((leftOutReason === 'text' || leftOutReason === 'comment') && !PROSE_LIKE_OUTPUT_PATTERN.test(line)) {
    file.noteFileName(line);
    tutorial.noteProse();

    if (leftOutReason === 'text') authorLocation.markUnusedPromptAsUnparsed();
    if (!serverAliasInHeading(line)) authorLocation.readProse(line);
  }
  if (leftOutReason !== 'text') return leftOutReason;
  file.notePossibleFileEnd();
  return readInlineCodeInSentence(state, line);
}

/** `>` is a prompt before a command, and marks a quotation before another prompt or a line of a file. */
function withoutQuoteMark({ configFileTracker: file }: PasteReaderState, line: string): string {
  const rest = line.replace(/^>\s*/, '');
  const isInFile =
    CONFIG_DIRECTIVE_PATTERN.test(rest) || (file.state === 'shown' && COMMAND_DIRECTIVE_PATTERN.test(rest));
  return isInFile || SHELL_PROMPT_PATTERN.test(rest) || REDIS_PROMPT_PATTERN.exec(rest)?.[2] ? rest : line;
}

/** With options or in a container, a call is no sentence, whatever stands above it. */
function isSentenceAboutCli(programLine: string, continuesSentence: boolean): boolean {
  const rest = /^(?:redis|valkey)-cli ([a-z].*)/.exec(programLine)?.[1];
  if (!rest) return hasSentencePunctuation(programLine);
  return continuesSentence || PROSE_PATTERN.test(rest) || looksLikeProse(rest) !== 'no';
}

function dispatchLine(state: PasteReaderState, line: string): LineSkipReason {
  const { authorLocation, configFileTracker: file, commandCollector: tutorial, commandList } = state;
  const withoutListMarker = line.replace(LIST_MARKER, '').replace(/^`([^`]+)`$/, '$1');
  // The names in a list continue the sentence above it.
  const continuesSentence =
    state.unfinishedProse !== undefined || (LIST_MARKER.test(line) && !/\s/.test(withoutListMarker));
  const shellPrompt = SHELL_PROMPT_PATTERN.exec(withoutListMarker);
  const redisPrompt = REDIS_PROMPT_PATTERN.exec(withoutListMarker);
  // A new prompt shows that a loop has ended, even if its `done` was not pasted.
  if (shellPrompt || redisPrompt?.[2]) state.openShellBlock = undefined;
  if (state.openShellBlock?.kind === 'hereDocument')
    return readHereDocumentLine(state, line.replace(/^> /, ''), state.openShellBlock);
  const lineAfterPrompt = withoutListMarker.slice(shellPrompt?.[0].length ?? 0);
  if (trackShellLoop(state, lineAfterPrompt)) return /-cli/.test(line) ? 'variable' : 'shell';
  if (
    shellPrompt?.[0].trim() === '$' &&
    /^(?:set|get)\s+\w/i.test(lineAfterPrompt) &&
    looksLikeCommand(lineAfterPrompt, commandList)
  ) {
    const parsed = splitCommandAndComment(lineAfterPrompt, commandList);
    tutorial.add({ ...parsed, ...authorLocation.locateBareLine(), sourceForm: 'bare', uncertainty: 'shell' });
    return undefined;
  }
  if (shellPrompt) {
    const shellKind = /^PS/.test(shellPrompt[0])
      ? 'powershell'
      : /^[a-z]:/i.test(shellPrompt[0])
        ? 'cmd'
        : undefined;
    return readShellLine(state, lineAfterPrompt, {
      machine: shellPrompt[1],
      dialect: shellKind,
      hasPrompt: true,
    });
  }
  const [, promptChar, programLine = ''] = /^(?:([#>])\s*)?(.*)$/.exec(withoutListMarker) ?? [];
  if (
    SHELL_PROGRAM_PATTERN.test(programLine) ||
    (!promptChar && /^\S+ .* --(?:slave|replica)of /.test(programLine) && /^[$./]/.test(programLine))
  ) {
    if (promptChar === '#' && !state.hasRootPrompts)
      return readShellLine(state, programLine, { hasPrompt: true, uncertainty: 'comment' });
    if (promptChar) return readShellLine(state, programLine, { hasPrompt: true });
    const mayBeProse = isSentenceAboutCli(normalizeFullWidthSyntax(programLine), continuesSentence);
    return readShellLine(state, programLine, { uncertainty: mayBeProse ? 'prose' : undefined });
  }
  if (redisPrompt)
    return readRedisPromptLine(state, withoutListMarker.slice(redisPrompt[0].length), redisPrompt);
  const heading = serverAliasInHeading(line);
  if (heading) {
    authorLocation.readHeading(heading, line);
    file.close();
  }
  // Scripts show replies in comments.
  const reply = /^#\s+((?:role:|connected_slaves:|\(error\) ).*)/.exec(line)?.[1];
  if (!reply && (heading || COMMENT_PATTERN.test(line))) return 'comment';
  if (tutorial.readPossibleReplyLine(reply ?? line) || reply) return 'reply';
  if (SENTINEL_FILE_ONLY_DIRECTIVE_PATTERN.test(withoutListMarker)) return 'config';
  if (looksLikeCommand(withoutListMarker, commandList))
    return readUnpromptedLine(
      state,
      withoutListMarker,
      continuesSentence ||
        (state.isOutsideCodeBlock && /^[^`]*$/.test(line) && /^[a-z ]+$/.test(withoutListMarker)),
    );
  if (CONFIG_DIRECTIVE_PATTERN.test(line)) {
    file.noteDirective(line);
    return 'config';
  }
  // In a sentence, or behind a prompt that we do not know.
  if (/-cli(?:\.exe)?["']? +-[hpnu]/.test(line)) authorLocation.openUnparsedPrompt(line, true);
  return 'text';
}

/** A sentence with these words may quote something to avoid or to undo. */
const NEGATION_PATTERN = /\b(?:not|never|if|remove|delete|comment)\b|n['’]t|[不别勿删]|去掉|注释|如果/i;

/** A call of redis-cli that says where to connect, and has no command. */
const OPENS_PROMPT_PATTERN = /(?: exec .*-cli|-cli(?:\.exe)?(?= ))(?: -[hpnua] ?[^\s-]\S*| -c| --raw)*$/;

/** Reads the code that stands inside a sentence. */
function readInlineCodeInSentence(state: PasteReaderState, sentence: string): LineSkipReason {
  const { authorLocation, commandCollector: tutorial } = state;
  const { commands } = tutorial;
  const commandCountBefore = commands.length;
  const inlineCodeSpans = (sentence.match(/`[^`]*`/g) ?? []).map((code) => code.slice(1, -1));
  const programs = inlineCodeSpans.filter((code) => code.length < 500 && SHELL_PROGRAM_PATTERN.test(code));
  const isNegated = NEGATION_PATTERN.test(sentence.replace(/`[^`]*`/g, ' '));
  const commandsWithoutServer = inlineCodeSpans.flatMap((code) =>
    /^(?:replicaof|slaveof) \S+ \d+$/i.test(code) ? [code.split(' ')] : [],
  );
  for (const serverStart of programs.filter(isServerStartLine).map(parseServerStartLine)) {
    if (serverStart.aliasGroup)
      recordServerStart(state, serverStart, undefined, isNegated ? 'prose' : undefined);
    else
      commandsWithoutServer.push(
        ...serverStart.setupCommands.filter(([name]) => name !== 'sentinel').map((words) => [...words]),
      );
  }
  const leftOutReason = commands.length > commandCountBefore ? undefined : 'text';
  const args = commandsWithoutServer.at(-1);

  if (args)
    commands.push({
      line: joinCommandLine(args),
      args,
      sourceForm: 'config',
      comment: '',
      server: placeholderAliasForUnnamedServer(sentence, commands.length + 1),
      uncertainty: isNegated || commandsWithoutServer.length > 1 ? 'prose' : undefined,
      enclosingSentence: sentence,
    });
  const calls = programs.filter((code) => code.includes('-cli'));
  const call = calls.find((code) => OPENS_PROMPT_PATTERN.test(code));
  if (call) {
    if (
      isNegated ||
      calls.length > 1 ||
      continuesWithOtherTopic(sentence.slice(sentence.indexOf(call) + call.length))
    )
      authorLocation.openUnparsedPrompt(sentence);
    else readShellLine(state, call, {});
    authorLocation.notePromptOpenedBySentence(sentence);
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
