import { SAMPLE_WRITE_COMMANDS } from '../../../core/model/observed/evidence/required-commands';
import { unevictableMemoryRatio } from '../../../core/model/poll-results/refusals';
import { inferredEvidenceLine, quotedEvidenceLine } from '../../../core/model/rules/rule';
import { symptomsOfRefusingNodes } from '../../../core/model/rules/symptoms';
import { text } from '../../../core/model/text';
import { DISK_ERROR_EXPLANATIONS, findLogMessageExplanation } from '../../logs/known-messages';
import { findSaveErrorLine } from '../../logs/log-causes';
import { mastersIn } from '../../roles';
import { defineRule, evidenceOfFirstFew, matchEachNode, matchEachNodeOf } from '../define-rule';

// Why a server that responds does not accept writes (processCommand in server.c). NOREPLICAS and CLUSTERDOWN are with
// the rules for replication and slots.

export const cannotSaveRule = defineRule({
  id: 'cannot-save',
  optionalInputs: ['log'],
  summary: 'A server cannot write its snapshot or append-only file',
  severities: ['error', 'warning'],
  find: matchEachNode((node, snapshot) => {
    const { failedSaveInfoField: failedSave, diskError } =
      node.pollResult.kind === 'data' ? node.pollResult.server : {};
    if (failedSave === undefined) return undefined;
    const line = findSaveErrorLine(node.evidence?.log ?? []);
    const diskMessage = findLogMessageExplanation(line ?? diskError, DISK_ERROR_EXPLANATIONS);
    const advice =
      diskMessage?.advice ?? text('Check that its data folder exists, is writable and has free space.');
    const file = failedSave.startsWith('rdb') ? text('snapshot') : text('append-only file');
    const what =
      diskError === undefined
        ? text('{0} cannot save its {1}', node.name, file)
        : text('{0} rejects writes because it cannot save its {1}', node.name, file);
    return {
      severity: diskError === undefined ? 'warning' : 'error',
      what: diskMessage ? text('{0}: {1}', what, diskMessage.cause) : what,
      why: text(
        'Unsaved data is lost when the node stops. Do not restart the node until it has saved its data.',
      ),
      evidence: [line, `${failedSave}:err`, diskError?.split('. ')[0]].flatMap((message) =>
        message === undefined ? [] : quotedEvidenceLine(node, message),
      ),
      // A server retries a failed write every second. Before Redis 8.12, a rewrite in that state duplicates commands.
      remedy:
        failedSave === 'aof_last_write_status'
          ? text('{0} The server then writes what is missing by itself.', advice)
          : text('{0} Then send {1}.', advice, failedSave.startsWith('rdb') ? 'BGSAVE' : 'BGREWRITEAOF'),
      // It also rejects PING, so replicas and sentinels consider it down.
      symptoms: [
        { rules: ['sync-loop'], onlyOnNodeIds: [node.id] },
        diskError !== undefined && symptomsOfRefusingNodes([node], snapshot),
      ],
    };
  }),
});

/** A full server hovers around its limit, because the buffers of its clients count too. */
const MEMORY_WARNING_SHARE = 0.9;

export const memoryFullRule = defineRule({
  id: 'memory-full',
  optionalInputs: ['config'],
  summary: 'A master has reached maxmemory, or is close to it, and has no keys to evict',
  severities: ['error', 'warning'],
  find: matchEachNodeOf(mastersIn, ({ node }) => {
    if (
      node.pollResult.kind !== 'data' ||
      unevictableMemoryRatio(node.pollResult.server) < MEMORY_WARNING_SHARE
    )
      return undefined;
    const { server } = node.pollResult;
    const isFull = unevictableMemoryRatio(server) > 1;
    const policy = node.evidence?.settings?.['maxmemory-policy'];
    return {
      severity: isFull ? 'error' : 'warning',
      what: isFull
        ? text('{0} rejects writes: it has reached maxmemory', node.name)
        : text('{0} is close to maxmemory, and will reject writes at that limit', node.name),
      why: text(
        'Its eviction policy does not allow any of its keys to be evicted, so writes over the limit fail with OOM.',
      ),
      evidence: [
        quotedEvidenceLine(node, `used_memory:${server.usedMemory}, maxmemory:${server.maxMemory}`),
        policy !== undefined && quotedEvidenceLine(node, `maxmemory-policy ${policy}`),
      ],
      remedy: text('Raise maxmemory or delete keys. For a cache, set “maxmemory-policy allkeys-lru”.'),
    };
  }),
});

export const writesPausedRule = defineRule({
  id: 'writes-paused',
  requiredInputs: ['pause'],
  summary: 'A master has paused all writes',
  severities: ['error'],
  // Failovers and backups pause writes for a moment.
  reportAfterMs: 15_000,
  waitToClearMs: 3000,
  find: matchEachNodeOf(mastersIn, ({ node }, snapshot) => {
    if (node.evidence?.writesPaused !== true) return undefined;
    return {
      what: text('{0} has paused all writes', node.name),
      why: text(
        'Clients that write get no reply. The cause is CLIENT PAUSE, or a failover or shutdown that is waiting for a replica.',
      ),
      evidence: [inferredEvidenceLine(node, 'replies to PING, but holds back PFCOUNT')],
      remedy: text('Unless an operation is in progress, send CLIENT UNPAUSE or FAILOVER ABORT.'),
      // Sentinels publish their hello messages through the master, and PUBLISH is paused too.
      symptoms: symptomsOfRefusingNodes([node], snapshot),
    };
  }),
});

export const writesDeniedRule = defineRule({
  id: 'writes-denied',
  requiredInputs: ['acl'],
  summary: 'No user of a master is allowed to write',
  severities: ['error'],
  find: matchEachNodeOf(mastersIn, ({ node }) => {
    const { authRules: access, deniedCommands = [] } = node.evidence ?? {};
    const readOnlyUsers = deniedCommands.filter(({ commands }) =>
      SAMPLE_WRITE_COMMANDS.every((name) => commands.includes(name)),
    );
    if (readOnlyUsers.length === 0 || readOnlyUsers.length !== access?.users?.length) return undefined;
    return {
      what: text('No user is allowed to write to {0}', node.name),
      why: text('Its ACL makes writes fail with NOPERM.'),
      evidence: evidenceOfFirstFew(readOnlyUsers, ({ user }) =>
        inferredEvidenceLine(node, `${user} may not run SET`),
      ),
      remedy: text('Give your application’s user the ACL permission +@write.'),
    };
  }),
});
