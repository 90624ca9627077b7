import { randomInt } from 'node:crypto';
import { Failure } from '../../core/model/failure';
import { passwordProblem, randomPassword, type Secrets } from '../../core/model/secrets';
import type { Spec } from '../../core/model/spec';
import { text } from '../../core/model/text';
import { newUsers } from './create-topology';

/** A random password of letters and digits. */
export const generatePassword = (): string => randomPassword((n) => randomInt(n));

/**
 * The passwords of a new topology.
 * @param password the one that applications log in with; generated if omitted
 * @throws Failure if it cannot be used
 */
export function secretsFor({ auth, name }: Spec, password = generatePassword()): Secrets {
  if (auth === 'none') return {};
  const problem = passwordProblem(password);
  if (problem) throw new Failure(text('{0} cannot be created', name), { next: problem });
  return auth === 'users' ? { users: { ...newUsers(), app: password } } : { password };
}
