import { setTimeout as sleep } from 'node:timers/promises';
import { Failure } from '../../core/model/failure';
import { parseClusterNodes } from '../../core/model/parse/cluster-nodes';
import { isPeerFailing } from '../../core/model/poll-results/peer-reports';
import { text } from '../../core/model/text';
import { type RedisReply, ServerError } from '../../core/redis/reply';
import { timeLimits } from '../../core/time-limits';
import { rethrowAsFailure } from '../nodes/server-errors';
import { countNodeKeysInSlots } from './count-keys';
import { type MigrationNode, setSlotStates } from './migration-node';

/** A master that was seen working is not replaced within this time: an election alone begins after 500 ms. */
const MAX_CONFIRMATION_AGE_MS = 1000;

/** The other nodes keep a master marked as failed for twice the node timeout. */
const RECOVERY_TIMEOUT_MS = 45_000;

const TAKE_OVER_SLOTS_SCRIPT = `local now = redis.call('TIME')
if now[1] * 1000 + now[2] / 1000 > tonumber(ARGV[1]) then return 0 end
for i = 3, #ARGV do redis.call('CLUSTER', 'SETSLOT', ARGV[i], 'NODE', ARGV[2]) end
return 1`;

/**
 * Makes a target the owner of slots that it imports. That raises its epoch without a vote. If it has been frozen and
 * replaced, it would thereby take all its slots back, and what its successor has accepted would be lost.
 */
export class SlotTakeover {
  /** When the target was last known to be master, in ms by its own clock. */
  #confirmedAsMasterAt = 0;

  constructor(
    private readonly source: MigrationNode,
    private readonly target: MigrationNode,
  ) {}

  /** @throws Failure, LockLostFailure */
  async run(slots: readonly number[], onWait: (node: MigrationNode) => void): Promise<void> {
    const { source, target } = this;
    const deadline = performance.now() + RECOVERY_TIMEOUT_MS;
    // A slow network needs a later deadline.
    for (let allowedMs = MAX_CONFIRMATION_AGE_MS; performance.now() < deadline; await sleep(100)) {
      await target.assertLockHeld();
      const targetTime = await readServerTime(target);
      if (
        targetTime - this.#confirmedAsMasterAt > MAX_CONFIRMATION_AGE_MS &&
        !(await this.#isTargetUndisputed())
      )
        continue;
      this.#confirmedAsMasterAt = Math.max(this.#confirmedAsMasterAt, targetTime);
      const isDone = await runSetSlotScript(target, TAKE_OVER_SLOTS_SCRIPT, [
        targetTime + allowedMs,
        target.clusterId,
        ...slots,
      ]);
      if (isDone === undefined)
        return setSlotStates(target, slots, { state: 'node', peerId: target.clusterId }, onWait);
      if (isDone === 1) return;
      allowedMs += MAX_CONFIRMATION_AGE_MS;
    }
    throw new Failure(text('{0} still regards {1} as failed', source.name, target.name), {
      remedies: ['openDashboard', 'showLog'],
    });
  }

  /**
   * Whether no replica is about to replace the target. The source is asked, as the target would be the last to know.
   * @throws Failure if a replica has replaced it already
   */
  async #isTargetUndisputed(): Promise<boolean> {
    const { source, target } = this;
    const reply = await sendCommand(source, ['CLUSTER', 'NODES']);
    const peer = parseClusterNodes(String(reply)).peers.find(({ id }) => id === target.clusterId);
    if (!peer || peer.masterId !== undefined || (target.hadSlots && peer.slots.length === 0))
      throw new Failure(text('{0} is no longer the master', target.name), {
        remedies: ['openDashboard', 'showLog'],
      });
    return !isPeerFailing(peer);
  }
}

const CLOSE_EMPTY_SLOTS_SCRIPT = `for _, slot in ipairs(ARGV) do
  if redis.call('CLUSTER', 'COUNTKEYSINSLOT', slot) == 0 then redis.call('CLUSTER', 'SETSLOT', slot, 'STABLE') end
end
return 1`;

/**
 * Ends the import of slots that should have no keys. Where scripts can do it, a slot in which a client has just created
 * one stays open, so that the key is not hidden if we stop now.
 * @returns the slots that have keys
 * @throws Failure
 */
export async function closeEmptySlots(node: MigrationNode, slots: readonly number[]): Promise<number[]> {
  await node.assertLockHeld();
  if ((await runSetSlotScript(node, CLOSE_EMPTY_SLOTS_SCRIPT, slots)) === undefined)
    await setSlotStates(node, slots, { state: 'stable' });
  const counts = await countNodeKeysInSlots(node, slots);
  return slots.filter((_, i) => counts[i] !== 0);
}

/**
 * Runs a script that sends SETSLOT.
 * @returns undefined if the plain command has to be used, which also reports any refusal. Valkey cannot wait for its
 *   replicas in a script; but for the same reason, it does not execute the command once a replica has replaced it
 */
async function runSetSlotScript(
  node: MigrationNode,
  script: string,
  args: readonly (string | number)[],
): Promise<RedisReply | undefined> {
  if (node.replicatesSetSlot) return undefined;
  const reply = await sendCommand(node, ['EVAL', script, '0', ...args.map(String)]);
  return reply instanceof ServerError ? undefined : reply;
}

/** The server's time in ms. Our own clock stands in if the ACL forbids TIME, and then the script fails as well. */
async function readServerTime(node: MigrationNode): Promise<number> {
  const reply = await sendCommand(node, ['TIME']);
  return Array.isArray(reply) ? Number(reply[0]) * 1000 + Number(reply[1]) / 1000 : Date.now();
}

async function sendCommand(
  { name, controlConnection }: MigrationNode,
  command: string[],
): Promise<RedisReply | ServerError | undefined> {
  const [reply] = await controlConnection
    .runAllSettled([command], timeLimits.stalledReply)
    .catch(rethrowAsFailure(text('{0} is not responding', name)));
  return reply;
}
