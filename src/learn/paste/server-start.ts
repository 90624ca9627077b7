/** The facts that the options, variables and files with which a tutorial starts a server give about it. */

import {
  BITNAMI_DEFAULTS,
  bitnamiDefaultMasterName,
  bitnamiVariableName,
  isBitnamiReplicaMode,
  KNOWN_IMAGES,
} from '../../core/startup/images';
import {
  DEFAULT_REDIS_PORT,
  type PastedServerAlias,
  publishedPortAliases,
  type ServerAliasGroup,
  serverAliasForAddress,
} from './aliases';
import type { PastedComposeService } from './lines';

export interface TutorialServerStart {
  /** Undefined if nothing tells the server from others. */
  readonly aliasGroup: ServerAliasGroup | undefined;
  /** The commands that do what its settings would, as far as they connect it to others. */
  readonly setupCommands: readonly (readonly string[])[];
}

export const isServerStartLine = (line: string): boolean =>
  /^(?:sudo )?(?:docker|podman) (?:container )?(?:run|create) |(?:redis|valkey)-(?:server|sentinel)(?:\.exe)?["']? | --(?:slave|replica)of /i.test(
    line,
  );

/** The first configuration file that a line names. */
export const configPathIn = (line: string): string | undefined =>
  /(?<![\w./\\-])[\w./\\-]+\.conf\b/.exec(line)?.[0];

/** The server that a configuration file is for, by the port or the role in its path. */
export function configFileAlias(line: string): PastedServerAlias | undefined {
  const path = configPathIn(line) ?? '';
  const port = /(?<![\d.])\d{4,5}(?!\d|\.\d)/.exec(path)?.[0];
  if (port) return Number(port) === DEFAULT_REDIS_PORT ? undefined : `:${port}`;
  const [, role, number = ''] = /(slave|replica(?!tion))[-_]?0?(\d)?/i.exec(path) ?? [];
  return role && number ? `replica${number}` : undefined;
}

const VALUE_SOURCE = String.raw`([^\s"'&|;>\\]+)`;

const REPLICA_OF_PATTERN = new RegExp(
  String.raw`(?<![\w#])(replicaof|slaveof)[ =]+["']?${VALUE_SOURCE} +${VALUE_SOURCE}`,
  'i',
);

const SENTINEL_DIRECTIVE_PATTERN = new RegExp(
  `sentinel +(?:monitor(?: +${VALUE_SOURCE}){4}|(?:down-after-milliseconds|failover-timeout|parallel-syncs)(?: +${VALUE_SOURCE}){2})`,
  'gi',
);

const BITNAMI_DATA_IMAGES = KNOWN_IMAGES.filter(
  (image) => image.family === 'bitnami' && image.kind === 'data',
);

/** A variable of Bitnami's images under each of its names. Older tutorials call Valkey's primary the master. */
const bitnamiVariableNames = (name: string): string[] =>
  BITNAMI_DATA_IMAGES.flatMap((image) => [
    bitnamiVariableName(image, name),
    `${image.product.toUpperCase()}_${name}`,
  ]);

/** Finds directives that connect servers wherever they stand: in options, in `echo`, or in Bitnami's variables. */
export function findTopologySetupCommands(line: string): string[][] {
  const readVariable = (name: string): string | undefined =>
    new RegExp(String.raw`\b(?:${bitnamiVariableNames(name).join('|')})(?:=|: *)["']?${VALUE_SOURCE}`).exec(
      line,
    )?.[1];
  const host = readVariable('MASTER_HOST');
  const masterArgs = host ? [host, readVariable('MASTER_PORT_NUMBER') ?? BITNAMI_DEFAULTS.masterPort] : [];
  const isReplica = isBitnamiReplicaMode(readVariable('REPLICATION_MODE') ?? '');
  const monitorArgs = [
    readVariable('MASTER_SET') ??
      bitnamiDefaultMasterName(line.includes('VALKEY_PRIMARY_') ? 'valkey' : 'redis'),
    ...masterArgs,
    readVariable('SENTINEL_QUORUM') ?? BITNAMI_DEFAULTS.quorum,
  ];
  return [
    REPLICA_OF_PATTERN.exec(line)?.slice(1) ?? [],
    ...(line.match(SENTINEL_DIRECTIVE_PATTERN) ?? []).map((one) => one.split(/ +/)),
    host && isReplica ? ['replicaof', ...masterArgs] : [],
    host && /(?:redis|valkey)-sentinel/.test(line) && !isReplica
      ? ['sentinel', 'monitor', ...monitorArgs]
      : [],
  ].filter((words) => words.length > 0);
}

function toServerStart(
  line: string,
  names: readonly (string | undefined)[],
  ports: readonly PastedServerAlias[],
): TutorialServerStart {
  const ip = /(?:--ip[ =]|ipv4_address: )([\d.]+)/.exec(line)?.[1];
  const listenPort = /--port[ =](\d+)/.exec(line)?.[1];
  const literalNames = names.filter((name) => name !== undefined).filter((name) => !/[$%]/.test(name));
  // Containers may all listen on one port, and mount their files at one path.
  const isOnHost = literalNames.length === 0 || /--net(?:work)?[ =]host|network_mode: host/.test(line);
  const [primaryAlias, ...aliases] = [
    ...literalNames,
    ...(ports.length > 0 || !isOnHost
      ? ports
      : listenPort
        ? [`:${listenPort}`]
        : [configFileAlias(line) ?? []].flat()),
    ...(ip ? [serverAliasForAddress(ip, listenPort ?? DEFAULT_REDIS_PORT)] : []),
  ];
  return {
    aliasGroup: primaryAlias === undefined ? undefined : { primaryAlias, aliases },
    setupCommands: findTopologySetupCommands(line),
  };
}

/** Reads `docker run` or `redis-server`. */
export const parseServerStartLine = (line: string): TutorialServerStart =>
  toServerStart(
    line,
    [/--name[ =]["']?([^\s"']+)/.exec(line)?.[1]],
    publishedPortAliases(line, /\s(?:-[a-z]*p|--publish)[ =]*(?:[\d.]+:)?(\d+):\d+(?!\S)/g),
  );

/** A service on one line, without the punctuation of YAML's lists. */
export const composeServiceToOneLine = ({ lines }: PastedComposeService): string =>
  lines
    .map((line) => line.replace(/^- /, '').replace(/^(?:command|entrypoint): *[>|]-?$/, ''))
    .join(' ')
    .replace(/["'[\],]|\\n/g, ' ')
    .replace(/\s+/g, ' ');

export function parseComposeServiceStart(service: PastedComposeService): TutorialServerStart {
  const line = composeServiceToOneLine(service);
  const readField = (key: string): string | undefined => new RegExp(`(?:^| )${key}: (\\S+)`).exec(line)?.[1];
  const ports = publishedPortAliases(line, / (?:[\d.]+:)?(\d+):\d+(?!\S)/g);
  const { aliasGroup, setupCommands } = toServerStart(
    line,
    [service.name, readField('container_name'), readField('hostname')],
    ports,
  );
  // A tutorial's application has ports and a name too.
  const isServer = /(?:redis|valkey)(?!-?(?:insight|commander|exporter|cli))/i.test(
    `${readField('image') ?? ''} ${readField('build') ?? ''} ${service.name}`,
  );
  const cliOffset = line.search(/(?:redis|valkey)-cli /);
  const isClient = cliOffset >= 0 && line.includes('--cluster', cliOffset);
  return {
    aliasGroup: (isServer && !isClient) || setupCommands.length > 0 ? aliasGroup : undefined,
    setupCommands,
  };
}
