/** Tells a sentence that begins with the name of a command from that command. */

import { isCommand } from '../../core/model/parse/typed-command';
import { toolCallIn } from '../console/cluster-tool-command';
import { withAsciiSyntax } from '../console/command-line';
import { findCommand, type ListedCommand } from '../console/command-list';
import { DIRECTIVE, PROSE, SENTINEL_COMMAND } from './line-patterns';
import { fits, REMARK, splitComment } from './split-comment';

/** Whether a line that stands behind no prompt of redis-cli is a command. */
export function looksLikeCommand(line: string, list: readonly ListedCommand[]): boolean {
  const plain = withAsciiSyntax(line).replace(REMARK, '').replace(/;$/, '');
  const words = plain.split(' ');
  // Its address may be a placeholder in any language.
  if (/^(?:replicaof|slaveof) \S+ (?:\d+|\S*(?:端口号?|port)>?)(?: +#.*)?$/i.test(plain)) return true;
  if (PROSE.test(plain.replace(/(?:["'#＃]| \/\/| -- ).*/, ''))) return false;
  if (isCommand(words, 'EXIT') || /^connect \S+ \d+$/i.test(plain)) return true;
  if (isCommand(words, 'SENTINEL'))
    return SENTINEL_COMMAND.test(plain) && /^(?:[a-z-]+|[A-Z-]+)$/.test(words[1] ?? '');
  if (/^info \w*[:<[]/i.test(plain)) return false;
  if (soundsLikeProse(plain) === 'yes') return false;
  const found = listed(words, list);
  if (!found) return list.length === 0 && /^[a-z][\w.]*$/i.test(words[0] ?? '') && !DIRECTIVE.test(plain);
  return fits(found, splitComment(plain, list).words);
}

/** Undefined also if the server has only the command, but not that subcommand. */
function listed(words: readonly string[], list: readonly ListedCommand[]): ListedCommand | undefined {
  const found = findCommand(list, words);
  const lacksSubcommand =
    found && words.length > 1 && list.some(({ name }) => name.startsWith(`${found.name} `));
  return lacksSubcommand ? undefined : found;
}

/** Why the server may not know a command. A data node lists neither the commands of sentinels nor those of redis-cli. */
export function doubtByList(
  words: readonly string[],
  list: readonly ListedCommand[],
): 'unchecked' | 'unlisted' | undefined {
  if (toolCallIn(words)) return undefined;
  if (list.length === 0) return 'unchecked';
  return listed(words, list) || SENTINEL_COMMAND.test(words.join(' ')) ? undefined : 'unlisted';
}

const FUNCTION_WORD =
  /(?<= )(?:an|and|are|as|by|each|every|for|from|in|into|is|it|its|of|on|or|that|then|this|to|will|with|your?)(?= |$)/g;

/** Marks of emphasis and closing quotes may follow the punctuation. */
const FINISHED = /[.!?:。！？：][\s*_`)）"”]*$/;

/** Whether a line of prose goes on in the next. */
export const isUnfinished = (prose: string): boolean => !FINISHED.test(prose.slice(-20));

/** A dot by itself is a path in JSON. */
const PUNCTUATION = /\S[.!?][)*"”]*(?: |$)|[。！？]|[,:，：、]$/;

/** What a line says outside its quotes and its comment. */
const unquoted = (line: string): string =>
  line.replace(/(?<!\S)(?:"[^"]*"|'[^']*')/g, '_').replace(/ (?:[#＃]|\/\/|-- ).*/, '');

export const endsSentence = (line: string): boolean => PUNCTUATION.test(unquoted(line).trimEnd());

/** `maybe`: it is a valid command, but people rarely write one that way. */
export function soundsLikeProse(line: string): 'yes' | 'maybe' | 'no' {
  const plain = unquoted(line);
  // In `client tracking on` or `bitop and dest a b`, "on" and "and" are options, not signs of an English sentence.
  const hasOptions = /^(?:acl|client|bitop|failover|sort(?:_ro)? \S+ by|\w+\.\w+) /.test(plain);
  const count = hasOptions ? 0 : (plain.match(FUNCTION_WORD)?.length ?? 0);
  const isCapitalized = /^[A-Z][a-z]+ /.test(plain);
  if (/ `[^`]+`/.test(plain) || count + Number(isCapitalized) > 1) return 'yes';
  const isIdiom = /^\w+ (?:started|ready|going|help|up|out|yes)(?: [a-z]+)*$/.test(plain);
  return isCapitalized || isIdiom || endsSentence(line) || (count > 0 && plain.split(' ').length > 3)
    ? 'maybe'
    : 'no';
}
