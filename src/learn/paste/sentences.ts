/** Tells a sentence that begins with the name of a command from that command. */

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
