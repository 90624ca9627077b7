/** What the options, variables and files with which a tutorial starts a server say about it. */

import {
  BITNAMI_DEFAULTS,
  defaultMasterName,
  IMAGES,
  isReplicaMode,
  variableName,
} from '../../core/startup/images';
import { type Alias, addressAlias, DEFAULT_PORT, type Fact, published } from './aliases';
import type { ComposeService } from './lines';

export interface ServerStart {
  /** Undefined if nothing tells it from other servers. */
  readonly fact: Fact | undefined;
  /** The commands that do what its settings would, as far as they connect it to others. */
  readonly wiring: readonly (readonly string[])[];
}

export const startsServer = (line: string): boolean =>
  /^(?:sudo )?(?:docker|podman) (?:container )?(?:run|create) |(?:redis|valkey)-(?:server|sentinel)(?:\.exe)?["']? | --(?:slave|replica)of /i.test(
    line,
  );

/** The first configuration file that a line names. */
export const pathIn = (line: string): string | undefined =>
  /(?<![\w./\\-])[\w./\\-]+\.conf\b/.exec(line)?.[0];

/** The server that a configuration file is for, by the port or the role in its path. */
export function fileAlias(line: string): Alias | undefined {
  const path = pathIn(line) ?? '';
  const port = /(?<![\d.])\d{4,5}(?!\d|\.\d)/.exec(path)?.[0];
  if (port) return Number(port) === DEFAULT_PORT ? undefined : `:${port}`;
  const [, role, number = ''] = /(slave|replica(?!tion))[-_]?0?(\d)?/i.exec(path) ?? [];
  return role && number ? `replica${number}` : undefined;
}

const VALUE = String.raw`([^\s"'&|;>\\]+)`;

const REPLICA_OF = new RegExp(String.raw`(?<![\w#])(replicaof|slaveof)[ =]+["']?${VALUE} +${VALUE}`, 'i');

const SENTINEL_LINES = new RegExp(
  `sentinel +(?:monitor(?: +${VALUE}){4}|(?:down-after-milliseconds|failover-timeout|parallel-syncs)(?: +${VALUE}){2})`,
  'gi',
);

const BITNAMI = IMAGES.filter((image) => image.family === 'bitnami' && image.kind === 'data');

/** A variable of Bitnami's images under each of its names. Older tutorials call Valkey's primary the master. */
const namesOf = (name: string): string[] =>
  BITNAMI.flatMap((image) => [variableName(image, name), `${image.product.toUpperCase()}_${name}`]);

/** Finds directives that connect servers wherever they stand: in options, in `echo`, or in Bitnami's variables. */
export function wiringIn(line: string): string[][] {
  const variable = (name: string): string | undefined =>
    new RegExp(String.raw`\b(?:${namesOf(name).join('|')})(?:=|: *)["']?${VALUE}`).exec(line)?.[1];
  const host = variable('MASTER_HOST');
  const master = host ? [host, variable('MASTER_PORT_NUMBER') ?? BITNAMI_DEFAULTS.masterPort] : [];
  const isReplica = isReplicaMode(variable('REPLICATION_MODE') ?? '');
  const monitor = [
    variable('MASTER_SET') ?? defaultMasterName(line.includes('VALKEY_PRIMARY_') ? 'valkey' : 'redis'),
    ...master,
    variable('SENTINEL_QUORUM') ?? BITNAMI_DEFAULTS.quorum,
  ];
  return [
    REPLICA_OF.exec(line)?.slice(1) ?? [],
    ...(line.match(SENTINEL_LINES) ?? []).map((one) => one.split(/ +/)),
    host && isReplica ? ['replicaof', ...master] : [],
    host && /(?:redis|valkey)-sentinel/.test(line) && !isReplica ? ['sentinel', 'monitor', ...monitor] : [],
  ].filter((words) => words.length > 0);
}

function startOf(line: string, names: readonly (string | undefined)[], ports: readonly Alias[]): ServerStart {
  const ip = /(?:--ip[ =]|ipv4_address: )([\d.]+)/.exec(line)?.[1];
  const own = /--port[ =](\d+)/.exec(line)?.[1];
  const known = names.filter((name) => name !== undefined).filter((name) => !/[$%]/.test(name));
  // Containers may all listen on one port, and mount their files at one path.
  const isOnHost = known.length === 0 || /--net(?:work)?[ =]host|network_mode: host/.test(line);
  const [subject, ...aliases] = [
    ...known,
    ...(ports.length > 0 || !isOnHost ? ports : own ? [`:${own}`] : [fileAlias(line) ?? []].flat()),
    ...(ip ? [addressAlias(ip, own ?? DEFAULT_PORT)] : []),
  ];
  return { fact: subject === undefined ? undefined : { subject, aliases }, wiring: wiringIn(line) };
}

/** Reads `docker run` or `redis-server`. */
export const readServerStart = (line: string): ServerStart =>
  startOf(
    line,
    [/--name[ =]["']?([^\s"']+)/.exec(line)?.[1]],
    published(line, /\s(?:-[a-z]*p|--publish)[ =]*(?:[\d.]+:)?(\d+):\d+(?!\S)/g),
  );

/** A service on one line, without the punctuation of YAML's lists. */
export const flatService = ({ lines }: ComposeService): string =>
  lines
    .map((line) => line.replace(/^- /, '').replace(/^(?:command|entrypoint): *[>|]-?$/, ''))
    .join(' ')
    .replace(/["'[\],]|\\n/g, ' ')
    .replace(/\s+/g, ' ');

export function readService(service: ComposeService): ServerStart {
  const line = flatService(service);
  const named = (key: string): string | undefined => new RegExp(`(?:^| )${key}: (\\S+)`).exec(line)?.[1];
  const ports = published(line, / (?:[\d.]+:)?(\d+):\d+(?!\S)/g);
  const { fact, wiring } = startOf(line, [service.name, named('container_name'), named('hostname')], ports);
  // A tutorial's application has ports and a name too.
  const isServer = /(?:redis|valkey)(?!-?(?:insight|commander|exporter|cli))/i.test(
    `${named('image') ?? ''} ${named('build') ?? ''} ${service.name}`,
  );
  const cli = line.search(/(?:redis|valkey)-cli /);
  const isClient = cli >= 0 && line.includes('--cluster', cli);
  return { fact: (isServer && !isClient) || wiring.length > 0 ? fact : undefined, wiring };
}
