import * as z from 'zod/mini';
import { DEFAULT_IMAGE } from '../../core/model/images/official-images';
import { CLIENT_ORIGINS } from '../../core/model/observed/client-access';
import type { Text } from '../../core/model/text';
import { FAULT_DESCRIPTIONS, FAULT_NAMES } from '../../drills/faults/fault-names';
import { DEFAULT_HOLD_LIMIT_MS, MAX_HOLD_LIMIT_MS } from '../../drills/faults/fault-options';
import {
  normalizeTopologyFields,
  truncateAtMaxProblems,
} from '../../topologies/topology-file/topology-fields';
import { SHAPE_NAMES, topologySchema } from '../../topologies/topology-file/topology-schema';
import { interpretUnknownToolArguments, invalidToolInputFailure, quoteNames } from './unknown-arguments';

const withDescription = <T extends z.ZodMiniType>(type: T, description: string): T =>
  type.check(z.describe(description));

const optionalField = <T extends z.ZodMiniType>(type: T, description: string): z.ZodMiniOptional<T> =>
  z.optional(withDescription(type, description));

const topologyField = withDescription(
  z.string(),
  'Name or id of the topology, as returned by redisTopology_list.',
);

const acceptLossField = optionalField(
  z.boolean(),
  'Only if an earlier call was refused because data would be lost, and the user has accepted that loss.',
);

const podFields = {
  namespace: optionalField(
    z.string(),
    'A Kubernetes namespace, to look at its pods instead of Docker. They are only read.',
  ),
  selector: optionalField(z.string(), 'With a namespace: a label selector, such as app=redis.'),
  kubeContext: optionalField(
    z.string(),
    'With a namespace: the Kubernetes context; default: the current one.',
  ),
  readSecrets: optionalField(
    z.boolean(),
    'With a namespace, and only if the user has agreed: log in with the Secrets that the pods refer to. They are never returned.',
  ),
};

/** The input of each tool. The schemas in package.json are generated from these. */
export const TOOL_INPUT_SCHEMAS = {
  list: z.object(podFields),
  read: z.object({
    topology: topologyField,
    library: optionalField(
      z.string(),
      'To also get the environment variables and code with which a program on this machine connects: a client library, such as ioredis, node-redis, redis-py, go-redis, jedis or lettuce. Not for pods.',
    ),
    client: optionalField(
      z.enum(CLIENT_ORIGINS),
      "Where the user's program runs, to get the cure for that place: on this machine (host), in a container beside the servers, or on another machine (remote). Default: the first place that fails.",
    ),
    ...podFields,
  }),
  lint: z.object({
    path: withDescription(z.string(), 'Absolute path of a Compose file, or of a folder to search for them.'),
    files: optionalField(
      z.array(z.string()),
      'Instead of a search: the files of one project, as for “docker compose -f”, from the folder in path.',
    ),
    envFiles: optionalField(z.array(z.string()), 'Absolute paths of files with variables, instead of .env.'),
    profiles: optionalField(z.array(z.string()), 'The Compose profiles to enable.'),
    ignore: optionalField(z.array(z.string()), 'Ids of rules whose problems the user has accepted.'),
  }),
  create: z.strictObject({
    ...topologySchema.shape,
    name: withDescription(z.string(), 'Lowercase letters, digits and hyphens; must not be in use.'),
    image: optionalField(z.string(), `A Redis or Valkey image; default ${DEFAULT_IMAGE}.`),
    seed: optionalField(
      z.array(z.string()),
      'Absolute paths of RDB or append-only files, or of folders with them, whose data it starts with.',
    ),
    engine: optionalField(
      z.string(),
      'Name of the Docker engine, as returned by redisTopology_list; default: the current one.',
    ),
  }),
  apply: z.strictObject({
    topology: topologyField,
    ...z.omit(topologySchema, { name: true, firstPort: true, firstSentinelPort: true, seed: true }).shape,
    shape: optionalField(
      z.enum(SHAPE_NAMES),
      'Only replication can become sentinel in place; other changes need copyTo.',
    ),
    maxmemoryMb: optionalField(
      z.int().check(z.gte(0)),
      'Memory limit of each data node, in MB; 0 for no limit.',
    ),
    extraConfig: optionalField(
      z.array(z.string()),
      'All extra configuration lines of the data nodes; they replace the current ones. No secrets.',
    ),
    copyTo: optionalField(
      z.string(),
      'Leaves the topology as it is, and creates a changed one of this name with a copy of its data. Needed for auth, appRights, tls and masterName.',
    ),
    acceptLoss: acceptLossField,
  }),
  failOver: z.object({
    topology: topologyField,
    node: optionalField(
      z.string(),
      'Name of the replica to promote, or of the master to fail over to its most up-to-date replica. Required for a cluster, where it selects the shard.',
    ),
    acceptLoss: acceptLossField,
  }),
  drill: z.object({
    topology: topologyField,
    node: optionalField(z.string(), 'Name of the node; by default the first master.'),
    fault: optionalField(z.enum(FAULT_NAMES), FAULT_DESCRIPTIONS),
    holdSeconds: optionalField(
      z.number().check(z.gte(0), z.lte(MAX_HOLD_LIMIT_MS / 1000)),
      `How long the user's connected programs get to move to the new master before the fault is undone; default ${DEFAULT_HOLD_LIMIT_MS / 1000}.`,
    ),
  }),
  reshard: z.object({
    topology: topologyField,
    how: withDescription(
      z.enum(['move', 'drain', 'rebalance']),
      'move: a number of slots to one master (needs to and slots). drain: all slots of one master (from) to the others. rebalance: an even share for every master, including new ones.',
    ),
    from: optionalField(
      z.array(z.string()),
      'Names of masters. move: the masters to take slots from, default all others. drain: exactly the one to drain.',
    ),
    to: optionalField(z.string(), 'move: name of the master that receives the slots.'),
    slots: optionalField(z.int().check(z.gte(1), z.lte(16_384)), 'move: how many slots.'),
    acceptLoss: acceptLossField,
  }),
  repair: z.object({
    topology: topologyField,
    finding: optionalField(
      z.string(),
      'Id of the finding, exactly as redisTopology_read lists it. Omit it to repair all.',
    ),
    strategy: optionalField(
      z.string(),
      'Only if an earlier call returned several strategies: the name of one. Ask the user which.',
    ),
    acceptLoss: acceptLossField,
  }),
  remove: z.object({ topology: topologyField }),
};

