import { randomBytes } from 'node:crypto';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { SWARM_PREFIX } from '../../../core/docker/endpoint';
import type { ClientLocation } from '../../../core/model/connection-info';
import { Failure } from '../../../core/model/failure';
import { DEFAULT_IMAGE } from '../../../core/model/images/official-images';
import type { Spec, TopologyShape } from '../../../core/model/spec';
import { text } from '../../../core/model/text';
import { parseJson } from '../../../core/model/util/json';
import { withChangedFields } from '../../../topologies/apply/wanted-spec';
import { seedDataFromFields } from '../../../topologies/backup/seed';
import { type PortRequirements, portRequirementsOf } from '../../../topologies/create/wanted-ports';
import { loadTopologyFile } from '../../../topologies/topology-file/load-topology-file';
import {
  normalizeTopologyFields,
  specFromFields,
  type TopologyFields,
} from '../../../topologies/topology-file/topology-fields';
import { type BringUpRequest, withAuthForPassword } from '../../../topologies/up/propose-creation';
import { PASSWORD_OPTIONS_TEXT } from '../../core/arguments/password';
import { UsageError } from '../../core/arguments/usage-error';
import type { CliInvocation } from '../../core/invocation';
import { collectRepeatedOption, parseWholeNumber } from '../../core/options';

/** The clients of a cluster run on this machine, or in containers if its nodes may be on several machines. */
export const defaultClientFields = (shape: unknown, engine = ''): TopologyFields =>
  shape === 'cluster' && !engine.startsWith(SWARM_PREFIX) ? { clients: 'host' } : {};

/**
 * Reads fields into a spec, with {@link defaultClientFields} unless the fields say where the clients run.
 * @param engine the engine that the user asked for
 * @throws Failure that says which field is wrong and why
 */
export function specWithDefaults(fields: TopologyFields, defaultName: string, engine = ''): Spec {
  const { shape = 'replication', ...otherFields } = normalizeTopologyFields(fields);
  return specFromFields({ ...defaultClientFields(shape, engine), ...otherFields, shape }, defaultName);
}

/** A generated name, for a topology that the user never has to refer to. */
export const randomTopologyName = (prefix: string): string => `${prefix}-${randomBytes(4).toString('hex')}`;

export const isRandomTopologyName = (name: string): boolean => /^(?:run|reuse|test)-[\da-f]{8}$/.test(name);

/** Collects the values of `--set`. */
export const collectSetOption = (assignment: string, previous: TopologyFields = {}): TopologyFields => {
  const [, name, value = ''] = /^(\w+)=(.*)$/s.exec(assignment) ?? [];
  if (name === undefined) throw new InvalidArgumentError('Use field=value.');
  const json = parseJson(value);
  // A value that is not JSON is a string, so `--set shape=cluster` works without quotes around cluster.
  return { ...previous, [name]: json === undefined ? value : json };
};

