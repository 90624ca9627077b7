import { createHash, randomBytes } from 'node:crypto';
import { LOCKOUT_PREFIX } from '../../../core/model/config/acl-rules';

/** The temporary user who may read and write while clients are locked out. Only this process knows its password. */
export interface Loader {
  readonly user: string;
  readonly password: string;
  readonly passwordHash: string;
}

export function newLoader(): Loader {
  const password = randomBytes(24).toString('hex');
  return {
    user: LOCKOUT_PREFIX + randomBytes(4).toString('hex'),
    password,
    passwordHash: createHash('sha256').update(password).digest('hex'),
  };
}
