import type { AliasFact } from './aliases';
import type { TutorialInterruption } from './interruptions';
import type { PastedCommand } from './pasted-command';

export interface LeftOutLine {
  readonly line: string;
  /** `session`: it only opens or closes redis-cli. `mode`: redis-cli does the work itself, as with `--scan`. */
  readonly why: 'comment' | 'reply' | 'text' | 'config' | 'shell' | 'session' | 'mode' | 'variable' | 'quote';
  /** Whether the line connects servers, so that the topology will differ from the tutorial's without it. */
  readonly matters: boolean;
}

/** The content of a pasted text, whatever the topology. */
export interface Paste {
  readonly commands: readonly PastedCommand[];
  readonly interruptions: readonly TutorialInterruption[];
  readonly leftOut: readonly LeftOutLine[];
  readonly facts: readonly AliasFact[];
  /** The most replicas that a master's reply counts. */
  readonly replicaCount: number;
  /** Set if nothing was read, because the text exceeds the limits. */
  readonly isTooLarge?: true;
}
