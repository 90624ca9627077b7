import { containsPassword } from '../model/mask';
import { APP_RIGHTS, type Spec, type TopologyShape } from '../model/spec';
import { type Guard, isNumber, isString, listOf, objectWith, oneOf, optional } from '../model/util/guards';
import { isRecord, parseJson } from '../model/util/json';
import {
  extraConfigProblem,
  imageProblem,
  masterNameProblem,
  setsNodeTimeout,
  topologyNameProblem,
} from '../model/validate-spec';

const SHAPES: readonly unknown[] = ['replication', 'sentinel', 'cluster'] satisfies TopologyShape[];

export const isShape = (value: unknown): value is TopologyShape => SHAPES.includes(value);

/**
 * Reads the spec from a label's JSON. Returns undefined unless it is valid for the shape: callers rely on its fields
 * being present, and on nothing reaching a file or command that the user could not have asked for. Never throws.
 */
export function parseStoredSpec(json: string | undefined, shape: TopologyShape): Spec | undefined {
  const value = parseJson(json);
  // Version 1.0 accepted some passwords as extra configuration lines. Servers have the topology's own password without
  // them, and from here they would reach files, exports, and the labels of new nodes. It also accepted a node timeout,
  // which had no effect.
  if (isRecord(value) && Array.isArray(value.extraConfig))
    value.extraConfig = value.extraConfig.filter(
      (line) => typeof line !== 'string' || !(containsPassword(line) || setsNodeTimeout(line)),
    );
  return isSpec(value, shape) ? value : undefined;
}

const NUMERIC_FIELDS: Readonly<Record<TopologyShape, readonly string[]>> = {
  replication: ['replicas'],
  sentinel: [
    'replicas',
    'sentinels',
    'quorum',
    'firstSentinelPort',
    'downAfterMs',
    'failoverTimeoutMs',
    'parallelSyncs',
  ],
  cluster: ['masters', 'replicasPerMaster', 'nodeTimeoutMs'],
};

const hasNoProblem =
  (findProblem: (value: string) => unknown): Guard =>
  (value) =>
    isString(value) && findProblem(value) === undefined;

const hasCommonFields = objectWith({
  name: hasNoProblem((name) => topologyNameProblem(name, [])),
  image: hasNoProblem(imageProblem),
  auth: oneOf(['none', 'password', 'users']),
  appRights: optional(oneOf(APP_RIGHTS)),
  tls: optional(oneOf([true])),
  clients: optional(oneOf(['host', 'containers'])),
  masterName: optional(hasNoProblem(masterNameProblem)),
  persistence: oneOf(['none', 'aof', 'rdb']),
  maxmemoryMb: optional(isNumber),
  extraConfig: listOf(hasNoProblem(extraConfigProblem)),
  firstPort: isNumber,
});

const isSpec = (value: unknown, shape: TopologyShape): value is Spec =>
  hasCommonFields(value) &&
  value.shape === shape &&
  NUMERIC_FIELDS[shape].every((field) => isNumber(value[field]));
