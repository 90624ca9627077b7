import type { IntendedRole } from './snapshot';
import type { UserName, UserPasswords } from './spec';
import { type Text, text } from './text';

/** The values that must never appear in a spec, label, command line or log. */
export interface TopologySecrets {
  /** Password of the data nodes' default user. */
  readonly password?: string;
  /** Issues certificates for the nodes; only with TLS. */
  readonly certificateIssuer?: CertificateIssuer;
  /** Passwords of {@link USER_NAMES}; only with `auth: 'users'`. */
  readonly userPasswords?: UserPasswords;
}

/** Without `user`, the password is the default user's. */
export interface Login {
  readonly user?: string;
  readonly password: string;
  /** Set if the server may lack this user, and then lets everyone in: a sentinel that has not been closed yet. */
  readonly isOptional?: true;
}

/**
 * How to log in as one of a topology's users, or as the default user if it has no others; undefined if no login is
 * needed.
 */
export function loginForUser(
  { password, userPasswords: users }: TopologySecrets,
  user: UserName,
): Login | undefined {
  if (users) return { user, password: users[user] };
  if (password === undefined) return undefined;
  return { password: user === 'sentinel' ? passwordForSentinels(password) : password };
}

/**
 * The password with which sentinels log in to data nodes. A sentinel writes it into its configuration file without
 * quotes, and cannot start again if it contains a space or a quote. Data nodes then also accept it in hex digits.
 */
export function passwordForSentinels(password: string): string {
  if (/^[\x21-\x7e]+$/.test(password) && !/["']/.test(password)) return password;
  return Array.from(new TextEncoder().encode(password), (byte) => byte.toString(16).padStart(2, '0')).join(
    '',
  );
}

/** The user who may change the sentinels of a topology with one password. Their default user may only ask them. */
export const SENTINEL_ADMIN_USER: UserName = 'admin';

/** How this extension logs in to a node it created. */
export function adminLogin(secrets: TopologySecrets, role: IntendedRole): Login | undefined {
  const login = loginForUser(secrets, 'admin');
  if (!login || role !== 'sentinel' || secrets.userPasswords) return login;
  return { user: SENTINEL_ADMIN_USER, password: login.password, isOptional: true };
}

/** Letters and digits that are easy to tell apart and need no escaping in shells, configuration files and URLs. */
const PASSWORD_ALPHABET = 'ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnpqrstuvwxyz23456789';

const PASSWORD_LENGTH = 32;

/** A random password of 32 characters, about 185 bits. `randomInt(n)` must return a random integer from 0 to n - 1. */
export function randomPassword(randomInt: (n: number) => number): string {
  return Array.from(
    { length: PASSWORD_LENGTH },
    () => PASSWORD_ALPHABET[randomInt(PASSWORD_ALPHABET.length)] ?? '',
  ).join('');
}

/** Why a password chosen by the user cannot be used; undefined if it can. */
export function passwordProblem(password: string): Text | undefined {
  if (password === '') return text('A password needs at least one character.');
  if (password.length > 255) return text('At most 255 characters.');
  // Neither prompts nor files of environment variables could pass them on.
  if (/[^\P{Cc}\t]|[\p{Zl}\p{Zp}]/u.test(password))
    return text('A password cannot contain line breaks or other control characters.');
  return undefined;
}

/** The certificate authority of one topology. Everything here is secret except the certificates. */
export interface CertificateIssuer {
  /** PEM; the certificate clients trust. */
  readonly certificate: string;
  /** PEM. */
  readonly key: string;
  issue(node: CertificateSubject): NodeCertificate;
}

export interface CertificateSubject {
  /** Container name. We check for it no matter which way we reach the node. */
  readonly container: string;
  /** Name on the topology's network. */
  readonly name: string;
  /** Address on the topology's network. */
  readonly address: string;
  /** Position among the topology's nodes, from 0. */
  readonly index: number;
}

/** In PEM format. */
interface NodeCertificate {
  readonly certificate: string;
  readonly key: string;
}
