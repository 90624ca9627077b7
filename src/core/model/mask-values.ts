/** Hides passwords by their values, where nothing around them says that they are secret. mask.ts goes by that context. */
import { SECRET_MASK } from './mask';

/**
 * Whether a password is also an ordinary word, such as the name of a service. Hiding that word wherever it stands would
 * give the password away, so it is hidden only where it stands as a password.
 */
export const isPasswordAnOrdinaryWord = (password: string, ordinaryWords: ReadonlySet<string>): boolean =>
  /^(yes|no|true|false|2?6379|.{0,2})$/i.test(password) || ordinaryWords.has(password);

/** Parts of names count too: a service “redis-sentinel1” makes “sentinel” an ordinary word. */
export const wordsInNames = (names: readonly string[]): string[] =>
  names.flatMap((name) => [name, ...name.split(/[-_.]/), ...name.split(/[^a-z]+/i)]);

/** Matches a password as a whole word, however a URL, Compose, YAML or a shell has escaped it. */
export function passwordPattern(password: string): string {
  const dollarEscaped = password.replaceAll('$', '$$$$');
  const spellings = [password, dollarEscaped, dollarEscaped.replaceAll('$', '$$$$')].flatMap((spelling) => [
    spelling,
    spelling.replace(/["\\]/g, '\\$&'),
    spelling.replaceAll("'", "''"),
    spelling.replaceAll("'", "'\\''"),
  ]);
  const urlEncoded = password.replace(/[^\w.~-]+/gu, (part) =>
    [...new TextEncoder().encode(part)]
      .map((byte) => `%${byte.toString(16).toUpperCase().padStart(2, '0')}`)
      .join(''),
  );
  const escaped = [...new Set([...spellings, urlEncoded])]
    .sort((a, b) => b.length - a.length)
    .map((one) => one.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&'));
  // A short password may be part of an innocent word. A long one is not.
  return password.length < 8 ? String.raw`(?<!\w)(?:${escaped.join('|')})(?!\w)` : escaped.join('|');
}

/** A function that hides these passwords wherever they stand. */
export function createPasswordMasker(passwords: readonly string[]): (text: string) => string {
  if (passwords.length === 0) return (text) => text;
  const longestFirst = [...new Set(passwords)].sort((a, b) => b.length - a.length);
  const pattern = new RegExp(longestFirst.map(passwordPattern).join('|'), 'g');
  return (text) => text.replace(pattern, SECRET_MASK);
}
