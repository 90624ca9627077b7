import { adviceRemedy } from '../../core/model/rules/remedy';
import type { Finding, FindingSeverity } from '../../core/model/rules/rule';
import { text } from '../../core/model/text';

const SEVERITY_ORDER: readonly FindingSeverity[] = ['error', 'warning', 'info'];

const bySeverity = (a: Finding, b: Finding): number =>
  SEVERITY_ORDER.indexOf(a.severity) - SEVERITY_ORDER.indexOf(b.severity);

/**
 * Puts each finding that another one explains right after its root cause, and takes its repair away. A cause is as
 * severe as its worst symptom, and is reported as soon as one of them is.
 * @param reportableIds the ids of the findings that have lasted long enough to be reported
 */
export function arrangeFindingsByCause(
  findings: readonly Finding[],
  reportableIds: ReadonlySet<string>,
): Finding[] {
  const rootOf = createRootCauseLookup(findings);
  return findings
    .filter((finding) => rootOf(finding) === finding)
    .flatMap((cause) => {
      const symptoms = findings.filter((f) => f !== cause && rootOf(f) === cause && reportableIds.has(f.id));
      if (symptoms.length === 0 && !reportableIds.has(cause.id)) return [];
      const [worst = cause] = [cause, ...symptoms].sort(bySeverity);
      return [{ cause: { ...cause, severity: worst.severity }, symptoms: symptoms.sort(bySeverity) }];
    })
    .sort((a, b) => bySeverity(a.cause, b.cause))
    .flatMap(({ cause, symptoms }) => [cause, ...symptoms.map((symptom) => asSymptomOf(cause, symptom))]);
}

/** Of two findings that explain each other, the earlier one is the cause. */
function createRootCauseLookup(findings: readonly Finding[]): (finding: Finding) => Finding {
  const causes = new Map<Finding, Finding>();
  const rootOf = (finding: Finding): Finding => {
    const cause = causes.get(finding);
    return cause ? rootOf(cause) : finding;
  };
  for (const cause of findings) {
    for (const finding of findings) {
      if (!causes.has(finding) && isExplanationFor(cause, finding) && rootOf(cause) !== finding)
        causes.set(finding, cause);
    }
  }
  return rootOf;
}

const isExplanationFor = (cause: Finding, { rule, nodes }: Finding): boolean =>
  (cause.symptomRules ?? []).some(
    ({ rules, onlyOnNodeIds: on }) =>
      rules.some((id) => id === rule) && (!on || (nodes.length > 0 && nodes.every((id) => on.includes(id)))),
  );

const asSymptomOf = (cause: Finding, { shellCommands: _, ...symptom }: Finding): Finding => ({
  ...symptom,
  causedBy: cause.id,
  remedy: adviceRemedy(text('Fix the cause first: {0}', cause.what)),
  ...(symptom.remedy.kind === 'action' && { repairOnRequest: symptom.remedy.repair }),
});
