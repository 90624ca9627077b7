// The commands that we print for servers in pods. We never run them.
import { isBelow } from '../../core/model/observed/evidence';
import type { PodFacts } from '../../core/model/observed/pod-facts';
import { shellLine } from '../../core/model/quoting';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';

/** Only a command that reads input gets `-i`: with it, kubectl would swallow the lines that are pasted after it. */
export const execLine = ({ kubectl, name, container }: PodFacts, readsInput = false): string =>
  shellLine(...kubectl, 'exec', ...(readsInput ? ['-i'] : []), name, '-c', container, '--');

/**
 * Runs the client in a server's own container; the words of a command follow. The password is taken from the container,
 * or else from REDISCLI_AUTH through standard input, so that it is in no argument list.
 */
export function podClientLine(
  pod: PodFacts,
  { evidence }: NodeSnapshot,
  client: readonly string[],
  readsInput = false,
): string {
  const { options = [], needsPassword, passwordInPod } = evidence?.client ?? {};
  const words = [...client, ...options];
  if (passwordInPod)
    return `${execLine(pod, readsInput)} ${shellLine('sh', '-c', `REDISCLI_AUTH=${passwordInPod} exec "$@"`, 'sh', ...words)}`;
  if (!needsPassword) return `${execLine(pod, readsInput)} ${shellLine(...words)}`;
  const input = `{ printf '%s\\n' "$REDISCLI_AUTH";${readsInput ? ' cat;' : ''} }`;
  const script = 'IFS= read -r REDISCLI_AUTH; export REDISCLI_AUTH; exec "$@"';
  return `${input} | ${execLine(pod, true)} ${shellLine('sh', '-c', script, 'sh', ...words)}`;
}

/** Sets a variable to the password of a master, from its container; undefined if none has it there. */
export function fetchPassword(variable: string, masters: readonly NodeSnapshot[]): string | undefined {
  for (const { pod, evidence } of masters) {
    const word = evidence?.client?.passwordInPod;
    if (pod && word) return `${variable}=$(${execLine(pod)} ${shellLine('sh', '-c', `printf %s ${word}`)})`;
  }
  return undefined;
}

export const logLine = ({ kubectl, name, container, waitsFor }: PodFacts, ...options: string[]): string =>
  shellLine(...kubectl, 'logs', name, '-c', waitsFor ?? container, '--tail', '50', ...options);

export const describeLine = ({ kubectl, name }: PodFacts): string =>
  shellLine(...kubectl, 'describe', 'pod', name);

/** @param value undefined removes the label */
export const labelLine = ({ kubectl, name }: PodFacts, label: string, value: string | undefined): string =>
  shellLine(
    ...kubectl,
    'label',
    'pod',
    name,
    ...(value === undefined ? [`${label}-`] : [`${label}=${value}`, '--overwrite']),
  );

/** @param patch for a strategic merge, unless it is a list of JSON Patch operations */
export const patchServiceLine = ({ kubectl }: PodFacts, service: string, patch: object): string =>
  shellLine(
    ...kubectl,
    'patch',
    'service',
    service,
    ...(Array.isArray(patch) ? ['--type', 'json'] : []),
    '-p',
    JSON.stringify(patch),
  );

export const scaleLine = ({ kubectl, owner = '' }: PodFacts, replicas: number): string =>
  shellLine(...kubectl, 'scale', 'statefulset', owner, '--replicas', String(replicas));

/** What may undo commands that are sent to the servers of pods. Undefined if nothing is known to. */
export function whatUndoes(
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
    pod?.lastingFolders.some((folder) => isBelow(evidence?.settings?.dir ?? '', folder)),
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
