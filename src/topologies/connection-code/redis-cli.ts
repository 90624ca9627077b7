import { CA_VARIABLE, PASSWORD_VARIABLE } from '../../core/model/client-environment';
import { type Address, type ConnectionInfo, hostPort } from '../../core/model/connection-info';
import { powerShellString, shellWord } from '../../core/model/quoting';
import { firstNode, joined } from './common';

const hostOptions = ({ host, port }: Address): string => `-h ${shellWord(host)} -p ${port}`;

/**
 * Shell commands for redis-cli. It has no address map, so for Sentinel a `case` statement translates the master's
 * address.
 */
export function redisCliCode(info: ConnectionInfo): string {
  const auth = info.password && `export REDISCLI_AUTH="$${PASSWORD_VARIABLE}"`;
  const tls = info.tls ? ` --tls --cacert "$${CA_VARIABLE}"` : '';
  const cli = `redis-cli${tls}${info.user ? ` --user ${shellWord(info.user)}` : ''}`;
  const [sentinel] = info.sentinels;
  if (!sentinel || info.shape !== 'sentinel')
    return joined(auth, `${cli}${info.shape === 'cluster' ? ' -c' : ''} ${hostOptions(firstNode(info))}`);
  // Without users, sentinels answer without a password, and reject one that is sent.
  const atSentinel = info.user ? cli : `REDISCLI_AUTH= redis-cli${tls}`;
  return joined(
    auth,
    `set -- $(${atSentinel} ${hostOptions(sentinel)} SENTINEL GET-MASTER-ADDR-BY-NAME ${shellWord(info.masterName)})`,
    info.natMap.length > 0 && 'case "$1:$2" in',
    ...info.natMap.map(
      ({ inside, outside }) =>
        `  ${shellWord(`${inside.host}:${inside.port}`)}) set -- ${shellWord(outside.host)} ${outside.port} ;;`,
    ),
    info.natMap.length > 0 && 'esac',
    `${cli} -h "$1" -p "$2"`,
  );
}

/** The same for PowerShell. */
export function redisCliPowerShellCode(info: ConnectionInfo): string {
  const at = ({ host, port }: Address): string => `-h ${powerShellString(host)} -p ${port}`;
  const auth = info.password && `$env:REDISCLI_AUTH = $env:${PASSWORD_VARIABLE}`;
  const tls = info.tls ? ` --tls --cacert $env:${CA_VARIABLE}` : '';
  const cli = `redis-cli${tls}${info.user ? ` --user ${powerShellString(info.user)}` : ''}`;
  const [sentinel] = info.sentinels;
  if (!sentinel) return joined(auth, `${cli}${info.shape === 'cluster' ? ' -c' : ''} ${at(firstNode(info))}`);
  return joined(
    info.user ? auth : '$env:REDISCLI_AUTH = $null',
    `$address, $port = ${cli} ${at(sentinel)} SENTINEL GET-MASTER-ADDR-BY-NAME ${powerShellString(info.masterName)}`,
    info.natMap.length > 0 && "switch ($address + ':' + $port) {",
    ...info.natMap.map(
      ({ inside, outside }) =>
        `  ${powerShellString(`${inside.host}:${inside.port}`)} { $address, $port = ${powerShellString(outside.host)}, ${outside.port} }`,
    ),
    info.natMap.length > 0 && '}',
    !info.user && auth,
    `${cli} -h $address -p $port`,
  );
}

/** The addresses as URLs, one per line; for Sentinel, a single URL in the form that Lettuce reads (RedisURI). */
export function urls(info: ConnectionInfo): string {
  const at = info.shape === 'sentinel' ? info.sentinels : info.nodes;
  // Without the colon, Lettuce and redis-cli would take the user for a password.
  const user = info.user ? `${info.user}:@` : '';
  const scheme = info.tls ? 'rediss' : 'redis';
  if (info.shape === 'sentinel') {
    return joined(
      `${scheme}-sentinel://${user}${at.map(hostPort).join(',')}#${encodeURIComponent(info.masterName)}`,
    );
  }
  return joined(...at.map((a) => `${scheme}://${user}${hostPort(a)}`));
}
