import { CA_FILE_VARIABLE, PASSWORD_VARIABLE } from '../../core/model/client-environment';
import { type Address, type ConnectionInfo, formatHostPort } from '../../core/model/connection-info';
import { quotePowerShellString, quoteShellArg } from '../../core/model/quoting';
import { firstNodeAddress, joinCodeLines } from './common';

const hostOptions = ({ host, port }: Address): string => `-h ${quoteShellArg(host)} -p ${port}`;

/**
 * Shell commands for redis-cli. It has no address map, so for Sentinel a `case` statement translates the master's
 * address.
 */
export function redisCliCode(info: ConnectionInfo): string {
  const authLine = info.requiresPassword && `export REDISCLI_AUTH="$${PASSWORD_VARIABLE}"`;
  const tls = info.tls ? ` --tls --cacert "$${CA_FILE_VARIABLE}"` : '';
  const cli = `redis-cli${tls}${info.user ? ` --user ${quoteShellArg(info.user)}` : ''}`;
  const [sentinel] = info.sentinels;
  if (!sentinel || info.shape !== 'sentinel')
    return joinCodeLines(
      authLine,
      `${cli}${info.shape === 'cluster' ? ' -c' : ''} ${hostOptions(firstNodeAddress(info))}`,
    );
  // Without users, sentinels answer without a password, and reject one that is sent.
  const sentinelCli = info.user ? cli : `REDISCLI_AUTH= redis-cli${tls}`;
  return joinCodeLines(
    authLine,
    `set -- $(${sentinelCli} ${hostOptions(sentinel)} SENTINEL GET-MASTER-ADDR-BY-NAME ${quoteShellArg(info.masterName)})`,
    info.natMap.length > 0 && 'case "$1:$2" in',
    ...info.natMap.map(
      ({ announced: inside, reachable: outside }) =>
        `  ${quoteShellArg(`${inside.host}:${inside.port}`)}) set -- ${quoteShellArg(outside.host)} ${outside.port} ;;`,
    ),
    info.natMap.length > 0 && 'esac',
    `${cli} -h "$1" -p "$2"`,
  );
}

/** The commands of {@link redisCliCode}, for PowerShell. */
export function redisCliPowerShellCode(info: ConnectionInfo): string {
  const powerShellHostOptions = ({ host, port }: Address): string =>
    `-h ${quotePowerShellString(host)} -p ${port}`;
  const authLine = info.requiresPassword && `$env:REDISCLI_AUTH = $env:${PASSWORD_VARIABLE}`;
  const tls = info.tls ? ` --tls --cacert $env:${CA_FILE_VARIABLE}` : '';
  const cli = `redis-cli${tls}${info.user ? ` --user ${quotePowerShellString(info.user)}` : ''}`;
  const [sentinel] = info.sentinels;
  if (!sentinel)
    return joinCodeLines(
      authLine,
      `${cli}${info.shape === 'cluster' ? ' -c' : ''} ${powerShellHostOptions(firstNodeAddress(info))}`,
    );
  return joinCodeLines(
    info.user ? authLine : '$env:REDISCLI_AUTH = $null',
    `$address, $port = ${cli} ${powerShellHostOptions(sentinel)} SENTINEL GET-MASTER-ADDR-BY-NAME ${quotePowerShellString(info.masterName)}`,
    info.natMap.length > 0 && "switch ($address + ':' + $port) {",
    ...info.natMap.map(
      ({ announced: inside, reachable: outside }) =>
        `  ${quotePowerShellString(`${inside.host}:${inside.port}`)} { $address, $port = ${quotePowerShellString(outside.host)}, ${outside.port} }`,
    ),
    info.natMap.length > 0 && '}',
    !info.user && authLine,
    `${cli} -h $address -p $port`,
  );
}

/** The addresses as URLs, one per line; for Sentinel, a single URL in the form that Lettuce reads (RedisURI). */
export function connectionUrls(info: ConnectionInfo): string {
  const addresses = info.shape === 'sentinel' ? info.sentinels : info.nodes;
  // Without the colon, Lettuce and redis-cli would take the user for a password.
  const user = info.user ? `${info.user}:@` : '';
  const scheme = info.tls ? 'rediss' : 'redis';
  if (info.shape === 'sentinel') {
    return joinCodeLines(
      `${scheme}-sentinel://${user}${addresses.map(formatHostPort).join(',')}#${encodeURIComponent(info.masterName)}`,
    );
  }
  return joinCodeLines(...addresses.map((a) => `${scheme}://${user}${formatHostPort(a)}`));
}
