import type { Persistence, Shape } from '../../../src/domain/spec';
import type { Write } from './writes';

export interface Setup {
  readonly shape: Shape;
  readonly image: string;
  readonly origin: 'ours' | 'hand-made';
  /** Of each node of the shard. Node 0 begins as the master. */
  readonly persistence: readonly Persistence[];
  /** A directive that keeps synchronizations out of the container's log. */
  readonly logging?: 'loglevel warning' | 'logfile server.log';
}

/** What happens on the master between two commands. Rewrites and snapshots also happen on its replicas if `everywhere`. */
export type Work = Write | { readonly kind: 'rewrite' | 'snapshot'; readonly everywhere: boolean };

/** Without nodes, a command of ours applies to the whole topology. */
export type Step =
  | { readonly by: 'client'; readonly work: readonly Work[] }
  | { readonly by: 'election' }
  | {
      readonly by: 'us';
      readonly command: 'stop' | 'start' | 'restart' | 'failover';
      readonly nodes: readonly number[];
      readonly waits?: boolean;
    }
  | {
      readonly by: 'docker';
      readonly command: 'stop' | 'start' | 'restart' | 'kill';
      readonly nodes: readonly number[];
    };

/** Plain data, so that it is the same for every build. */
export interface Sequence {
  readonly seed: number;
  readonly setup: Setup;
  readonly steps: readonly Step[];
}

export function describeSetup({ shape, image, origin, persistence, logging }: Setup): string {
  return [`${shape} of ${image}`, origin, persistence.join('+'), ...(logging ? [logging] : [])].join(', ');
}

function describeWork(work: Work): string {
  if ('db' in work) return work.db === 0 ? work.kind : `${work.kind}@${work.db}`;
  return work.everywhere ? `${work.kind}-all` : work.kind;
}

export function describeStep(step: Step): string {
  if (step.by === 'client') return `[${step.work.map(describeWork).join(' ')}]`;
  if (step.by === 'election') return 'election';
  if (step.by === 'docker') return ['docker', step.command, ...step.nodes].join(' ');
  return [step.command, ...step.nodes, ...(step.waits ? ['--wait'] : [])].join(' ');
}
