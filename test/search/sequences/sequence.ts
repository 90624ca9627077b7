import type { Persistence, TopologyShape } from '../../../src/core/model/spec';
import type { Workload } from './busy/workloads';
import type { Write } from './writes';

export interface Setup {
  readonly shape: TopologyShape;
  readonly image: string;
  readonly origin: 'ours' | 'hand-made';
  /** Of each node of the shard. Node 0 begins as the master. */
  readonly persistence: readonly Persistence[];
  /** A directive that keeps synchronizations out of the container's log. */
  readonly logging?: 'loglevel warning' | 'logfile server.log';
  /** More than the usual one. */
  readonly sentinels?: number;
  /** What two clients write all the time. Without it, the topology is idle except in the steps of a client. */
  readonly workload?: Workload;
  /** The test library creates the topology, and takes all steps of ours for which it has a method. */
  readonly usesLibrary?: true;
}

/** What happens on the master between two commands. Rewrites and snapshots also happen on its replicas if `everywhere`. */
export type Work = Write | { readonly kind: 'rewrite' | 'snapshot'; readonly everywhere: boolean };

/** Without nodes, a command of ours applies to the whole topology. */
export interface OurStep {
  readonly by: 'us';
  /** `restore` takes the last `backup`. `drain` moves all slots away from the master. */
  readonly command:
    | ('stop' | 'start' | 'restart' | 'failover' | 'kill' | 'pause' | 'unpause')
    | ('repair' | 'drain' | 'backup' | 'restore');
  readonly nodes: readonly number[];
  readonly waits?: boolean;
  /** Confirms a repair, a restore, or the promotion of a replica whose master is down. */
  readonly confirms?: boolean;
  /** The command is timed to act so long before the missing master is given up on; after that, if it is negative. */
  readonly beforeElectionMs?: number;
  /** When Ctrl+C is pressed: after so many ms, or as soon as the master's keys are deleted. */
  readonly canceledAfter?: number | 'deletion';
}

export type Step =
  | { readonly by: 'client'; readonly work: readonly Work[] }
  | { readonly by: 'election' }
  | { readonly by: 'time'; readonly ms: number }
  /** The master closes the links to its replicas, as it does with one that is silent for long or too far behind. */
  | { readonly by: 'timeout' }
  | OurStep
  | {
      readonly by: 'docker';
      readonly command: 'stop' | 'start' | 'restart' | 'kill' | 'pause' | 'unpause' | 'rm';
      readonly nodes: readonly number[];
    };

/** Plain data, so that it is the same for every build. */
export interface Sequence {
  readonly seed: number;
  readonly setup: Setup;
  readonly steps: readonly Step[];
}

export function describeSetup(setup: Setup): string {
  const { shape, image, origin, persistence, logging, sentinels, workload, usesLibrary } = setup;
  const optional = [logging, sentinels && `${sentinels} sentinels`, workload && `clients write ${workload}`];
  return [
    `${shape} of ${image}`,
    usesLibrary ? 'from the library' : origin,
    persistence.join('+'),
    ...optional.filter(Boolean),
  ].join(', ');
}

function describeWork(work: Work): string {
  if ('db' in work) return work.db === 0 ? work.kind : `${work.kind}@${work.db}`;
  return work.everywhere ? `${work.kind}-all` : work.kind;
}

export const optionsOf = ({ waits, confirms }: OurStep): string[] => [
  ...(waits ? ['--wait'] : []),
  ...(confirms ? ['--yes'] : []),
];

export function describeStep(step: Step): string {
  if (step.by === 'client') return `[${step.work.map(describeWork).join(' ')}]`;
  if (step.by === 'election') return 'election';
  if (step.by === 'timeout') return 'links time out';
  if (step.by === 'time') return `${step.ms} ms`;
  if (step.by === 'docker') return ['docker', step.command, ...step.nodes].join(' ');
  const command = [step.command, ...step.nodes, ...optionsOf(step)].join(' ');
  const { canceledAfter } = step;
  if (canceledAfter !== undefined)
    return `${command}, canceled after ${canceledAfter === 'deletion' ? 'its deletion' : `${canceledAfter} ms`}`;
  const ms = step.beforeElectionMs;
  if (ms === undefined) return command;
  return `${command}, ${Math.abs(ms)} ms ${ms < 0 ? 'into' : 'before'} an election`;
}
