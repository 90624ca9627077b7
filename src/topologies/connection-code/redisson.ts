import { GENERATED_CLIENT_NAME } from '../../core/model/client-environment';
import {
  type Address,
  allAddressMappings,
  type ConnectionInfo,
  formatHostPort,
} from '../../core/model/connection-info';
import { doubleQuoted } from '../../core/model/quoting';
import { firstNodeAddress, indentLines, joinCodeLines, redisUrlOf } from './common';
import { JAVA_CA_FILE_EXPRESSION, JAVA_PASSWORD_EXPRESSION, withSeparatingCommas } from './java';
import { REDISSON_LIBRARY } from './libraries/java-libraries';

/** Code for Redisson 4, which takes the login and the trusted certificates in `Config`. */
export function redissonCode(info: ConnectionInfo): string {
  return joinCodeLines(
    ...(info.tls ? TRUST_STORE_IMPORTS : []),
    ...(info.isMasterEndpoint ? HOOK_IMPORTS : []),
    allAddressMappings(info).length > 0 && 'import java.util.Map;',
    'import org.redisson.Redisson;',
    'import org.redisson.api.*;',
    'import org.redisson.client.codec.StringCodec;',
    'import org.redisson.config.*;',
    '',
    ...(info.tls ? TRUST_STORE_LINES : []),
    ...natMapperLines(info),
    'Config config = new Config();',
    info.user !== undefined && `config.setUsername(${doubleQuoted(info.user)});`,
    info.requiresPassword && `config.setPassword(${JAVA_PASSWORD_EXPRESSION});`,
    info.tls && 'config.setSslTrustManagerFactory(trust);',
    ...(info.isMasterEndpoint ? CLOSE_ON_READONLY_LINES : []),
    ...serverConfigLines(info),
    `    .setClientName(${doubleQuoted(GENERATED_CLIENT_NAME)});`,
    'RedissonClient redisson = Redisson.create(config);',
    'try {',
    '    // The default codec writes a binary format that other clients cannot read.',
    '    RBucket<String> greeting = redisson.getBucket("greeting", StringCodec.INSTANCE);',
    !info.isUserReadOnly && '    greeting.set("hello");',
    '    System.out.println(greeting.get());',
    '} finally {',
    '    redisson.shutdown();',
    '}',
  );
}

const TRUST_STORE_IMPORTS = [
  'import java.io.FileInputStream;',
  'import java.security.KeyStore;',
  'import java.security.cert.CertificateFactory;',
  'import javax.net.ssl.TrustManagerFactory;',
];

/** Redisson reads key stores, but no PEM files. */
const TRUST_STORE_LINES = [
  'KeyStore authorities = KeyStore.getInstance(KeyStore.getDefaultType());',
  'authorities.load(null, null);',
  `try (var file = new FileInputStream(${JAVA_CA_FILE_EXPRESSION})) {`,
  '    authorities.setCertificateEntry("redis", CertificateFactory.getInstance("X.509").generateCertificate(file));',
  '}',
  'TrustManagerFactory trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());',
  'trust.init(authorities);',
];

/** Includes the sentinels, because Redisson asks one for the others. */
function natMapperLines(info: ConnectionInfo): string[] {
  const entries = allAddressMappings(info).map(
    ({ announced: inside, reachable: outside }) =>
      `Map.entry(${doubleQuoted(formatHostPort(inside))}, ${doubleQuoted(formatHostPort(outside))})`,
  );
  if (entries.length === 0) return [];
  return [
    'HostPortNatMapper reachedAt = new HostPortNatMapper();',
    'reachedAt.setHostsPortMap(Map.ofEntries(',
    ...indentLines(4, withSeparatingCommas(entries)),
    '));',
  ];
}

/** Sentinel and cluster clients need no option: they keep asking who is master. */
const LEAVE_OLD_MASTER_LINES = [
  '// Lets the client leave a master that has failed. By default, it checks its pooled connections only every 30 s.',
  REDISSON_LIBRARY.endpointReconnectCode.timeout,
];

const CLOSE_ON_READONLY_LINES = [
  '// Closes a connection that has stayed with the old master, so that a new one is opened.',
  ...REDISSON_LIBRARY.endpointReconnectCode.readOnlyErrorOption.split('\n'),
];

const HOOK_IMPORTS = [
  'import io.netty.buffer.ByteBuf;',
  'import io.netty.channel.*;',
  'import io.netty.util.CharsetUtil;',
  'import org.redisson.client.DefaultNettyHook;',
  'import org.redisson.client.handler.CommandDecoder;',
];

/** Begins a chain of calls, which the client's name ends. */
function serverConfigLines(info: ConnectionInfo): string[] {
  const url = (address: Address): string => doubleQuoted(redisUrlOf(info, address));
  const commonLines = [
    allAddressMappings(info).length > 0 && '.setNatMapper(reachedAt)',
    '// By default, Redisson reads from replicas, which may not have the latest write yet.',
    '.setReadMode(ReadMode.MASTER)',
  ];
  switch (info.shape) {
    case 'cluster':
      return [
        'config.useClusterServers()',
        ...indentLines(4, [...info.nodes.map((node) => `.addNodeAddress(${url(node)})`), ...commonLines]),
      ];
    case 'sentinel':
      return [
        'config.useSentinelServers()',
        ...indentLines(4, [
          `.setMasterName(${doubleQuoted(info.masterName)})`,
          ...info.sentinels.map((sentinel) => `.addSentinelAddress(${url(sentinel)})`),
          // Sentinels require a login only in topologies with users.
          info.user !== undefined && `.setSentinelUsername(${doubleQuoted(info.user)})`,
          info.user !== undefined && `.setSentinelPassword(${JAVA_PASSWORD_EXPRESSION})`,
          // Otherwise, it refuses to start with fewer than two.
          info.sentinels.length < 2 && '.setCheckSentinelsList(false)',
          ...commonLines,
        ]),
      ];
    case 'replication':
      return [
        'config.useSingleServer()',
        ...indentLines(4, [
          `.setAddress(${url(firstNodeAddress(info))})`,
          ...(info.isMasterEndpoint ? LEAVE_OLD_MASTER_LINES : []),
        ]),
      ];
  }
}
