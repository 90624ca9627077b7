import { DEFAULT_IMAGE } from './images/official-images';
import { containsPassword, isSecretName, maskSecrets } from './mask';
import { MAX_MEGABYTES, sentinelCountWarnings } from './sizes';
import { dataNodeCount, nodeCount, type Spec } from './spec';
import { type Text, text } from './text';

/** A problem with a spec. Errors prevent creation, warnings do not. */
export interface SpecProblem {
  readonly field: string;
  readonly severity: 'error' | 'warning';
  readonly message: Text;
}

/** Each node costs a connection and CPU time in every polling round: 1,000 would keep the extension host busy. */
export const MAX_NODES = 100;

/** A sentinel accepts more, but reads its settings as 32-bit numbers when it starts again (sentinel.c, `atoi`). */
const MAX_SENTINEL_SETTING = 2 ** 31 - 1;

/** A replica asks for votes only four node timeouts after its last attempt, which at first is in 1970. */
const MAX_NODE_TIMEOUT_MS = 400_000_000_000;

/** A cluster checks its nodes only every 100 ms. */
export const MIN_NODE_TIMEOUT_MS = 100;

/** The number of characters of a user's line that a problem quotes. */
const MAX_QUOTED_LENGTH = 80;

const truncate = (line: string): string =>
  line.length > MAX_QUOTED_LENGTH ? `${line.slice(0, MAX_QUOTED_LENGTH)}…` : line;

/**
 * All errors and warnings about a spec.
 * @param machines the machines of the Swarm that the topology is to be created on
 */
export function specProblems(
  spec: Spec,
  takenNames: readonly string[],
  machines: readonly string[] = [],
): SpecProblem[] {
  const problems: SpecProblem[] = [];
  const addError = (field: string, what: Text | undefined) =>
    what && problems.push({ field, severity: 'error', message: what });
  const addWarning = (field: string, what: Text) =>
    problems.push({ field, severity: 'warning', message: what });

  const checkMax = (field: string, value: number, max: number): void => {
    if (value > max) addError(field, text('Enter a whole number up to {0}.', String(max)));
  };

  addError('name', topologyNameProblem(spec.name, takenNames));
  addError('image', imageProblem(spec.image));
  if (nodeCount(spec) > MAX_NODES) addError('size', text('At most {0} nodes on one engine.', MAX_NODES));
  else addError('firstPort', portsProblem(spec));
  if (spec.maxmemoryMb !== undefined && !(Number.isInteger(spec.maxmemoryMb) && spec.maxmemoryMb >= 1))
    addError('maxmemoryMb', text('Enter a whole number of MB, at least 1.'));
  checkMax('maxmemoryMb', spec.maxmemoryMb ?? 0, MAX_MEGABYTES);
  if (spec.appRights !== undefined && spec.auth !== 'users')
    addError('appRights', text('This option requires ACL users (“auth”: “users”).'));
  for (const line of spec.extraConfig) addError('extraConfig', extraConfigProblem(line));

  if (spec.shape === 'cluster') {
    if (!Number.isInteger(spec.masters) || spec.masters < 1) addError('masters', text('At least 1 master.'));
    else if (spec.masters < 3 && spec.replicasPerMaster > 0) {
      addWarning('masters', text('With fewer than 3 masters, a cluster cannot fail over automatically.'));
    }
    if (!Number.isInteger(spec.replicasPerMaster) || spec.replicasPerMaster < 0)
      addError('replicasPerMaster', text('Replicas per master: 0 or more.'));
    if (spec.replicasPerMaster === 0 && spec.masters > 1)
      addWarning(
        'replicasPerMaster',
        text('Without replicas, the slots of a master are unavailable while it is stopped.'),
      );
    if (spec.nodeTimeoutMs < MIN_NODE_TIMEOUT_MS)
      addError('nodeTimeoutMs', text('The node timeout must be at least 100 ms.'));
    checkMax('nodeTimeoutMs', spec.nodeTimeoutMs, MAX_NODE_TIMEOUT_MS);
  }
  if (spec.shape === 'replication') {
    if (!Number.isInteger(spec.replicas) || spec.replicas < 0)
      addError('replicas', text('Replicas: 0 or more.'));
  } else if (spec.clients === 'host' && machines.length > 1) {
    addError('clients', text('Clients must run in containers, because the nodes are on several machines.'));
  }
  if (spec.shape === 'sentinel') {
    if (!Number.isInteger(spec.replicas) || spec.replicas < 1)
      addError('replicas', text('At least 1 replica.'));
    if (spec.masterName !== undefined) addError('masterName', masterNameProblem(spec.masterName));
    if (spec.sentinels < 1) addError('sentinels', text('At least 1 sentinel.'));
    if (spec.quorum < 1 || spec.quorum > spec.sentinels)
      addError(
        'quorum',
        text('The quorum must be between 1 and the number of sentinels ({0}).', spec.sentinels),
      );
    for (const what of sentinelCountWarnings(spec.sentinels)) addWarning('sentinels', what);
    if (spec.downAfterMs < 100) addError('downAfterMs', text('Down-after must be at least 100 ms.'));
    if (spec.failoverTimeoutMs < 1000)
      addError('failoverTimeoutMs', text('The failover timeout must be at least 1000 ms.'));
    if (spec.parallelSyncs < 1) addError('parallelSyncs', text('Parallel syncs: at least 1.'));
    for (const field of ['downAfterMs', 'failoverTimeoutMs', 'parallelSyncs'] as const)
      checkMax(field, spec[field], MAX_SENTINEL_SETTING);
    if (spec.sentinels <= MAX_NODES && spec.firstSentinelPort + spec.sentinels - 1 > 65_535)
      addError('firstSentinelPort', text('The last port would be above {0}.', 65_535));
  }
  return problems;
}

