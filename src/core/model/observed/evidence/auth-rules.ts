/** The users that a server admits. Shown to users, so it never holds passwords or their hashes. */
export interface ServerAuthRules {
  /** For clients that give no user name and so become `default`: `open` to all, `password` required, or `closed`. */
  readonly defaultUserAccess: 'open' | 'password' | 'closed';
  /** Users who can log in; undefined if the server has no users (before 6.0) or does not say. */
  readonly users: readonly string[] | undefined;
  /** Equal passwords have equal fingerprints, which mean nothing outside this process. */
  readonly passwordFingerprints?: readonly { readonly user: string; readonly fingerprint: string }[];
}

/** How one server logs in to another. It always sends a password; without a name it logs in as `default`. */
export interface MaskedLogin {
  readonly user: string | undefined;
  readonly passwordFingerprint?: string | undefined;
}

export type LoginProblem = 'noPassword' | 'noName' | 'unknownName' | 'wrongPassword';

/** Why a server would refuse this login, or a client without one; undefined if nothing speaks against it. */
export function findLoginProblem(
  { defaultUserAccess: unnamed, users, passwordFingerprints: passwords = [] }: ServerAuthRules,
  login: MaskedLogin | undefined,
): LoginProblem | undefined {
  if (login === undefined) return unnamed === 'open' ? undefined : 'noPassword';
  if (login.user === undefined && unnamed === 'closed') return 'noName';
  if (login.user !== undefined && users && !users.includes(login.user)) return 'unknownName';
  const accepted = passwords.filter(({ user }) => user === (login.user ?? 'default'));
  if (login.passwordFingerprint === undefined || accepted.length === 0) return undefined;
  return accepted.some(({ fingerprint }) => fingerprint === login.passwordFingerprint)
    ? undefined
    : 'wrongPassword';
}

/** Describes the access rules in terms of the server's own settings. */
export function describeAuthRules({ defaultUserAccess: unnamed, users }: ServerAuthRules): string {
  if (!users && unnamed !== 'closed')
    return unnamed === 'open' ? 'requirepass is not set' : 'requirepass is set';
  const defaultUserTexts = {
    open: 'the default user needs no password: requirepass is not set',
    password: 'the default user has a password, as with requirepass',
    closed: 'user default is off',
  };
  const namedUsers = (users ?? []).filter((user) => user !== 'default');
  return [
    defaultUserTexts[unnamed],
    ...(namedUsers.length > 0 ? [`may log in: ${namedUsers.join(', ')}`] : []),
  ].join('; ');
}
