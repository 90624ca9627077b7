import { describeRepair } from '../../core/model/rules/repair-text';
import type { Finding } from '../../core/model/rules/rule';
import { describeFindingGroup, groupWithSymptoms } from '../../core/model/rules/symptoms';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { findingShortName } from '../../diagnosis/repair-plans/finding-name';
import { findingsRepairedByDefault } from '../../diagnosis/repair-plans/repair-rounds';
import { topologyArgsForSuggestion } from '../core/advice';
import { renderForCli, STATUS_SYMBOLS } from '../core/output';
import { wrapIfTerminal, wrapText } from '../core/wrap-lines';

/** Further evidence is in the JSON and in `diagnose`. */
const MAX_EVIDENCE_LINES = { brief: 1, verbose: 3 };

interface FindingStyle {
  /** Whether to leave out what `--verbose` adds: more evidence, and the details of advice beside a problem. */
  readonly isBrief?: boolean;
  /** The line above. If it names the first cause, its explanation follows without a heading. */
  readonly headline?: string;
  /** Whether the result ends with the `repair` command for all findings. */
  readonly endsWithRepairCommand?: boolean;
}

/**
 * Each cause with why it matters, its evidence and what to do about it, and once for all nodes that have the same.
 * Symptoms take one line below their cause.
 */
export function findingParagraphs(
  findings: readonly Finding[],
  topology: TopologySnapshot,
  { isBrief = false, headline = '', endsWithRepairCommand: endsWithRepair = false }: FindingStyle = {},
): string[][] {
  const { nodes } = topology;
  const hasProblem = findings.some(({ severity }) => severity !== 'info');
  const context: RemedyContext = {
    topology,
    printedRemedies: new Set(),
    idsCoveredByRepairAll: new Set(
      endsWithRepair ? findingsRepairedByDefault(findings).map(({ id }) => id) : [],
    ),
  };
  return groupWithSymptoms(findings, nodes).map(({ causes, symptoms }, index) => {
    const [{ severity, why, shellCommands: commands = [] }] = causes;
    const title = renderForCli(describeFindingGroup(causes, nodes));
    const heading = wrapIfTerminal(title, `${severity === 'info' ? '•' : STATUS_SYMBOLS[severity]} `);
    if (isBrief && hasProblem && severity === 'info' && commands.length === 0) return heading;
    const sharedRepairLines = isBrief ? describeSharedRepair(causes, context) : undefined;
    const remedies = new Set(
      sharedRepairLines ??
        causes
          .filter(isFirstWithItsCommands)
          .map((finding) => remedyLines(finding, causes.length > 1, context)),
    );
    const evidence = causes.flatMap((finding) => finding.evidence);
    const explanation = [
      ...wrapText(renderForCli(why), '  '),
      ...evidence
        .slice(0, isBrief ? MAX_EVIDENCE_LINES.brief : MAX_EVIDENCE_LINES.verbose)
        .flatMap(({ node, content: words }) => wrapIfTerminal(`${node}: ${words}`, '    ')),
    ];
    const hasSameAdviceAsAbove = remedies.has(SAME_ADVICE_LINE) && remedies.size === 1;
    return [
      ...(index === 0 && headline.includes(title) ? [] : ['', ...heading]),
      ...(isBrief && hasSameAdviceAsAbove ? [] : explanation),
      ...remedies,
      ...symptoms.flatMap((similarSymptoms) =>
        wrapIfTerminal(renderForCli(describeFindingGroup(similarSymptoms, nodes)), '  ↳ '),
      ),
    ];
  });
}

export const findingLines = (
  findings: readonly Finding[],
  topology: TopologySnapshot,
  style?: FindingStyle,
): string[] => findingParagraphs(findings, topology, style).flat();

/** Commands that cure several nodes at once are to be pasted once. */
const isFirstWithItsCommands = (
  { shellCommands: commands = [] }: Finding,
  index: number,
  findings: readonly Finding[],
): boolean =>
  commands.length === 0 ||
  index === findings.findIndex((other) => other.shellCommands?.join() === commands.join());

interface RemedyContext {
  readonly topology: TopologySnapshot;
  /** The commands and the advice of earlier findings. */
  readonly printedRemedies: Set<string>;
  /** The ids of the findings that need no command of their own. */
  readonly idsCoveredByRepairAll: ReadonlySet<string>;
}

/** One line for several nodes that get the same repair from the command at the end; otherwise undefined. */
function describeSharedRepair(
  causes: readonly Finding[],
  { topology, idsCoveredByRepairAll }: RemedyContext,
): string[] | undefined {
  const [action, ...others] = causes.map(({ id, remedy, shellCommands: commands = [] }) =>
    remedy.kind === 'action' && idsCoveredByRepairAll.has(id) && commands.length === 0
      ? renderForCli(describeRepair(remedy.repair, topology.nodes))
      : undefined,
  );
  if (action === undefined || others.length === 0 || others.some((other) => other !== action))
    return undefined;
  return [wrapIfTerminal(`Repair: ${action}`, '  ').join('\n')];
}

const SAME_ADVICE_LINE = '  The advice above applies here too.';

/** @param namesNode whether there are such lines for other nodes, from which this one has to be told apart */
function remedyLines(
  finding: Finding,
  namesNode: boolean,
  { topology, printedRemedies, idsCoveredByRepairAll }: RemedyContext,
): string {
  const { remedy, shellCommands: commands = [] } = finding;
  if (commands.length > 0 && printedRemedies.has(commands.join()))
    return '  The commands above cure this too.';
  printedRemedies.add(commands.join());
  const commandLines = commands.flatMap((command) => command.split('\n')).map((line) => `    ${line}`);
  if (remedy.kind === 'advice') {
    const advice = renderForCli(remedy.text);
    if (!namesNode && commands.length === 0 && printedRemedies.has(advice)) return SAME_ADVICE_LINE;
    printedRemedies.add(advice);
    return [...wrapIfTerminal(advice, '  '), ...commandLines].join('\n');
  }
  const { name, nodes } = topology;
  const nodeSuffix = namesNode ? ` (${nodes.find(({ id }) => finding.nodes.includes(id))?.name})` : '';
  const action = `${renderForCli(describeRepair(remedy.repair, nodes)).replace(/\.$/, '')}${nodeSuffix}`;
  const lines = idsCoveredByRepairAll.has(finding.id)
    ? wrapIfTerminal(`Repair: ${action} [${findingShortName(finding)}]`, '  ')
    : [
        `  ${action}: redis-topology-lab repair ${topologyArgsForSuggestion(name)} ${findingShortName(finding)}`,
      ];
  return [...lines, ...commandLines].join('\n');
}