/** A spec with its sizes raised to what a new topology needs: removals can leave fewer nodes. */
export function withMinimumNodeCounts(spec: Spec): Spec {
  if (spec.shape === 'cluster') return { ...spec, masters: Math.max(1, spec.masters) };
  return spec.shape === 'sentinel' ? { ...spec, replicas: Math.max(1, spec.replicas) } : spec;
}

/** Why sentinels cannot monitor a master under this name; undefined if they can. The rule is from sentinel.conf. */
export function masterNameProblem(name: string): Text | undefined {
  if (name.length > 128) return text('At most 128 characters.');
  if (/^[\w.-]+$/.test(name)) return undefined;
  return text('A master name consists of letters, digits, periods, hyphens and underscores.');
}

/** In a cluster, the bus port is the port + 10000 and must not exceed 65535 either. */
function portsProblem(spec: Spec): Text | undefined {
  const maxPort = spec.shape === 'cluster' ? 55535 : 65535;
  if (!Number.isInteger(spec.firstPort) || spec.firstPort < 1024)
    return text('Enter a port number of at least 1024.');
  if (spec.firstPort + dataNodeCount(spec) - 1 > maxPort)
    return text('The last port would be above {0}.', maxPort);
  return undefined;
}

/** Directives that the topology sets itself. */
const RESERVED_DIRECTIVES = new Set([
  'port',
  'tls-port',
  'tls-cert-file',
  'tls-key-file',
  'tls-ca-cert-file',
  'tls-auth-clients',
  'tls-replication',
  'tls-cluster',
  'bind',
  'dir',
  'daemonize',
  'pidfile',
  'logfile',
  'replicaof',
  'slaveof',
  'cluster-enabled',
  'cluster-config-file',
  'include',
  'loadmodule',
  'user',
  'aclfile',
  'masteruser',
  'primaryuser',
  'cluster-announce-ip',
  'replica-announce-ip',
  'replica-announce-port',
]);

/** Whether a line sets the node timeout, which the spec's own value replaces once a cluster is formed. */
export const setsNodeTimeout = (line: string): boolean => /^\s*cluster-node-timeout\b/i.test(line);

/** Why an extra configuration line is not allowed; undefined if it is. */
export function extraConfigProblem(line: string): Text | undefined {
  if (/[\r\n\0]/.test(line)) return text('One directive per line.');
  const trimmed = line.trim();
  if (trimmed === '') return undefined;
  const [directive = ''] = trimmed.split(/\s+/);
  // The spec, including these lines and their comments, ends up in labels, topology files and exports.
  if (containsPassword(trimmed) || isSecretName(directive))
    return text(
      '“{0}” would be stored in plain text with the topology. Passwords belong in the option “Password” (in a topology file: “auth”), which keeps them only in the nodes’ own files.',
      truncate(maskSecrets(trimmed)),
    );
  if (trimmed.startsWith('#')) return undefined;
  // Settings of modules are named `module.setting`, or like `search-_numeric-compress`.
  if (!/^[a-z][\w.-]*$/i.test(directive))
    return text('“{0}” is not a configuration directive.', truncate(directive));
  // Text that is copied from a web page may have no-break spaces, which a server takes for part of the name.
  if (/^[^ \t]/.test(trimmed.slice(directive.length)))
    return text('Put an ordinary space after “{0}”.', truncate(directive));
  const name = directive.toLowerCase();
  if (RESERVED_DIRECTIVES.has(name))
    return text('“{0}” is set by Topology Lab, so you cannot set it here.', directive);
  if (setsNodeTimeout(trimmed))
    return text(
      'Set “{0}” with the option “Node timeout” (in a topology file: “nodeTimeoutMs”) instead.',
      directive,
    );
  if (trimmed === directive) return text('“{0}” needs a value.', truncate(directive));
  return undefined;
}

