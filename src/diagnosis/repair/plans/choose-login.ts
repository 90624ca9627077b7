const SOURCES = ['file', 'container', 'other'] as const;

/** A password that occurs in a topology that was created elsewhere. */
export interface KnownPassword {
  readonly password: string;
  /** SHA-256, as ACL LIST shows it. */
  readonly hash: string;
  /** `container`: its command, a variable or a Docker secret. `other`: a server's memory, or the user, who may want it in no file. */
  readonly source: (typeof SOURCES)[number];
}

export interface LoginChoice {
  readonly user: string;
  readonly secret: KnownPassword;
  /** False for an administrator that serves for lack of another user. Only a sentinel ever saves it. */
  readonly isMeant: boolean;
}

/** A user of the master who may run the commands of the link. */
export interface EligibleUser {
  readonly name: string;
  readonly hashes: readonly string[];
  /** Whether it may write keys, which no link needs. */
  readonly canWrite: boolean;
}

export interface LoginFacts {
  readonly users: readonly EligibleUser[];
  readonly passwords: readonly KnownPassword[];
  /** How the node logs in now. */
  readonly current: { readonly user?: string | undefined; readonly password?: string | undefined };
  /** The users with which other nodes of its kind log in. */
  readonly peerUsers: readonly string[];
}

/**
 * The login for a replica or sentinel that changes the least: it keeps the node's user, or else its password, or else
 * does as its peers do. An administrator is never put in place of a user that was made for the link.
 * @returns undefined if the password of the right user is unknown
 */
export function chooseLogin({ users, passwords, current, peerUsers }: LoginFacts): LoginChoice | undefined {
  const own = passwords.filter(({ password }) => password === current.password);
  const acceptsOwn = ({ hashes }: EligibleUser): boolean => own.some(({ hash }) => hashes.includes(hash));
  const preferences: readonly ((user: EligibleUser) => boolean)[] = [
    ({ name }) => name === current.user,
    (user) => user.name === 'default' && acceptsOwn(user),
    acceptsOwn,
    ({ name }) => peerUsers.includes(name),
    ({ name, canWrite }) => name === 'default' || !canWrite,
  ];
  const meant = preferences.map((fits) => users.filter(fits)).find((some) => some.length > 0);
  const rank = (known: KnownPassword): number =>
    (own.includes(known) ? 0 : SOURCES.length) + SOURCES.indexOf(known.source);
  const ordered = [...passwords].sort((a, b) => rank(a) - rank(b));
  for (const { name, hashes } of (meant ?? users).toSorted(
    (a, b) => Number(a.canWrite) - Number(b.canWrite),
  )) {
    const secret = ordered.find(({ hash }) => hashes.includes(hash));
    if (secret) return { user: name, secret, isMeant: meant !== undefined };
  }
  return undefined;
}

/** Whether a login may be written to a node's file without saying so: it is meant for links, and part of the setup. */
export const isPartOfSetup = ({ isMeant, secret }: LoginChoice): boolean =>
  isMeant && secret.source !== 'other';

/**
 * A sentinel stores the login that it is given, so it gets a password from outside the setup only if no other will do.
 * @returns undefined if the password of the right user is unknown
 */
export function chooseSentinelLogin(facts: LoginFacts): LoginChoice | undefined {
  const { users, passwords, current, peerUsers } = facts;
  const choice = chooseLogin(facts);
  if (!choice || isPartOfSetup(choice) || choice.secret.password === current.password) return choice;
  const user = users.find(({ name }) => name === choice.user);
  if (!user?.canWrite || [current.user, ...peerUsers].includes(user.name)) return choice;
  const stored = passwords.filter(({ source }) => source !== 'other');
  const usable = users.filter(({ hashes }) => stored.some(({ hash }) => hashes.includes(hash)));
  const other = chooseLogin({ ...facts, users: usable, passwords: stored });
  // A user who cannot write was made for such links, and only its password is missing.
  return other ?? (users.some(({ canWrite }) => !canWrite) ? undefined : choice);
}
