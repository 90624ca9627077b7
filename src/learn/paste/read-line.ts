/** Tells what kind of line one is, and hands it to the reader for that kind. */

import { joinWords, withAsciiSyntax } from '../console/command-line';
import { unplacedAlias } from './aliases';
import { headingAlias, mentionsServer } from './headings';
import { interruptionsInProse } from './interruptions';
import {
  COMMENT,
  DECORATION,
  DIRECTIVE,
  FENCE,
  LIST_MARKER,
  OUTPUT,
  PROGRAMS,
  PROSE,
  REDIS_PROMPT,
  SENTINEL_FILE_ONLY,
  SETTING,
  SHELL_PROMPT,
} from './line-patterns';
import { endsSentence, isUnfinished, looksLikeCommand, soundsLikeProse } from './looks-like-command';
import { readBare, readInput, readPrompted } from './read-redis-lines';
import { followLoop, readShellLine, start } from './read-shell-lines';
import type { Reading, Why } from './reading';
import { readServerStart, startsServer } from './server-start';
import { splitComment } from './split-comment';

export function readLine(reading: Reading, line: string): Why {
  const { author, file, transcript } = reading;
  if (reading.isOutsideCode !== undefined && FENCE.test(line)) reading.isOutsideCode = !reading.isOutsideCode;
  if (DECORATION.test(line)) {
    transcript.noteGap();
    reading.unfinished = undefined;
    if (line === '') return undefined;
    reading.block = undefined;
    file.pause();
    return undefined;
  }
  transcript.noteLine(line);
  const why = take(reading, unquoted(reading, line));
  // A line of prose may begin like a command, a directive, a program or a reply.
  const sound = why === 'comment' ? 'no' : soundsLikeProse(withAsciiSyntax(line));
  const isProse = why === 'text' || sound === 'yes' || (sound === 'maybe' && !why);
  reading.unfinished = isProse && isUnfinished(line) ? line : undefined;
  if (why === 'config') author.readOtherProgram();
  if (why === 'text' || why === 'comment' || why === 'reply')
    transcript.noteInterruptions(interruptionsInProse(line));
  if ((why === 'text' || why === 'comment') && !OUTPUT.test(line)) {
    file.noteName(line);
    transcript.noteProse();

    if (why === 'text') author.doubtUnusedPrompt();
    if (!headingAlias(line)) author.readProse(line);
  }
  if (why !== 'text') return why;
  file.pause();
  return readSentence(reading, line);
}

/** `>` is a prompt before a command, and marks a quotation before another prompt or a line of a file. */
function unquoted({ file }: Reading, line: string): string {
  const rest = line.replace(/^>\s*/, '');
  const isInFile = DIRECTIVE.test(rest) || (file.state === 'shown' && SETTING.test(rest));
  return isInFile || SHELL_PROMPT.test(rest) || REDIS_PROMPT.exec(rest)?.[2] ? rest : line;
}

/** With options or in a container, a call is no sentence, whatever stands above it. */
function isSentenceAboutCli(program: string, continues: boolean): boolean {
  const rest = /^(?:redis|valkey)-cli ([a-z].*)/.exec(program)?.[1];
  if (!rest) return endsSentence(program);
  return continues || PROSE.test(rest) || soundsLikeProse(rest) !== 'no';
}