const MAX_TOPOLOGY_NAME_LENGTH = 40;

/**
 * Checks a topology's name. It becomes part of Docker container and volume names, a DNS label, a sentinel master name
 * and a label value, so it must be valid for all of them.
 * @returns the problem, or undefined
 */
export function topologyNameProblem(name: string, takenNames: readonly string[]): Text | undefined {
  if (name === '') return text('A topology needs a name.');
  if (name.length > MAX_TOPOLOGY_NAME_LENGTH)
    return text('At most 40 characters, because the name becomes part of container names.');
  if (!/^[a-z0-9]/.test(name)) return text('The name must start with a lower-case letter or a digit.');
  if (!/^[a-z0-9-]+$/.test(name))
    return text('Use lowercase letters, digits and hyphens only: Docker and Sentinel use this name too.');
  if (name.endsWith('-')) return text('The name must not end with a hyphen.');
  if (takenNames.includes(name)) return text('There is already a topology named {0}.', name);
  return undefined;
}

// The grammar of image references from github.com/distribution/reference.
const PATH_COMPONENT_PATTERN = '[a-z0-9]+(?:(?:\\.|_|__|-+)[a-z0-9]+)*';

const REGISTRY_HOST_PATTERN = '(?:[A-Za-z0-9](?:[A-Za-z0-9.-]*[A-Za-z0-9])?|\\[[0-9a-fA-F:]+\\])(?::[0-9]+)?';

const TAG_PATTERN = '[A-Za-z0-9_][A-Za-z0-9_.-]{0,127}';

const DIGEST_PATTERN = '[a-z0-9]+(?:[+._-][a-z0-9]+)*:[0-9a-fA-F]{32,}';

const IMAGE_REFERENCE = new RegExp(
  `^(?:${REGISTRY_HOST_PATTERN}/)?${PATH_COMPONENT_PATTERN}(?:/${PATH_COMPONENT_PATTERN})*(?::${TAG_PATTERN})?(?:@${DIGEST_PATTERN})?$`,
);

export const EXAMPLE_PRIVATE_IMAGE = 'registry.example:5000/team/valkey:9.1';

/**
 * What is wrong with an image reference such as `redis:8` or `registry.local:5000/team/valkey@sha256:…`; undefined if
 * it is valid.
 */
export function imageProblem(image: string): Text | undefined {
  if (image === '') return text('Enter an image name.');
  if (image.length > 255) return text('At most 255 characters.');
  if (/\s/.test(image)) return text('An image reference has no spaces.');
  if (IMAGE_REFERENCE.test(image)) return undefined;
  if (IMAGE_REFERENCE.test(image.toLowerCase())) return text('Image names are lowercase.');
  return text('Not an image reference. Use something like {0} or {1}.', DEFAULT_IMAGE, EXAMPLE_PRIVATE_IMAGE);
}

/** A name that is not taken: the wanted one, or with the first free number appended. */
export function findFreeName(preferredName: string, takenNames: readonly string[]): string {
  if (!takenNames.includes(preferredName)) return preferredName;
  for (let n = 2; ; n++) if (!takenNames.includes(`${preferredName}-${n}`)) return `${preferredName}-${n}`;
}

/**
 * A name that {@link topologyNameProblem} accepts: the original if it is free, or else with the suffix, and then with a
 * number too. The original is shortened to make room. It may be that of a Compose project, which has laxer rules.
 */
export function findFreeTopologyName(original: string, takenNames: readonly string[], suffix = ''): string {
  const base =
    original
      .toLowerCase()
      .replace(/[^a-z0-9-]+/g, '-')
      .replace(/^-+/, '') || 'topology';
  const endingIn = (ending: string): string =>
    base.slice(0, MAX_TOPOLOGY_NAME_LENGTH - ending.length).replace(/-+$/, '') + ending;
  let name = takenNames.includes(endingIn('')) ? endingIn(suffix) : endingIn('');
  for (let n = 2; takenNames.includes(name); n++) name = endingIn(`${suffix}-${n}`);
  return name;
}
