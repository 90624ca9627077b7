import { randomInt } from 'node:crypto';
import { Failure } from '../../core/model/failure';
import { passwordProblem, randomPassword, type TopologySecrets } from '../../core/model/secrets';
import { type Spec, USER_NAMES, type UserPasswords } from '../../core/model/spec';
import { text } from '../../core/model/text';

/** A random password of letters and digits. */
export const generatePassword = (): string => randomPassword(randomInt);

/** Generates a password for each user of a new topology. They are read back from the nodes when needed. */
export const generateUserPasswords = (): UserPasswords =>
  Object.fromEntries(USER_NAMES.map((name) => [name, generatePassword()])) as UserPasswords;

/**
 * The passwords of a new topology.
 * @param password the one that applications log in with; generated if omitted
 * @throws Failure if it cannot be used
 */
export function createSecrets({ auth, name }: Spec, password = generatePassword()): TopologySecrets {
  if (auth === 'none') return {};
  const problem = passwordProblem(password);
  if (problem) throw new Failure(text('{0} cannot be created', name), { next: problem });
  return auth === 'users' ? { userPasswords: { ...generateUserPasswords(), app: password } } : { password };
}
