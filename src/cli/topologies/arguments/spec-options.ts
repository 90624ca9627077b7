import { randomBytes } from 'node:crypto';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { SWARM } from '../../../core/docker/connection/endpoint';
import type { ClientLocation } from '../../../core/model/connection-info';
import { Failure } from '../../../core/model/failure';
import { DEFAULT_IMAGE } from '../../../core/model/images/official-images';
import type { Shape, Spec } from '../../../core/model/spec';
import { text } from '../../../core/model/text';
import { parseJson } from '../../../core/model/util/json';
import { changedFields } from '../../../topologies/apply/wanted-spec';
import { seedOf } from '../../../topologies/backup/seed';
import { type UpRequest, withChosenPassword } from '../../../topologies/create/propose-creation';
import { type PortNeeds, portNeeds } from '../../../topologies/create/wanted-ports';
import { loadTopologyFile } from '../../../topologies/topology-file/load-topology-file';
import {
  normalizeFields,
  specFromFields,
  type TopologyFields,
} from '../../../topologies/topology-file/topology-fields';
import { UsageError } from '../../core/arguments/usage-error';
import type { Invocation } from '../../core/invocation';
import { repeated, whole } from '../../core/options';
import { PASSWORD_SOURCES } from './password';

/** The clients of a cluster run on this machine, or in containers if its nodes may be on several machines. */
export const usualClients = (shape: unknown, engine = ''): TopologyFields =>
  shape === 'cluster' && !engine.startsWith(SWARM) ? { clients: 'host' } : {};

/**
 * Reads fields into a spec, with {@link usualClients} unless they say otherwise.
 * @param engine as asked for
 * @throws Failure that says which field is wrong and why
 */
export function specOf(fields: TopologyFields, defaultName: string, engine = ''): Spec {
  const { shape = 'replication', ...others } = normalizeFields(fields);
  return specFromFields({ ...usualClients(shape, engine), ...others, shape }, defaultName);
}

/** A name for a topology that nobody has to know. */
export const randomName = (prefix: string): string => `${prefix}-${randomBytes(4).toString('hex')}`;

export const isRandomName = (name: string): boolean => /^(?:run|reuse|test)-[\da-f]{8}$/.test(name);

/** Collects the values of `--set`. */
export const field = (given: string, before: TopologyFields = {}): TopologyFields => {
  const [, name, value = ''] = /^(\w+)=(.*)$/s.exec(given) ?? [];
  if (name === undefined) throw new InvalidArgumentError('Use field=value.');
  const json = parseJson(value);
  // What is not JSON is a string, so `--set shape=cluster` works without quotes around cluster.
  return { ...before, [name]: json === undefined ? value : json };
};

export interface SpecOptions {
  readonly shape?: Shape;
  readonly image?: string;
  readonly masters?: number;
  readonly replicas?: number;
  readonly sentinels?: number;
  readonly masterName?: string;
  readonly clients?: ClientLocation;
  readonly auth?: Spec['auth'];
  readonly port?: number;
  readonly password?: true;
  readonly tls?: true;
  readonly seed?: readonly string[];
  readonly set?: TopologyFields;
}

/** Adds the options that describe a topology to create. */
export const withSpecOptions = (command: Command): Command =>
  command
    .addOption(
      new Option('-s, --shape <shape>', 'kind of topology (default: replication)').choices([
        'replication',
        'sentinel',
        'cluster',
      ]),
    )
    .option('-i, --image <image>', `Redis or Valkey image (default: ${DEFAULT_IMAGE})`)
    .option('--masters <n>', 'masters of a cluster (default: 3)', whole)
    .option(
      '--replicas <n>',
      'replicas of each master; 0 gives a single server (default: 2; 1 in a cluster)',
      whole,
    )
    .option('--sentinels <n>', 'sentinels (default: 3)', whole)
    .option('--master-name <name>', 'the sentinels’ name for the master (default: that of the topology)')
    .addOption(
      new Option(
        '--clients <location>',
        'where the clients of sentinels or a cluster run (default: host if containers cannot be reached from here, and for a cluster without a file)',
      ).choices(['host', 'containers']),
    )
    .option('--port <port>', 'first port of the data nodes', whole)
    .addOption(
      new Option(
        '--auth <mode>',
        `how clients log in; the password is generated, or given with ${PASSWORD_SOURCES}`,
      ).choices(['none', 'password', 'users']),
    )
    .addOption(new Option('--password', 'the same as --auth password; takes no value').conflicts('auth'))
    .option('--tls', 'accept TLS connections only')
    .option(
      '--seed <path>',
      'an RDB or append-only file, or a folder with them, whose data a new topology starts with; repeatable',
      repeated,
    )
    .option('--set <field=value>', 'any other field of a topology file; repeatable', field);

