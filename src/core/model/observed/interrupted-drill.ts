import type { Persistence } from '../spec';
import type { DrillSettings, Fault } from './drill-report';

/** The part of a drill's stored record that faults need to be undone. */
export interface Remembered {
  /** The node's settings for its memory before a drill that fills it. */
  readonly memory?: MemorySettings | undefined;
  /** The settings that matter for snapshots before a drill that makes one fail. */
  readonly saving?: SaveSettings | undefined;
}

/** The values of `maxmemory` and `maxmemory-policy`. */
export interface MemorySettings {
  readonly limit: string;
  readonly policy: string;
}

/** What a server needs to save its data, and to refuse writes if it cannot. */
export interface SaveSettings {
  /** The value of `save`. */
  readonly points: string;
  /** How many processes the container may have; -1: any number. */
  readonly processes: number;
}

/** What a drill does to a node, recorded so that it can be undone. */
export interface DrillRecord extends Remembered {
  /** Node id. */
  readonly node: string;
  readonly container: string;
  /** Ids of the other nodes that the fault affects. */
  readonly neighbors?: readonly string[];
  readonly fault: Fault;
  /** How the node kept its data, according to its server, which cannot be asked once it is killed. */
  readonly persistence?: Persistence | undefined;
  /** The networks the container was attached to, with its address and aliases there. */
  readonly networks: readonly NetworkPlace[];
  /** Key prefixes of the drill's clients. */
  readonly keys: readonly string[];
  /** The node's main settings before a drill that restarts it. */
  readonly settings?: DrillSettings | undefined;
  /** Whether the node is paused where the fault would disconnect it. */
  readonly pausesInstead?: boolean | undefined;
}

interface NetworkPlace {
  readonly name: string;
  readonly address?: string | undefined;
  readonly aliases?: readonly string[] | undefined;
}

/** The record of a drill whose window closed or crashed before the end. */
export interface InterruptedDrill extends DrillRecord {
  /** Id of the container that carries the record in a label. */
  readonly id: string;
}

/** Part of every key that a drill's clients write. No other keys are ever deleted. */
export const DRILL_KEY = 'redis-topology-lab:drill:';
