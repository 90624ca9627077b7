import type { ClientAccess } from '../model/observed/client-access';
import type { Examination, FailoverCondition } from '../model/rules/examination';
import type { Finding } from '../model/rules/rule';
import type { TopologySnapshot } from '../model/snapshot';
import type { Text } from '../model/text';

/** Knows the findings of the topologies of one source. */
export interface Diagnoser {
  /** Reports the id of a topology whose findings changed. */
  onChange(listener: (topologyId: string) => void): () => void;
  /** A topology's findings, most severe first. Empty if it has not been evaluated. */
  of(topologyId: string): readonly Finding[];
  /** One line on what the last evaluation could not check; undefined if it had all it needs. */
  notChecked(topologyId: string): Text | undefined;
  /** Whether it could fail over, as of the last evaluation. */
  conditions(topologyId: string): readonly FailoverCondition[];
  /** The topology with the evidence behind its findings, which repairs are planned from. */
  examined(topologyId: string): TopologySnapshot | undefined;
  /** Gathers evidence and evaluates it now, whether or not the topology is being viewed. */
  examine(topologyId: string): Promise<readonly Finding[]>;
  /**
   * Finds all problems of a topology that nobody has been watching. Takes more samples while one cannot tell whether
   * something will pass.
   * @param options `evenIfHidden` is for the checks of an exercise that hides its findings
   * @throws Failure, Cancelled
   */
  diagnose(
    topologyId: string,
    signal?: AbortSignal,
    options?: { readonly evenIfHidden?: boolean },
  ): Promise<Examination | undefined>;
  /** Tries what a client on this machine would. @returns the verdict, given the topology with its evidence */
  walkAsClient(topologyId: string): Promise<(examined: TopologySnapshot) => ClientAccess | undefined>;
  dispose(): void;
}