export type ToolName = keyof typeof TOOL_INPUT_SCHEMAS;

export type ToolInput<Name extends ToolName> = z.output<(typeof TOOL_INPUT_SCHEMAS)[Name]>;

export interface ToolJsonSchema {
  readonly type: 'object';
  readonly properties: Record<string, object>;
  readonly required: string[];
}

/** A tool's input as JSON Schema, with only the keywords that every model provider accepts. */
export function toolJsonSchemaOf(name: ToolName): ToolJsonSchema {
  const { properties = {}, required = [] } = z.toJSONSchema(TOOL_INPUT_SCHEMAS[name], {
    override({ jsonSchema }) {
      if (jsonSchema.maximum === Number.MAX_SAFE_INTEGER) delete jsonSchema.maximum;
    },
  });
  return { type: 'object', properties: properties as ToolJsonSchema['properties'], required };
}

/**
 * Validates the input that an assistant sent.
 * @returns the input, and notes on the arguments that the tool does not know
 * @throws Failure that names every wrong field
 */
export function parseToolInputWithNotes<Name extends ToolName>(
  name: Name,
  rawInput: object | undefined,
): { readonly input: ToolInput<Name>; readonly notes: readonly Text[] } {
  // Some models send null for what they omit.
  const withoutNulls = Object.fromEntries(
    Object.entries(rawInput ?? {})
      .filter(([, value]) => value !== null)
      .map(([field, value]) => [field, Array.isArray(value) ? truncateAtMaxProblems(value) : value]),
  );
  const { input, notes } =
    name === 'create' || name === 'apply'
      ? { input: normalizeTopologyFields(withoutNulls), notes: [] }
      : interpretUnknownToolArguments(withoutNulls, Object.keys(TOOL_INPUT_SCHEMAS[name].shape));
  const { data, error } = TOOL_INPUT_SCHEMAS[name].safeParse(input, { reportInput: true });
  if (!error) return { input: data as ToolInput<Name>, notes };
  throw invalidToolInputFailure(error.issues.map(describeIssue).join('; '));
}

/** Like {@link parseToolInputWithNotes}, without the notes. */
export const parseToolInput = <Name extends ToolName>(
  name: Name,
  rawInput: object | undefined,
): ToolInput<Name> => parseToolInputWithNotes(name, rawInput).input;

/** Describes an issue for the assistant, and so in English. */
function describeIssue(issue: z.core.$ZodIssue): string {
  const field = `“${issue.path.join('.')}”`;
  if (issue.input === undefined) return `${field} is missing`;
  switch (issue.code) {
    case 'unrecognized_keys':
      return `there is no field ${quoteNames(issue.keys)}`;
    case 'invalid_value':
      return `${field} is not one of ${issue.values.join(', ')}`;
    case 'invalid_type':
      return `${field} must be of type ${issue.expected}`;
    case 'too_small':
      return `${field} must be at least ${issue.minimum}`;
    case 'too_big':
      return `${field} must be at most ${issue.maximum}`;
    default:
      return `${field} is not valid`;
  }
}
