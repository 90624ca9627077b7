import { DataCopyComparer } from './data-copy-comparer';
import type { ShardAction, ShardDecision } from './decision';
import { planShardStart } from './plan-start';
import { planShardRestart, planShardStop } from './plan-stop';
import type { ShardState } from './shard';

/**
 * Decides how nodes of a shard are stopped, started or restarted, by one rule: the last newest copy of the data is neither
 * dropped nor overwritten by an older one. Without a proof, a copy is backed up before it goes.
 *
 * If it returns a question, add the answer to the shard, and call it again. test/fixtures/shard-model checks it in every
 * state of a small shard.
 */
export function decideShardAction(shard: ShardState, action: ShardAction): ShardDecision {
  const comparer = new DataCopyComparer(shard);
  const plan =
    action.kind === 'stop'
      ? planShardStop(shard, action, comparer)
      : action.kind === 'start'
        ? planShardStart(shard, action, comparer)
        : planShardRestart(shard, action, comparer);
  return comparer.pendingFactRequest ? { factRequest: comparer.pendingFactRequest } : plan;
}
