import type { ServerAliasGroup } from './aliases';
import type { ServerLifecycleStep } from './lifecycle-steps';
import type { PastedCommand } from './pasted-command';

export interface SkippedPasteLine {
  readonly line: string;
  /** `session`: it only opens or closes redis-cli. `mode`: redis-cli does the work itself, as with `--scan`. */
  readonly why: 'comment' | 'reply' | 'text' | 'config' | 'shell' | 'session' | 'mode' | 'variable' | 'quote';
  /** Whether the line connects servers, so that the topology will differ from the tutorial's without it. */
  readonly affectsTopology: boolean;
}

/** The content of a pasted text, whatever the topology. */
export interface ParsedPaste {
  readonly commands: readonly PastedCommand[];
  readonly lifecycleSteps: readonly ServerLifecycleStep[];
  readonly skippedLines: readonly SkippedPasteLine[];
  readonly aliasGroups: readonly ServerAliasGroup[];
  /** The most replicas that a master's reply counts. */
  readonly maxShownReplicaCount: number;
  /** Set if nothing was read, because the text exceeds the limits. */
  readonly isTooLarge?: true;
}
