import type { TemporarySettingValues } from '../../core/model/observed/change-note';
import type { ExpectedRecovery } from '../../core/model/observed/drill-report';
import type { DrillRecord } from '../../core/model/observed/interrupted-drill';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import type { Persistence, TopologyShape } from '../../core/model/spec';
import type { Text, TextArg } from '../../core/model/text';

/** Everything that is special about one fault. */
export interface FaultDefinition {
  readonly texts: FaultTexts;
  /** For a node that shares its network, and is paused where the fault would disconnect it. */
  readonly textsIfPaused?: FaultTexts;
  /** A clearer name. Stored reports and existing scripts have the original one. */
  readonly alias?: string;
  /** Explains the fault to AI assistants. */
  readonly assistantDescription: string;
  /** The lesson that a drill with this fault teaches. */
  readonly lesson?: Text;
  /** How the user ends the fault if the drill cannot, unless the drill's record says that. */
  readonly manualEndAdvice?: Text;

  /** Whether the server's process ends, which then forgets the settings that are only in its memory. */
  readonly stopsServer?: true;
  readonly disconnectsNode?: true;
  /** Whether the node does not answer, and afterwards continues with the commands that have been waiting. */
  readonly silences?: true;
  /** Whether a master goes on serving its clients, who then cannot tell that it has been replaced. */
  readonly keepsServing?: true;
  /** Whether sentinels would replace a master that has this fault. */
  readonly triggersSentinelFailover?: true;
  /** Whether the fault hits all nodes on the same machine of a Swarm. */
  readonly affectsWholeMachine?: true;
  /** When the fault ends if the drill does not end it. By default, never. */
  readonly endsByItself?: 'atOnce' | 'afterPlannedTime' | 'repeatedly';
  /** How long the fault lasts when no failover is expected, if that is longer than usual. */
  readonly durationMs?: number;

  /** Returns why a running node cannot have this fault. */
  whyImpossible?(node: NodeSnapshot, topology: TopologySnapshot): Text | undefined;
  /** Returns why the fault would be harmful or pointless now. */
  whyHarmfulOrPointless?(facts: NodeDataSafetyFacts): Text | undefined;
  /** The recovery that restores service, if it differs from `defaultRecovery`, which holds for a node that is gone. */
  expectedRecovery?(
    node: NodeSnapshot,
    defaultRecovery: ExpectedRecovery,
    shape: TopologyShape,
  ): ExpectedRecovery | undefined;

  /** The settings that the node has while the fault lasts. They are set before `begin`, and set back before `end`. */
  readonly temporarySettings?: TemporarySettingValues;
  /** Whether the fault limits the processes of the container, so that the record needs the previous limit. */
  readonly limitsProcesses?: true;
  begin?(victim: VictimControl, record: DrillRecord, context: FaultStartContext): Promise<void>;
  /** Returns true if the servers show the fault's effect; otherwise what they show instead. */
  checkEffect(probe: FaultProbe): Promise<true | string>;
  /**
   * Waits for a moment, and does what keeps the fault going. The times are those since it began, at the last call and
   * now.
   */
  sustain?(victim: VictimControl, beforeMs: number, lastedMs: number): Promise<void>;
  /** Also called by another process, and for a fault that has already ended or never fully began. */
  end?(victim: VictimControl, record: DrillRecord): Promise<void>;
}

/** The context that only the process which begins a fault has. */
interface FaultStartContext {
  readonly maxFaultMs: number;
  /** Tells the drill that the fault was ended before its time, with the remark for the report. */
  onEndedEarly(remark: (node: string) => Text): void;
}

export interface FaultTexts {
  /** The option a user picks. */
  readonly name: Text;
  /** The real-life event that the fault resembles. */
  readonly analogy: Text;
  /** The question before a drill, with how long the fault lasts. */
  readonly confirmationQuestion: (node: TextArg, time: string) => Text;
  /** The steps that start and end the fault; a restart needs no end. */
  readonly describeBeginStep: (node: string) => Text;
  readonly describeEndStep?: (node: string) => Text;
  /** The past tense, as the start of a sentence. */
  readonly describeInPastTense: (node: string) => Text;
}

export interface NodeDataSafetyFacts {
  readonly isMaster: boolean;
  readonly persistence: Persistence;
  /** Whether the node is a master without a replica that has its data. */
  readonly hasOnlyCopy: boolean;
}

/** The actions that a fault can apply to its node. `drills/faults/victim.ts` implements them. */
export interface VictimControl {
  /** A server that has stopped has forgotten its script and what CONFIG SET told it. */
  readonly hasStopped: boolean;
  kill(): Promise<void>;
  restart(): Promise<void>;
  /** Lets a replica with newer data take over first. */
  start(): Promise<void>;
  /** `pause` and `unpause` include the neighbors that the fault hits. */
  pause(): Promise<void>;
  unpause(): Promise<void>;
  disconnect(): Promise<void>;
  reconnect(): Promise<void>;
  /** Separates the node from the other nodes, but not from clients. */
  partition(): Promise<void>;
  /** Leaves the rest to the servers: a replaced master discards its writes. */
  healPartition(): Promise<void>;
  configure(settings: TemporarySettingValues): Promise<void>;
  /** Resolves when a script that does nothing has begun. */
  startScript(forMs: number, onKilled: () => void): Promise<void>;
  /** Resolves when the script has ended. */
  runScript(forMs: number): Promise<void>;
  endScript(): Promise<void>;
  /** Sets how many processes its container may have; -1: any number. */
  limitProcesses(limit: number): Promise<void>;
  /** Starts a snapshot while the server cannot fork, and then sets the process limit. */
  failSnapshot(limitAfter: number): Promise<void>;
  /** Waits until a snapshot has succeeded. */
  saveSnapshot(): Promise<void>;
  /** Throws if this process stood still, and another may have undone the drill. */
  assertLockHeld(): Promise<void>;
  waitBriefly(): Promise<void>;
}

/** Checks a node that should have a fault. Each check gives true, or what it saw instead. */
export interface FaultProbe {
  checkExited(): Promise<true | string>;
  checkUnresponsive(): Promise<true | string>;
  /** Whether commands have to wait while a script runs for this time. */
  checkSlowedBy(scriptMs: number): Promise<true | string>;
  info(section: string): Promise<ReadonlyMap<string, string>>;
}
