import { mountBlockingRewrite } from '../../../core/model/config/data-files';
import { joinNames } from '../../../core/model/node-names';
import { inferredEvidenceLine, nodeIdsOf, quotedEvidenceLine } from '../../../core/model/rules/rule';
import { symptomsOfExit } from '../../../core/model/rules/symptoms';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { DISK_ERROR_EXPLANATIONS, findLogMessageExplanation } from '../../logs/known-messages';
import { findConfigSaveErrorLine } from '../../logs/log-causes';
import { defineRule, type RuleMatchDraft } from '../define-rule';

/** A sentinel whose configuration file is itself a mount. Sentinels save by replacing the file, which then fails. */
export const unwritableSentinelFileRule = defineRule({
  id: 'unwritable-file',
  requiredInputs: ['container', 'file'],
  optionalInputs: ['log'],
  summary: 'A sentinel cannot save its configuration, for example because the file itself is mounted',
  severities: ['error', 'info'],
  repairKinds: ['moveSentinelFile'],
  find: ({ nodes }) => {
    const blockedSentinels = nodes.flatMap((node) => {
      const path = node.evidence?.sentinelConfigFile?.path;
      const mount = path === undefined ? undefined : mountBlockingRewrite(node, path);
      return path !== undefined && mount ? [{ node, path, mount }] : [];
    });
    const [first] = blockedSentinels;
    if (!first) return matchFailedSaves(nodes);
    const sentinels = blockedSentinels.map((s) => s.node);
    return {
      // Sentinels that run fail over all the same. If one has exited for this reason, it becomes an error.
      severity: 'info',
      what: text('Sentinels cannot save their configuration: {0}', joinNames(sentinels)),
      why: text(
        'A sentinel saves its state by replacing its configuration file, which fails if the file is mounted instead of its folder, or is not writable. After a restart, the sentinel no longer knows about the failover or the other sentinels.',
      ),
      nodes: nodeIdsOf(sentinels),
      evidence: blockedSentinels.map(({ node, path, mount }) =>
        inferredEvidenceLine(
          node,
          `${mount.type} ${mount.source} → ${path}${mount.writable ? '' : ', read-only'}`,
        ),
      ),
      remedy: { kind: 'moveSentinelFile', sentinels: nodeIdsOf(sentinels), path: first.path },
      symptoms: symptomsOfExit(
        sentinels.filter(({ evidence }) => evidence?.fatalLine?.includes('is not writable')),
      ),
    };
  },
});

/** Sentinels whose log says that they cannot save, although their mounts would allow it. */
function matchFailedSaves(nodes: readonly NodeSnapshot[]): RuleMatchDraft | [] {
  const failures = nodes.flatMap((node) => {
    const line =
      node.pollResult.kind === 'sentinel' ? findConfigSaveErrorLine(node.evidence?.log ?? []) : undefined;
    return line === undefined ? [] : { node, line };
  });
  if (failures.length === 0) return [];
  const sentinels = failures.map(({ node }) => node);
  return {
    severity: 'info',
    what: text('Sentinels cannot save their configuration: {0}', joinNames(sentinels)),
    why: text(
      'A sentinel must be able to create a file in the folder that contains its configuration file. Otherwise it forgets every failover when it restarts.',
    ),
    nodes: nodeIdsOf(sentinels),
    evidence: failures.map(({ node, line }) => quotedEvidenceLine(node, line)),
    remedy:
      findLogMessageExplanation(failures[0]?.line, DISK_ERROR_EXPLANATIONS)?.advice ??
      text('Move the sentinel’s configuration to a writable folder.'),
  };
}
