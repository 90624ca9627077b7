/**
 * The cluster bus has no authentication without TLS, so Redis 8.12 refuses to open it unless the configuration allows
 * that. We can allow it, because the bus port is never published (docs/security.md). Earlier servers and Valkey exit if
 * they find the line.
 */
import { directivesIn, lastOf } from '../../core/model/config/directives';
import { atLeast, type ServerVersion } from '../../core/model/images/server-version';

export const BUS_PROTECTION = 'cluster-bus-port-protected-mode';

export const ALLOW_PLAIN_BUS = `${BUS_PROTECTION} no`;

/** Release candidates of 8.12 call themselves 8.11. */
export const protectsBus = (server: ServerVersion): boolean =>
  server.product === 'redis' && atLeast(server, 8, 11);

const isOn = (directive: string, conf: string): boolean =>
  lastOf(directive, directivesIn(conf))?.[0]?.toLowerCase() === 'yes';

const hasPlainBus = (conf: string): boolean => isOn('cluster-enabled', conf) && !isOn('tls-cluster', conf);

const allowsPlainBus = (line: string): boolean =>
  lastOf(BUS_PROTECTION, directivesIn(line))?.[0]?.toLowerCase() === 'no';

/**
 * A data node's configuration with that line if its server needs it, and without it if the server may not know it.
 * Patches of older releases that know the setting have it off anyway. A user's own `yes` is left for the server to judge.
 */
export function withBusSetting(conf: string, server: ServerVersion): string {
  const lines = conf.split('\n');
  if (!protectsBus(server)) return lines.filter((line) => !allowsPlainBus(line)).join('\n');
  if (!hasPlainBus(conf) || lastOf(BUS_PROTECTION, directivesIn(conf))) return conf;
  const enabled = lines.findLastIndex((line) => isOn('cluster-enabled', line));
  return lines.toSpliced(enabled + 1, 0, ALLOW_PLAIN_BUS).join('\n');
}

/**
 * A shell command that does the same where an export runs, because a tag such as `redis:8` may mean another release
 * there. A server that knows the setting has its name in its program file. It contains no single quotes.
 * @param program and `file` are words for the shell
 */
export const busSettingCommand = (program: string, file: string): string =>
  `sed -i "/^${ALLOW_PLAIN_BUS}/d" ${file}; if grep -q ${BUS_PROTECTION} "$(command -v ${program})"; then echo ${ALLOW_PLAIN_BUS} >> ${file}; fi`;
