export const SENTINEL_HELLO_CHANNEL = '__sentinel__:hello';

/**
 * Whether a user of Redis 6 may run a command. That version has no ACL DRYRUN to ask.
 * @param rules the words of the user's line in ACL LIST, of which the last that applies counts
 * @param command in lower case, with a subcommand after `|`. PUBLISH and SUBSCRIBE stand for the sentinels' channel
 * @param categories those of the command, such as `@admin`
 * @param restrictsChannels whether the server restricts channels, as it does from 6.2 on
 */
export function aclPermitsCommand(
  rules: readonly string[],
  command: string,
  categories: readonly string[],
  restrictsChannels: boolean,
): boolean {
  const names = ['@all', ...categories, command, command.split('|')[0]];
  const decidingRule = rules.findLast(
    (rule) => /^[+-]/.test(rule) && names.includes(rule.slice(1).toLowerCase()),
  );
  if (!decidingRule?.startsWith('+')) return false;
  if (!restrictsChannels || (command !== 'publish' && command !== 'subscribe')) return true;
  return rules.some((rule) => rule.startsWith('&') && mayMatchHelloChannel(rule.slice(1)));
}

/** Patterns with character classes or escapes are given the benefit of the doubt. */
function mayMatchHelloChannel(glob: string): boolean {
  if (/[[\\]/.test(glob)) return true;
  if (!/^[\w:*?]*$/.test(glob)) return false;
  return new RegExp(`^${glob.replace(/\*+/g, '.*').replaceAll('?', '.')}$`).test(SENTINEL_HELLO_CHANNEL);
}

/** The prefix of the names of the user that loads a restore, and of the users that are disabled meanwhile. */
export const RESTORE_LOCKOUT_USER_PREFIX = 'redis-topology-lab-restore-';
