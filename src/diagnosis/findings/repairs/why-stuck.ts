import { repairText } from '../../../core/model/rules/repair-text';
import type { Finding } from '../../../core/model/rules/rule';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { userAction } from '../../../core/model/user-actions';
import { problemsIn } from './remaining';

const MAX_LINES = 3;

/** A line of a log can be of any length. */
const MAX_LENGTH = 120;

const shortened = (line: string): string =>
  line.length > MAX_LENGTH ? `${line.slice(0, MAX_LENGTH)}…` : line;

export interface Obstacle {
  /** Undefined if no finding explains it. */
  readonly what?: Text;
  readonly evidence: readonly string[];
  readonly next: Text;
}

/** Why a step on a node has not had its effect, according to a new diagnosis. */
export function whyStuck(
  nodeId: string,
  { nodes }: TopologySnapshot,
  findings: readonly Finding[],
): Obstacle {
  const problems = problemsIn(findings);
  const nearest = problems.find((finding) => finding.nodes.includes(nodeId)) ?? problems[0];
  const cause = findings.find(({ id }) => id === nearest?.causedBy) ?? nearest;
  if (!cause) {
    const lastEntry = nodes.find(({ id }) => id === nodeId)?.evidence?.log?.at(-1);
    return {
      evidence: lastEntry ? [shortened(lastEntry.message)] : [],
      next: text(
        'No fault was found, so the node may only need more time. Use {0} to check.',
        userAction('showNodeLogs'),
      ),
    };
  }
  const { what, evidence, remedy } = cause;
  return {
    what,
    evidence: evidence.slice(0, MAX_LINES).map(({ node, words }) => shortened(`${node}: ${words}`)),
    next: text('{0}. {1}', what, remedy.kind === 'advice' ? remedy.text : repairText(remedy.repair, nodes)),
  };
}
