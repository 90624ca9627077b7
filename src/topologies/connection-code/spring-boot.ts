import { CA_VARIABLE, CLIENT_NAME, PASSWORD_VARIABLE } from '../../core/model/client-environment';
import { type ConnectionInfo, hostPort } from '../../core/model/connection-info';
import { failoverComments, failoverOptions, firstNode, joined } from './common';
import { LETTUCE, SPRING_WATCHDOG, springProperties } from './libraries/java-libraries';

/** A properties file is read as Latin-1, and Spring would put a variable in for a placeholder. */
const escaped = (value: string): string =>
  value
    .replaceAll('${', '\\${')
    .replaceAll('\\', '\\\\')
    .replace(/[^!-~]/g, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`);

const property = (name: string, value: string): string => `spring.data.redis.${name}=${escaped(value)}`;

/**
 * Properties for Spring Boot with its default client, Lettuce. `lettuce.read-from` came with 3.5. Sources:
 * DataRedisProperties and PemSslBundleProperties in https://github.com/spring-projects/spring-boot.
 */
export function springBootCode(info: ConnectionInfo): string {
  const failover = failoverOptions(LETTUCE, info);
  return joined(
    '# application.properties for Spring Boot 3.5 and later.',
    ...(info.natMap.length > 0 ? UNMAPPED : []),
    ...addresses(info),
    ...login(info, ''),
    // Sentinels require a password only in topologies with users.
    ...(info.shape === 'sentinel' && info.user ? login(info, 'sentinel.') : []),
    info.tls && property('ssl.bundle', 'redis'),
    info.tls && `spring.ssl.bundle.pem.redis.truststore.certificate=file:\${${CA_VARIABLE}}`,
    property('client-name', CLIENT_NAME),
    ...failoverComments(failover, '#'),
    ...failover.flatMap(springProperties),
    ...(info.isEndpoint ? WATCHDOG : []),
  );
}

const WATCHDOG = [
  'After a failover, the connection can stay with the old master. Add this bean, which replaces it:',
  ...SPRING_WATCHDOG.split('\n'),
].map((line) => `# ${line}`);

const UNMAPPED = [
  '# The servers announce addresses that this machine may not reach, and no property maps them. If so, create',
  '# the topology with --clients host, or declare the ClientResources of the code for Lettuce as a bean.',
];

const login = ({ user, password }: ConnectionInfo, prefix: string) => [
  user !== undefined && property(`${prefix}username`, user),
  password && `spring.data.redis.${prefix}password=\${${PASSWORD_VARIABLE}}`,
];

function addresses(info: ConnectionInfo): string[] {
  const { shape, nodes, sentinels, masterName } = info;
  switch (shape) {
    case 'cluster':
      return [property('cluster.nodes', nodes.map(hostPort).join(','))];
    case 'sentinel':
      return [
        property('sentinel.master', masterName),
        property('sentinel.nodes', sentinels.map(hostPort).join(',')),
      ];
    case 'replication':
      return [property('host', firstNode(info).host), property('port', `${firstNode(info).port}`)];
  }
}
