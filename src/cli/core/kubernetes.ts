import type { Command } from 'commander';
import { Failure } from '../../core/model/failure';
import { text } from '../../core/model/text';
import { type PodQuery, PodTopologies } from '../../diagnosis/watch/watch-pods';
import type { CliInvocation } from './invocation';

interface KubernetesOptions {
  readonly namespace?: string;
  readonly selector?: string;
  readonly context?: string;
  readonly readSecrets?: true;
}

/** Lets a command that only reads look at pods. The names of the options are those of kubectl. */
export const withKubernetesOptions = (command: Command): Command =>
  command
    .option('-n, --namespace <name>', 'look at the pods of this Kubernetes namespace instead of Docker')
    .option('-l, --selector <labels>', 'only the topologies of pods with these labels, such as app=redis')
    .option('--context <name>', 'the Kubernetes context (default: as kubectl does)')
    .option('--read-secrets', 'log in with the passwords and certificates that the pods refer to');

/** Undefined unless the user has asked for Kubernetes. @throws Failure */
export function podQueryOf(command: Command): PodQuery | undefined {
  const { namespace, selector, context, readSecrets } = command.opts<KubernetesOptions>();
  if ((namespace ?? selector ?? context) !== undefined)
    return { namespace, selector, context, readsSecrets: readSecrets };
  if (!readSecrets) return undefined;
  throw new Failure(text('{0} is only for pods', '--read-secrets'), {
    next: text('Use {0}.', '--namespace'),
  });
}

/** @throws Failure, Cancelled */
export async function withPodTopologies<T>(
  { app, operation, options }: CliInvocation,
  query: PodQuery,
  callback: (podTopologies: PodTopologies) => Promise<T>,
): Promise<T> {
  if (options.complete) throw new Failure(text('{0} is only for topologies in containers', '--complete'));
  return PodTopologies.withPoller(app, query, operation, callback);
}
