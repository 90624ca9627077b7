import type { Persistence } from '../spec';
import type { SettingsSavedBeforeRestart, TemporaryChange } from './change-note';
import type { Fault } from './drill-report';

/** What a drill does to a node's container, recorded so that it can be undone. Its settings are noted separately. */
export interface DrillRecord {
  /** Node id. */
  readonly node: string;
  readonly container: string;
  /** Ids of the other nodes that the fault affects. */
  readonly neighbors?: readonly string[];
  readonly fault: Fault;
  /** How the node kept its data, according to its server, which cannot be asked once it is killed. */
  readonly persistence?: Persistence | undefined;
  /** The networks the container was attached to, with its address and aliases there. */
  readonly networks: readonly NetworkAttachment[];
  /** Key prefixes of the drill's clients. */
  readonly keys: readonly string[];
  /** How many processes the container could have before a drill that limits them; -1: any number. */
  readonly processLimit?: number | undefined;
  /** Whether the node is paused where the fault would disconnect it. */
  readonly pausesInstead?: boolean | undefined;
}

interface NetworkAttachment {
  readonly name: string;
  readonly address?: string | undefined;
  readonly aliases?: readonly string[] | undefined;
}

export interface StoredDrill extends DrillRecord {
  /** Changes of the node's settings that are in no note, because an earlier release kept them in this record. */
  readonly unnoted?: {
    readonly changes: readonly TemporaryChange[];
    readonly saved?: SettingsSavedBeforeRestart;
  };
}

/** The record of a drill whose window closed or crashed before the end. */
export interface InterruptedDrill extends StoredDrill {
  /** Id of the container that carries the record in a label. */
  readonly id: string;
}

/** Save points that are never due. Without any, a server accepts writes even if it could not save its data. */
export const NEVER_DUE_SAVE_POINTS = '1000000000 1';

/** Part of every key that a drill's clients write. No other keys are ever deleted. */
export const DRILL_KEY_MARKER = 'redis-topology-lab:drill:';
