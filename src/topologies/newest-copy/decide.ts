import { CopyOrder } from './copy-order';
import type { ShardAction, ShardDecision } from './decision';
import { planStart } from './plan-start';
import { planRestart, planStop } from './plan-stop';
import type { ShardState } from './shard';

/**
 * Decides how nodes of a shard are stopped, started or restarted, by one rule: the last newest copy of the data is neither
 * dropped nor overwritten by an older one. Without a proof, a copy is backed up before it goes.
 *
 * If it returns a question, add the answer to the shard, and call it again. test/fixtures/shard-model checks it in every
 * state of a small shard.
 */
export function decideShardAction(shard: ShardState, action: ShardAction): ShardDecision {
  const order = new CopyOrder(shard);
  const plan =
    action.kind === 'stop'
      ? planStop(shard, action, order)
      : action.kind === 'start'
        ? planStart(shard, action, order)
        : planRestart(shard, action, order);
  return order.question ? { question: order.question } : plan;
}
