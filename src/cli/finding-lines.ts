import type { Finding } from '../domain/findings/rule';
import { shellWord } from '../domain/quoting';
import { repairText } from '../domain/repair/repair';
import type { TopologySnapshot } from '../domain/snapshot';
import { SIGNS, say } from './output';

/** The rest is in the JSON and in `diagnose`. */
const MOST_EVIDENCE = 3;

/** Each finding with its evidence and what to do about it. Symptoms take one line below their cause. */
export function findingLines(findings: readonly Finding[], { name, nodes }: TopologySnapshot): string[] {
  return findings.flatMap(({ id, severity, what, evidence, remedy, causedBy, commands = [] }) => {
    if (findings.some((other) => other.id === causedBy)) return [`  ↳ ${say(what)}`];
    return [
      '',
      `${severity === 'info' ? '•' : SIGNS[severity]} ${say(what)}`,
      ...evidence.slice(0, MOST_EVIDENCE).map(({ node, words }) => `    ${node}: ${words}`),
      remedy.kind === 'advice'
        ? `  ${say(remedy.text)}`
        : `  ${say(repairText(remedy.repair, nodes)).replace(/\.$/, '')}: redis-topology-lab repair ${shellWord(name)} ${shellWord(id)}`,
      ...commands.map((line) => `    ${line}`),
    ];
  });
}
