/**
 * The passwords that this process has read or logged in with, to hide them in what servers and their scripts print.
 * One list serves all servers, because one may print the password of another.
 */

import { maskSecrets } from './model/mask';
import { createPasswordMasker, isPasswordAnOrdinaryWord, wordsInNames } from './model/mask-values';
import type { ServerLogEntry } from './model/observed/evidence/log';
import { parseServerLog } from './model/parse/parse-log';
import { passwordForSentinels } from './model/secrets';

/** Likely passwords that servers also print as words. Hiding them would garble the messages that explain a problem. */
const COMMON_SERVER_WORD =
  /^(redis|valkey|(my)?master|primary|replica(tion)?|slave|sentinel|cluster|server|client|node|default|admin|user|root|pass(word)?|auth|config|data(base)?|docker|local(host)?|error|warning|memory|off)$/i;

const passwords = new Set<string>();
const ordinaryWords = new Set<string>();
let mask: ((text: string) => string) | undefined;

/** @param names the names of the servers, users and images that go with the passwords */
export function rememberPasswords(
  newPasswords: readonly (string | undefined)[],
  names: readonly string[],
): void {
  const sizeBefore = passwords.size + ordinaryWords.size;
  for (const password of newPasswords)
    if (password) passwords.add(password).add(passwordForSentinels(password));
  for (const word of wordsInNames(names)) ordinaryWords.add(word);
  if (passwords.size + ordinaryWords.size > sizeBefore) mask = undefined;
}

/** For tests, whose files share a process. */
export function forgetPasswords(): void {
  passwords.clear();
  ordinaryWords.clear();
  mask = undefined;
}

export function maskKnownPasswords(text: string): string {
  mask ??= createPasswordMasker(
    [...passwords].filter(
      (one) => !COMMON_SERVER_WORD.test(one) && !isPasswordAnOrdinaryWord(one, ordinaryWords),
    ),
  );
  return mask(text);
}

/** Masks by value first, because masking by context may hide only the first word of a password. */
export const maskServerOutput = (text: string): string => maskSecrets(maskKnownPasswords(text));

/** The entries of a log, for showing or storing them. */
export const parseMaskedLog = (log: string): ServerLogEntry[] => parseServerLog(log, maskKnownPasswords);
