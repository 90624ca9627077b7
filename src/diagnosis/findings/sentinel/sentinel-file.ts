import { DISK_MESSAGES, meaningOf } from '../../../core/logs/known-messages';
import { configSaveErrorLine } from '../../../core/logs/log-causes';
import { blockingMount } from '../../../core/model/config/data-files';
import { namesOf } from '../../../core/model/node-names';
import { evidenceLine, idsOf, observation } from '../../../core/model/rules/rule';
import { exitsOf } from '../../../core/model/rules/symptoms';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { defineRule, type Found } from '../define-rule';

/** A sentinel whose configuration file is itself a mount. Sentinels save by replacing the file, which then fails. */
export const unwritableFile = defineRule({
  id: 'unwritable-file',
  needs: ['container', 'file'],
  uses: ['log'],
  summary: 'A sentinel cannot save its configuration, for example because the file itself is mounted',
  severities: ['error', 'info'],
  repairs: ['moveSentinelFile'],
  find: ({ nodes }) => {
    const stuck = nodes.flatMap((node) => {
      const path = node.evidence?.file?.path;
      const mount = path === undefined ? undefined : blockingMount(node, path);
      return path !== undefined && mount ? [{ node, path, mount }] : [];
    });
    const [first] = stuck;
    if (!first) return failedSaves(nodes);
    const sentinels = stuck.map((s) => s.node);
    return {
      // Sentinels that run fail over all the same. If one has exited for this reason, it becomes an error.
      severity: 'info',
      what: text('Sentinels cannot save their configuration: {0}', namesOf(sentinels)),
      why: text(
        'A sentinel saves its state by replacing its configuration file, which fails if the file is mounted instead of its folder, or is not writable. After a restart, the sentinel no longer knows about the failover or the other sentinels.',
      ),
      nodes: idsOf(sentinels),
      evidence: stuck.map(({ node, path, mount }) =>
        observation(node, `${mount.type} ${mount.source} → ${path}${mount.writable ? '' : ', read-only'}`),
      ),
      remedy: { kind: 'moveSentinelFile', sentinels: idsOf(sentinels), path: first.path },
      explains: exitsOf(sentinels.filter(({ evidence }) => evidence?.fatalLine?.includes('is not writable'))),
    };
  },
});

/** Sentinels whose log says that they cannot save, although their mounts would allow it. */
function failedSaves(nodes: readonly NodeSnapshot[]): Found | [] {
  const failed = nodes.flatMap((node) => {
    const line = node.answer.kind === 'sentinel' ? configSaveErrorLine(node.evidence?.log ?? []) : undefined;
    return line === undefined ? [] : { node, line };
  });
  if (failed.length === 0) return [];
  const sentinels = failed.map(({ node }) => node);
  return {
    severity: 'info',
    what: text('Sentinels cannot save their configuration: {0}', namesOf(sentinels)),
    why: text(
      'A sentinel must be able to create a file in the folder that contains its configuration file. Otherwise it forgets every failover when it restarts.',
    ),
    nodes: idsOf(sentinels),
    evidence: failed.map(({ node, line }) => evidenceLine(node, line)),
    remedy:
      meaningOf(failed[0]?.line, DISK_MESSAGES)?.advice ??
      text('Move the sentinel’s configuration to a writable folder.'),
  };
}
