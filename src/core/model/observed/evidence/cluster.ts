import type { MisannouncedEvidence, SlotKeys, StrandedKeys } from '../evidence';

/**
 * The facts that a data node has in addition if cluster mode is on, from counting its keys and dialing its addresses.
 */
export interface ClusterEvidence {
  /** Keys in slots that have no owner or are open. */
  readonly strayKeys?: readonly SlotKeys[] | undefined;
  /** Set for masters: keys in slots that it neither owns nor imports. */
  readonly strandedKeys?: StrandedKeys | undefined;
  /** Whether this machine can reach the container's own address; undefined: not tried. */
  readonly addressReachable?: boolean | undefined;
  /** Set if it announces an address at which it cannot be reached. */
  readonly misannounced?: MisannouncedEvidence | undefined;
  /** The ports of masters that its module `search` dials at 127.0.0.1, where nothing listens on them. */
  readonly searchMisses?: readonly number[] | undefined;
  /** Whether a container beside it runs `--cluster create` for all nodes, without replicas. */
  readonly isMeantAsMaster?: boolean | undefined;
}
