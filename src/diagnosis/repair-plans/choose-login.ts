const PASSWORD_SOURCES = ['file', 'container', 'other'] as const;

/** A password that occurs in a topology that was created elsewhere. */
export interface DiscoveredPassword {
  readonly password: string;
  /** SHA-256, as ACL LIST shows it. */
  readonly hash: string;
  /**
   * `container`: its command, a variable or a Docker secret. `other`: a server's memory, or the user, who may not want
   * it in any file.
   */
  readonly source: (typeof PASSWORD_SOURCES)[number];
}

export interface LinkLoginChoice {
  readonly user: string;
  readonly discoveredPassword: DiscoveredPassword;
  /** False for an administrator that is used for lack of another user. Only a sentinel ever saves such a login. */
  readonly isPreferredLinkUser: boolean;
}

/** A user of the master who may run the commands of the link. */
export interface EligibleLinkUser {
  readonly name: string;
  readonly passwordHashes: readonly string[];
  /** Whether it may write keys, which no link needs. */
  readonly canWrite: boolean;
}

export interface LinkLoginCandidates {
  readonly users: readonly EligibleLinkUser[];
  readonly passwords: readonly DiscoveredPassword[];
  /** How the node logs in now. */
  readonly currentLogin: { readonly user?: string | undefined; readonly password?: string | undefined };
  /** The users with which other nodes of its kind log in. */
  readonly peerUsers: readonly string[];
}

/**
 * The login for a replica or sentinel that changes the least: it keeps the node's user, or else its password, or else
 * does as its peers do. An administrator is never put in place of a user that was made for the link.
 * @returns undefined if the password of the right user is unknown
 */
export function chooseLinkLogin({
  users,
  passwords,
  currentLogin: current,
  peerUsers,
}: LinkLoginCandidates): LinkLoginChoice | undefined {
  const currentPasswords = passwords.filter(({ password }) => password === current.password);
  const acceptsCurrentPassword = ({ passwordHashes: hashes }: EligibleLinkUser): boolean =>
    currentPasswords.some(({ hash }) => hashes.includes(hash));
  const preferences: readonly ((user: EligibleLinkUser) => boolean)[] = [
    ({ name }) => name === current.user,
    (user) => user.name === 'default' && acceptsCurrentPassword(user),
    acceptsCurrentPassword,
    ({ name }) => peerUsers.includes(name),
    ({ name, canWrite }) => name === 'default' || !canWrite,
  ];
  const preferredUsers = preferences
    .map((fits) => users.filter(fits))
    .find((matchingUsers) => matchingUsers.length > 0);
  const rank = (candidate: DiscoveredPassword): number =>
    (currentPasswords.includes(candidate) ? 0 : PASSWORD_SOURCES.length) +
    PASSWORD_SOURCES.indexOf(candidate.source);
  const rankedPasswords = [...passwords].sort((a, b) => rank(a) - rank(b));
  for (const { name, passwordHashes: hashes } of (preferredUsers ?? users).toSorted(
    (a, b) => Number(a.canWrite) - Number(b.canWrite),
  )) {
    const secret = rankedPasswords.find(({ hash }) => hashes.includes(hash));
    if (secret)
      return { user: name, discoveredPassword: secret, isPreferredLinkUser: preferredUsers !== undefined };
  }
  return undefined;
}

/** Whether a login may be written to a node's file without saying so: it is meant for links, and part of the setup. */
export const maySaveLoginWithoutWarning = ({
  isPreferredLinkUser,
  discoveredPassword: secret,
}: LinkLoginChoice): boolean => isPreferredLinkUser && secret.source !== 'other';

/**
 * A sentinel stores the login that it is given, so it gets a password from outside the setup only if no other will do.
 * @returns undefined if the password of the right user is unknown
 */
export function chooseSentinelLogin(facts: LinkLoginCandidates): LinkLoginChoice | undefined {
  const { users, passwords, currentLogin: current, peerUsers } = facts;
  const choice = chooseLinkLogin(facts);
  if (
    !choice ||
    maySaveLoginWithoutWarning(choice) ||
    choice.discoveredPassword.password === current.password
  )
    return choice;
  const user = users.find(({ name }) => name === choice.user);
  if (!user?.canWrite || [current.user, ...peerUsers].includes(user.name)) return choice;
  const setupPasswords = passwords.filter(({ source }) => source !== 'other');
  const usableUsers = users.filter(({ passwordHashes: hashes }) =>
    setupPasswords.some(({ hash }) => hashes.includes(hash)),
  );
  const alternative = chooseLinkLogin({ ...facts, users: usableUsers, passwords: setupPasswords });
  // A user who cannot write was made for such links, and only its password is missing.
  return alternative ?? (users.some(({ canWrite }) => !canWrite) ? undefined : choice);
}