function take(reading: Reading, line: string): Why {
  const { author, file, transcript, list } = reading;
  const unlisted = line.replace(LIST_MARKER, '').replace(/^`([^`]+)`$/, '$1');
  // The names in a list continue the sentence above it.
  const continues = reading.unfinished !== undefined || (LIST_MARKER.test(line) && !/\s/.test(unlisted));
  const shell = SHELL_PROMPT.exec(unlisted);
  const prompt = REDIS_PROMPT.exec(unlisted);
  // A new prompt shows that a loop has ended, even if its `done` was not pasted.
  if (shell || prompt?.[2]) reading.block = undefined;
  if (reading.block?.kind === 'hereDocument')
    return readInput(reading, line.replace(/^> /, ''), reading.block);
  const entered = unlisted.slice(shell?.[0].length ?? 0);
  if (followLoop(reading, entered)) return /-cli/.test(line) ? 'variable' : 'shell';
  if (shell?.[0].trim() === '$' && /^(?:set|get)\s+\w/i.test(entered) && looksLikeCommand(entered, list)) {
    const words = splitComment(entered, list);
    transcript.add({ ...words, ...author.atBareLine(), form: 'bare', doubt: 'shell' });
    return undefined;
  }
  if (shell) {
    const kind = /^PS/.test(shell[0]) ? 'powershell' : /^[a-z]:/i.test(shell[0]) ? 'cmd' : undefined;
    return readShellLine(reading, entered, { machine: shell[1], shell: kind, hasPrompt: true });
  }
  const [, mark, program = ''] = /^(?:([#>])\s*)?(.*)$/.exec(unlisted) ?? [];
  if (
    PROGRAMS.test(program) ||
    (!mark && /^\S+ .* --(?:slave|replica)of /.test(program) && /^[$./]/.test(program))
  ) {
    if (mark === '#' && !reading.hasRootPrompts)
      return readShellLine(reading, program, { hasPrompt: true, doubt: 'comment' });
    if (mark) return readShellLine(reading, program, { hasPrompt: true });
    const mayBeProse = isSentenceAboutCli(withAsciiSyntax(program), continues);
    return readShellLine(reading, program, { doubt: mayBeProse ? 'prose' : undefined });
  }
  if (prompt) return readPrompted(reading, unlisted.slice(prompt[0].length), prompt);
  const heading = headingAlias(line);
  if (heading) {
    author.readHeading(heading, line);
    file.close();
  }
  // Scripts show replies in comments.
  const reply = /^#\s+((?:role:|connected_slaves:|\(error\) ).*)/.exec(line)?.[1];
  if (!reply && (heading || COMMENT.test(line))) return 'comment';
  if (transcript.takeReply(reply ?? line) || reply) return 'reply';
  if (SENTINEL_FILE_ONLY.test(unlisted)) return 'config';
  if (looksLikeCommand(unlisted, list))
    return readBare(
      reading,
      unlisted,
      continues || (reading.isOutsideCode && /^[^`]*$/.test(line) && /^[a-z ]+$/.test(unlisted)),
    );
  if (DIRECTIVE.test(line)) {
    file.noteDirective(line);
    return 'config';
  }
  // In a sentence, or behind a prompt that we do not know.
  if (/-cli(?:\.exe)?["']? +-[hpnu]/.test(line)) author.openUnread(line, true);
  return 'text';
}

/** What such a sentence quotes may be something to avoid or to undo. */
const AGAINST = /\b(?:not|never|if|remove|delete|comment)\b|n['’]t|[不别勿删]|去掉|注释|如果/i;

/** A call of redis-cli that says where to connect, and has no command. */
const OPENS_PROMPT = /(?: exec .*-cli|-cli(?:\.exe)?(?= ))(?: -[hpnua] ?[^\s-]\S*| -c| --raw)*$/;

/** Reads the code that stands inside a sentence. */
function readSentence(reading: Reading, sentence: string): Why {
  const { author, transcript } = reading;
  const { commands } = transcript;
  const count = commands.length;
  const quoted = (sentence.match(/`[^`]*`/g) ?? []).map((code) => code.slice(1, -1));
  const programs = quoted.filter((code) => code.length < 500 && PROGRAMS.test(code));
  const isAgainst = AGAINST.test(sentence.replace(/`[^`]*`/g, ' '));
  const unnamed = quoted.flatMap((code) =>
    /^(?:replicaof|slaveof) \S+ \d+$/i.test(code) ? [code.split(' ')] : [],
  );
  for (const one of programs.filter(startsServer).map(readServerStart)) {
    if (one.fact) start(reading, one, undefined, isAgainst ? 'prose' : undefined);
    else unnamed.push(...one.wiring.filter(([name]) => name !== 'sentinel').map((words) => [...words]));
  }
  const why = commands.length > count ? undefined : 'text';
  const words = unnamed.at(-1);

  if (words)
    commands.push({
      line: joinWords(words),
      words,
      form: 'config',
      comment: '',
      server: unplacedAlias(sentence, commands.length + 1),
      doubt: isAgainst || unnamed.length > 1 ? 'prose' : undefined,
      quotedIn: sentence,
    });
  const calls = programs.filter((code) => code.includes('-cli'));
  const call = calls.find((code) => OPENS_PROMPT.test(code));
  if (call) {
    if (isAgainst || calls.length > 1 || movesOn(sentence.slice(sentence.indexOf(call) + call.length)))
      author.openUnread(sentence);
    else readShellLine(reading, call, {});
    author.noteOpenedBy(sentence);
  }
  return why;
}

/** Whether the rest of a line has another sentence, or a clause about a server. */
const movesOn = (rest: string): boolean =>
  /(?:\. |。)[^*]/.test(rest) ||
  rest
    .split(/[,;，；]|\b(?:and|then)\b|然后|再/)
    .slice(1)
    .some(mentionsServer);