/** The fields that options ask for, and no others. */
export function fieldsOf(options: SpecOptions): TopologyFields {
  const { shape, image, masters, replicas, sentinels, masterName, clients, port, password, auth, tls, set } =
    options;
  return normalizeFields({
    shape,
    image,
    masters,
    replicas,
    sentinels,
    masterName,
    clients,
    tls,
    firstPort: port,
    seed: options.seed,
    auth: auth ?? (password && 'password'),
    ...set,
  });
}

export interface CommandRequest extends UpRequest {
  readonly ports: PortNeeds;
  /** The topology file, if one was given, and its fields as the options have changed them. */
  readonly file?: { readonly path: string; readonly fields: TopologyFields };
}

/** The topology that a command's options describe, or that a file describes with what they change. @throws Failure */
export async function requestOf(
  command: Command,
  { login, options: { engine } }: Pick<Invocation, 'login' | 'options'>,
  source: { readonly name: string } | { readonly file: string },
): Promise<CommandRequest> {
  if (login?.user !== undefined)
    throw new Failure(text('--user is only for servers that were created elsewhere'), {
      next: text('With --auth users, programs log in as the user “app”.'),
    });
  const password = login?.password;
  const given = fieldsOf(command.opts());
  if ('name' in source) {
    assertShape(command, given);
    const asked = forShape(given, given.shape);
    return {
      spec: specOf(withChosenPassword(asked, password), source.name, engine),
      asked,
      ports: portNeeds(asked),
      password,
      seed: seedOf(given),
    };
  }
  const { fields, spec, mark } = await loadTopologyFile(source.file);
  const shape = given.shape ?? spec.shape;
  const asked = forShape(given, shape);
  // `up` creates the same as the editor does; `run` knows where its client is.
  const clients = command.name() === 'run' ? usualClients(shape, engine) : {};
  const all = withChosenPassword({ ...clients, ...changedFields({ spec, fields }, asked) }, password);
  return {
    spec: specFromFields(all, spec.name),
    asked,
    ports: portNeeds(asked, fields),
    mark,
    password,
    seed: seedOf(all, 'seed' in given ? undefined : source.file),
    file: { path: source.file, fields: all },
  };
}

/** The options that only one shape has. */
const NEEDED_SHAPES = { masters: 'cluster', sentinels: 'sentinel', masterName: 'sentinel' } as const;

/** @throws UsageError */
function assertShape(command: Command, { shape }: TopologyFields): void {
  for (const option of command.options) {
    const needed = NEEDED_SHAPES[option.attributeName() as keyof typeof NEEDED_SHAPES];
    const value: unknown = command.getOptionValue(option.attributeName());
    if (!needed || value === undefined || shape === needed) continue;
    const flags = ['--shape', needed, `${option.long}`, String(value)];
    // The arguments of a user's program may hold secrets.
    const example =
      command.name() === 'run' ? ['run', ...flags, '--', 'npm', 'test'] : ['up', ...command.args, ...flags];
    throw new UsageError(text('{0} needs --shape {1}', `${option.long}`, needed), { example });
  }
}

/** In a cluster, --replicas replaces a file's `replicasPerMaster`. */
export function forShape(fields: TopologyFields, shape: unknown): TopologyFields {
  const { replicas, ...others } = fields;
  return shape === 'cluster' && replicas !== undefined ? { replicasPerMaster: replicas, ...others } : fields;
}
