/**
 * The passwords that this process has read or logged in with, to hide them in what servers and their scripts print.
 * One list serves all servers, because one may print the password of another.
 */
import { parseLog } from './logs/parse-log';
import { maskSecrets } from './model/mask';
import { isOrdinaryWord, valueMask, wordsIn } from './model/mask-values';
import type { LogEntry } from './model/observed/evidence';
import { passwordForSentinels } from './model/secrets';

/** Likely passwords that servers also print as words. Hiding them would garble the messages that explain a problem. */
const SERVER_WORDS =
  /^(redis|valkey|(my)?master|primary|replica(tion)?|slave|sentinel|cluster|server|client|node|default|admin|user|root|pass(word)?|auth|config|data(base)?|docker|local(host)?|error|warning|memory|off)$/i;

const passwords = new Set<string>();
const ordinaryWords = new Set<string>();
let mask: ((text: string) => string) | undefined;

/** @param names those of the servers, users and images that go with the passwords */
export function rememberPasswords(found: readonly (string | undefined)[], names: readonly string[]): void {
  const before = passwords.size + ordinaryWords.size;
  for (const password of found) if (password) passwords.add(password).add(passwordForSentinels(password));
  for (const word of wordsIn(names)) ordinaryWords.add(word);
  if (passwords.size + ordinaryWords.size > before) mask = undefined;
}

/** For tests, whose files share a process. */
export function forgetPasswords(): void {
  passwords.clear();
  ordinaryWords.clear();
  mask = undefined;
}

export function maskKnownPasswords(text: string): string {
  mask ??= valueMask(
    [...passwords].filter((one) => !SERVER_WORDS.test(one) && !isOrdinaryWord(one, ordinaryWords)),
  );
  return mask(text);
}

/** Masks by value first, because masking by context may hide only the first word of a password. */
export const maskOutput = (text: string): string => maskSecrets(maskKnownPasswords(text));

/** The entries of a log, for showing or storing them. */
export const maskedEntries = (log: string): LogEntry[] => parseLog(log, maskKnownPasswords);