export interface SpecOptions {
  readonly shape?: TopologyShape;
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
    .option('--masters <n>', 'masters of a cluster (default: 3)', parseWholeNumber)
    .option(
      '--replicas <n>',
      'replicas of each master; 0 gives a single server (default: 2; 1 in a cluster)',
      parseWholeNumber,
    )
    .option('--sentinels <n>', 'sentinels (default: 3)', parseWholeNumber)
    .option('--master-name <name>', 'the sentinels’ name for the master (default: that of the topology)')
    .addOption(
      new Option(
        '--clients <location>',
        'where the clients of sentinels or a cluster run (default: host if containers cannot be reached from here, and for a cluster without a file)',
      ).choices(['host', 'containers']),
    )
    .option('--port <port>', 'first port of the data nodes', parseWholeNumber)
    .addOption(
      new Option(
        '--auth <mode>',
        `how clients log in; the password is generated, or given with ${PASSWORD_OPTIONS_TEXT}`,
      ).choices(['none', 'password', 'users']),
    )
    .addOption(new Option('--password', 'the same as --auth password; takes no value').conflicts('auth'))
    .option('--tls', 'accept TLS connections only')
    .option(
      '--seed <path>',
      'an RDB or append-only file, or a folder with them, whose data a new topology starts with; repeatable',
      collectRepeatedOption,
    )
    .option('--set <field=value>', 'any other field of a topology file; repeatable', collectSetOption);

/** The fields that options ask for, and no others. */
export function topologyFieldsFromOptions(options: SpecOptions): TopologyFields {
  const { shape, image, masters, replicas, sentinels, masterName, clients, port, password, auth, tls, set } =
    options;
  return normalizeTopologyFields({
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

export interface CliUpRequest extends BringUpRequest {
  readonly ports: PortRequirements;
  /** The topology file, if one was given, and its fields as the options have changed them. */
  readonly file?: { readonly path: string; readonly fields: TopologyFields };
}

/**
 * The topology that a command's options describe, or that a file describes with the options applied to it.
 * @throws Failure
 */
export async function buildUpRequest(
  command: Command,
  { login, options: { engine } }: Pick<CliInvocation, 'login' | 'options'>,
  source: { readonly name: string } | { readonly file: string },
): Promise<CliUpRequest> {
  if (login?.user !== undefined)
    throw new Failure(text('--user is only for servers that were created elsewhere'), {
      next: text('With --auth users, programs log in as the user “app”.'),
    });
  const password = login?.password;
  const optionFields = topologyFieldsFromOptions(command.opts());
  if ('name' in source) {
    assertOptionsFitShape(command, optionFields);
    const requestedFields = adaptFieldsToShape(optionFields, optionFields.shape);
    return {
      spec: specWithDefaults(withAuthForPassword(requestedFields, password), source.name, engine),
      requestedFields,
      ports: portRequirementsOf(requestedFields),
      password,
      seed: seedDataFromFields(optionFields),
    };
  }
  const { fields, spec, uriHash } = await loadTopologyFile(source.file);
  const shape = optionFields.shape ?? spec.shape;
  const requestedOptionFields = adaptFieldsToShape(optionFields, shape);
  // `up` creates the same as the editor does; `run` knows where its client is.
  const clientFields = command.name() === 'run' ? defaultClientFields(shape, engine) : {};
  const mergedFields = withAuthForPassword(
    { ...clientFields, ...withChangedFields({ spec, fields }, requestedOptionFields) },
    password,
  );
  return {
    spec: specFromFields(mergedFields, spec.name),
    requestedFields: requestedOptionFields,
    ports: portRequirementsOf(requestedOptionFields, fields),
    fileUriHash: uriHash,
    password,
    seed: seedDataFromFields(mergedFields, 'seed' in optionFields ? undefined : source.file),
    file: { path: source.file, fields: mergedFields },
  };
}

/** The options that only one shape has. */
const REQUIRED_SHAPE_BY_OPTION = {
  masters: 'cluster',
  sentinels: 'sentinel',
  masterName: 'sentinel',
} as const;

/** @throws UsageError */
function assertOptionsFitShape(command: Command, { shape }: TopologyFields): void {
  for (const option of command.options) {
    const requiredShape =
      REQUIRED_SHAPE_BY_OPTION[option.attributeName() as keyof typeof REQUIRED_SHAPE_BY_OPTION];
    const value: unknown = command.getOptionValue(option.attributeName());
    if (!requiredShape || value === undefined || shape === requiredShape) continue;
    const flags = ['--shape', requiredShape, `${option.long}`, String(value)];
    // The arguments of a user's program may hold secrets.
    const example =
      command.name() === 'run' ? ['run', ...flags, '--', 'npm', 'test'] : ['up', ...command.args, ...flags];
    throw new UsageError(text('{0} needs --shape {1}', `${option.long}`, requiredShape), {
      exampleArgs: example,
    });
  }
}

/** In a cluster, --replicas replaces a file's `replicasPerMaster`. */
export function adaptFieldsToShape(fields: TopologyFields, shape: unknown): TopologyFields {
  const { replicas, ...otherFields } = fields;
  return shape === 'cluster' && replicas !== undefined
    ? { replicasPerMaster: replicas, ...otherFields }
    : fields;
}
