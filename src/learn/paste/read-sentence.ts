/** Reads the code that stands inside a sentence. */

import { joinWords } from '../console/command-line';
import { unplacedAlias } from './aliases';
import { mentionsServer } from './headings';
import { PROGRAMS } from './line-patterns';
import { readShellLine, start } from './read-shell-lines';
import type { Reading, Why } from './reading';
import { readServerStart, startsServer } from './server-start';

/** What such a sentence quotes may be something to avoid or to undo. */
const AGAINST = /\b(?:not|never|if|remove|delete|comment)\b|n['’]t|[不别勿删]|去掉|注释|如果/i;

/** A call of redis-cli that says where to connect, and has no command. */
const OPENS_PROMPT = /(?: exec .*-cli|-cli(?:\.exe)?(?= ))(?: -[hpnua] ?[^\s-]\S*| -c| --raw)*$/;

export function readSentence(reading: Reading, sentence: string): Why {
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
