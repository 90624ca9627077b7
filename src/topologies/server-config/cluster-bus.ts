/**
 * The cluster bus has no authentication without TLS, so Redis 8.12 refuses to open it unless the configuration allows
 * that. We can allow it, because the bus port is never published (docs/security.md). Earlier servers and Valkey exit if
 * they find the line.
 */

import { lastDirectiveArgs, parseDirectives } from '../../core/model/config/directives';
import { serverSupports } from '../../core/model/images/server-capabilities';
import type { ServerVersion } from '../../core/model/images/server-version';

export const BUS_PROTECTION_DIRECTIVE = 'cluster-bus-port-protected-mode';

export const DISABLE_BUS_PROTECTION_LINE = `${BUS_PROTECTION_DIRECTIVE} no`;

const isDirectiveOn = (directive: string, conf: string): boolean =>
  lastDirectiveArgs(directive, parseDirectives(conf))?.[0]?.toLowerCase() === 'yes';

const hasBusWithoutTls = (conf: string): boolean =>
  isDirectiveOn('cluster-enabled', conf) && !isDirectiveOn('tls-cluster', conf);

const disablesBusProtection = (line: string): boolean =>
  lastDirectiveArgs(BUS_PROTECTION_DIRECTIVE, parseDirectives(line))?.[0]?.toLowerCase() === 'no';

/**
 * Adds `DISABLE_BUS_PROTECTION_LINE` to a data node's configuration if its server needs the line, and removes it if the
 * server may not know it. Patches of older releases that know the setting have it off anyway. A user's own `yes` is
 * left for the server to judge.
 */
export function withBusProtectedModeAdapted(conf: string, server: ServerVersion): string {
  const lines = conf.split('\n');
  if (!serverSupports(server, 'clusterBusProtectedMode'))
    return lines.filter((line) => !disablesBusProtection(line)).join('\n');
  if (!hasBusWithoutTls(conf) || lastDirectiveArgs(BUS_PROTECTION_DIRECTIVE, parseDirectives(conf)))
    return conf;
  const clusterEnabledIndex = lines.findLastIndex((line) => isDirectiveOn('cluster-enabled', line));
  return lines.toSpliced(clusterEnabledIndex + 1, 0, DISABLE_BUS_PROTECTION_LINE).join('\n');
}

/**
 * A shell command that does what {@link withBusProtectedModeAdapted} does, but on the machine where an export runs,
 * because a tag such as `redis:8` may mean another release there. A server that knows the setting has its name in its
 * executable. The command contains no single quotes.
 * @param executable and `file` are shell words
 */
export const adaptBusProtectedModeCommand = (executable: string, file: string): string =>
  `sed -i "/^${DISABLE_BUS_PROTECTION_LINE}/d" ${file}; if grep -q ${BUS_PROTECTION_DIRECTIVE} "$(command -v ${executable})"; then echo ${DISABLE_BUS_PROTECTION_LINE} >> ${file}; fi`;
