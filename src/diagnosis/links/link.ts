import type { LoginFault } from '../../core/model/observed/evidence';
import type { RepairOrAdvice } from '../../core/model/rules/remedy';
import type { EvidenceLine, Input } from '../../core/model/rules/rule';
import type { NodeSnapshot } from '../../core/model/snapshot';
import type { Text } from '../../core/model/text';

/** What a rule reads by checking a link. */
export const LINK_INPUTS: readonly Input[] = ['container', 'config', 'acl', 'file', 'log'];

/** A connection that one node should have to another. */
export interface Link {
  /**
   * `replication`: replica to master. `monitoring`: sentinel to data node. `voting`: sentinel to sentinel. `bus`: between
   * cluster nodes. `redirection`: a client that one cluster node sends to another.
   */
  readonly kind: 'replication' | 'monitoring' | 'voting' | 'bus' | 'redirection';
  readonly from: NodeSnapshot;
  readonly to: NodeSnapshot;
  /** Where `from` has tried in vain; undefined if it has not learned of `to`. */
  readonly dialed?: { readonly host: string; readonly port: number } | undefined;
}

/** What the two ends of a link disagree about. */
export interface Mismatch {
  readonly aspect:
    | 'network'
    | 'mode'
    | 'source'
    | 'names'
    | 'announcement'
    | 'port'
    | 'publication'
    | 'bind'
    | 'tls'
    | 'protectedMode'
    | 'unwantedPassword'
    | LoginFault;
  /** Follows “A cannot reach B:”, and names the directive. */
  readonly cause: Text;
  /** The user whose password is sent without its name. */
  readonly unnamedUser?: string | undefined;
  /** The settings of both ends. */
  readonly evidence: readonly EvidenceLine[];
  readonly remedy: RepairOrAdvice;
}
