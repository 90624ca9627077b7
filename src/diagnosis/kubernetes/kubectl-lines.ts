// The commands that we print for servers in pods. We never run them.

import type { PodFacts } from '../../core/model/observed/pod-facts';
import { shellCommandLine } from '../../core/model/quoting';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { isWithinPath } from '../../core/model/util/is-within-path';

/** Only a command that reads input gets `-i`: with it, kubectl would swallow the lines that are pasted after it. */
export const kubectlExecLine = ({ kubectl, name, container }: PodFacts, readsInput = false): string =>
  shellCommandLine(...kubectl, 'exec', ...(readsInput ? ['-i'] : []), name, '-c', container, '--');

/**
 * A shell line that runs the client in a server's own container; the arguments of a command follow. The password is
 * taken from the container, or else from REDISCLI_AUTH through standard input, so that it is in no argument list.
 */
export function redisCliInPodLine(
  pod: PodFacts,
  { evidence }: NodeSnapshot,
  client: readonly string[],
  readsInput = false,
): string {
  const { redisCliOptions: options = [], needsPassword, passwordInPod } = evidence?.cliAccess ?? {};
  const args = [...client, ...options];
  if (passwordInPod)
    return `${kubectlExecLine(pod, readsInput)} ${shellCommandLine('sh', '-c', `REDISCLI_AUTH=${passwordInPod} exec "$@"`, 'sh', ...args)}`;
  if (!needsPassword) return `${kubectlExecLine(pod, readsInput)} ${shellCommandLine(...args)}`;
  const input = `{ printf '%s\\n' "$REDISCLI_AUTH";${readsInput ? ' cat;' : ''} }`;
  const script = 'IFS= read -r REDISCLI_AUTH; export REDISCLI_AUTH; exec "$@"';
  return `${input} | ${kubectlExecLine(pod, true)} ${shellCommandLine('sh', '-c', script, 'sh', ...args)}`;
}

/**
 * A shell line that sets a variable to the password of a master, from its container; undefined if no master has it
 * there.
 */
export function passwordFromPodLine(variable: string, masters: readonly NodeSnapshot[]): string | undefined {
  for (const { pod, evidence } of masters) {
    const passwordExpression = evidence?.cliAccess?.passwordInPod;
    if (pod && passwordExpression)
      return `${variable}=$(${kubectlExecLine(pod)} ${shellCommandLine('sh', '-c', `printf %s ${passwordExpression}`)})`;
  }
  return undefined;
}

export const kubectlLogsLine = (
  { kubectl, name, container, pendingInitContainer }: PodFacts,
  ...options: string[]
): string =>
  shellCommandLine(
    ...kubectl,
    'logs',
    name,
    '-c',
    pendingInitContainer ?? container,
    '--tail',
    '50',
    ...options,
  );

export const kubectlDescribeLine = ({ kubectl, name }: PodFacts): string =>
  shellCommandLine(...kubectl, 'describe', 'pod', name);

/** @param value undefined removes the label */
export const kubectlLabelLine = (
  { kubectl, name }: PodFacts,
  label: string,
  value: string | undefined,
): string =>
  shellCommandLine(
    ...kubectl,
    'label',
    'pod',
    name,
    ...(value === undefined ? [`${label}-`] : [`${label}=${value}`, '--overwrite']),
  );

/** @param patch for a strategic merge, unless it is a list of JSON Patch operations */
export const kubectlPatchServiceLine = ({ kubectl }: PodFacts, service: string, patch: object): string =>
  shellCommandLine(
    ...kubectl,
    'patch',
    'service',
    service,
    ...(Array.isArray(patch) ? ['--type', 'json'] : []),
    '-p',
    JSON.stringify(patch),
  );

export const kubectlScaleLine = ({ kubectl, owner = '' }: PodFacts, replicas: number): string =>
  shellCommandLine(...kubectl, 'scale', 'statefulset', owner, '--replicas', String(replicas));

/**
 * Warns of an operator or a pod restart that may undo commands sent to the servers of pods. Undefined if nothing is
 * known to undo them.
 */
export function describePodUndoRisk(
  commands: readonly string[],
  { nodes, shape }: TopologySnapshot,
): Text | undefined {
  const operator = nodes.find(({ pod }) => pod?.operator)?.pod?.operator;
  if (!commands.some((command) => /-cli /.test(command)) || !nodes.some(({ pod }) => pod)) return undefined;
  if (operator)
    return text(
      '{0} manages these pods, and may undo this. If it does, change its resource instead.',
      operator,
    );
  const keepsState = nodes.every(({ pod, evidence }) =>
    pod?.lastingFolders.some((folder) => isWithinPath(evidence?.settings?.dir ?? '', folder)),
  );
  // Cluster nodes save their state by themselves.
  if (!commands.some((command) => /REPLICAOF|CONFIG SET|ACL SETUSER|SENTINEL /.test(command)))
    return keepsState || shape !== 'cluster'
      ? undefined
      : text('A new pod forgets its cluster unless the folder with nodes.conf is on a persistent volume.');
  return text(
    'A restart of a pod can undo this, so make the same change in the manifest or the chart’s values.',
  );
}
