import {
  CA_FILE_VARIABLE,
  GENERATED_CLIENT_NAME,
  PASSWORD_VARIABLE,
} from '../../core/model/client-environment';
import { type ConnectionInfo, formatHostPort } from '../../core/model/connection-info';
import { clientFailoverOptions, failoverComments, firstNodeAddress, joinCodeLines } from './common';
import { LETTUCE_LIBRARY } from './libraries/java-libraries';
import { SPRING_WATCHDOG_BEAN_CODE, springPropertiesForLettuceCode } from './libraries/spring-boot-settings';

/** A properties file is read as Latin-1, and Spring would expand `${…}` as a placeholder. */
const escapePropertyValue = (value: string): string =>
  value
    .replaceAll('${', '\\${')
    .replaceAll('\\', '\\\\')
    .replace(/[^!-~]/g, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`);

const propertyLine = (name: string, value: string): string =>
  `spring.data.redis.${name}=${escapePropertyValue(value)}`;

/**
 * Properties for Spring Boot with its default client, Lettuce. `lettuce.read-from` came with 3.5. Sources:
 * DataRedisProperties and PemSslBundleProperties in https://github.com/spring-projects/spring-boot.
 */
export function springBootCode(info: ConnectionInfo): string {
  const failoverSettings = clientFailoverOptions(LETTUCE_LIBRARY, info);
  return joinCodeLines(
    '# application.properties for Spring Boot 3.5 and later.',
    ...(info.natMap.length > 0 ? NO_ADDRESS_MAP_COMMENT : []),
    ...addressProperties(info),
    ...loginProperties(info, ''),
    // Sentinels require a password only in topologies with users.
    ...(info.shape === 'sentinel' && info.user ? loginProperties(info, 'sentinel.') : []),
    info.tls && propertyLine('ssl.bundle', 'redis'),
    info.tls && `spring.ssl.bundle.pem.redis.truststore.certificate=file:\${${CA_FILE_VARIABLE}}`,
    propertyLine('client-name', GENERATED_CLIENT_NAME),
    ...failoverComments(failoverSettings, '#'),
    ...failoverSettings.flatMap(springPropertiesForLettuceCode),
    ...(info.isMasterEndpoint ? WATCHDOG_COMMENT : []),
  );
}

const WATCHDOG_COMMENT = [
  'After a failover, the connection can stay with the old master. Add this bean, which replaces it:',
  ...SPRING_WATCHDOG_BEAN_CODE.split('\n'),
].map((line) => `# ${line}`);

const NO_ADDRESS_MAP_COMMENT = [
  '# The servers announce addresses that this machine may not reach, and no property maps them. If so, create',
  '# the topology with --clients host, or declare the ClientResources of the code for Lettuce as a bean.',
];

const loginProperties = ({ user, requiresPassword: password }: ConnectionInfo, prefix: string) => [
  user !== undefined && propertyLine(`${prefix}username`, user),
  password && `spring.data.redis.${prefix}password=\${${PASSWORD_VARIABLE}}`,
];

function addressProperties(info: ConnectionInfo): string[] {
  const { shape, nodes, sentinels, masterName } = info;
  switch (shape) {
    case 'cluster':
      return [propertyLine('cluster.nodes', nodes.map(formatHostPort).join(','))];
    case 'sentinel':
      return [
        propertyLine('sentinel.master', masterName),
        propertyLine('sentinel.nodes', sentinels.map(formatHostPort).join(',')),
      ];
    case 'replication':
      return [
        propertyLine('host', firstNodeAddress(info).host),
        propertyLine('port', `${firstNodeAddress(info).port}`),
      ];
  }
}
