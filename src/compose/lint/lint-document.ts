import { noteReportPart, type ReportDocument, type ReportSection } from '../../core/document';
import { joinTexts, type Text, text } from '../../core/model/text';
import { isPartialLintResult, type LintResult } from './lint-result';

/** The check of a project as a report, including the facts that a list of problems leaves out. */
export function lintReportDocument(
  name: string,
  result: LintResult,
  shortenPath: (file: string) => string,
  upCommand: string,
): ReportDocument {
  const { problems, notChecked, ignoredCount: ignored, redisServiceNames: services } = result;
  const lead: Text[] = [];
  if (services.length > 0) lead.push(text('Checked from the files alone: {0}.', services.join(', ')));
  else if (notChecked.length === 0)
    lead.push(text('No replication, Sentinel or Cluster was found in this project.'));
  if (services.length > 0 && problems.length === 0)
    lead.push(
      text('No problem was found.'),
      text('Only what concerns the servers was checked; “docker compose config” checks the rest.'),
    );
  if (ignored > 0) lead.push(text('Problems ignored by comments: {0}.', ignored));
  const rows = problems.map(
    ({ position: place, rule, message: what, fixInstructions: cure, fixWithheldReason }) => [
      `${shortenPath(place.file)}:${place.line}`,
      rule,
      what,
      joinTexts([fixWithheldReason ?? [], joinTexts(cure, '; ') ?? []].flat(), ' ') ?? '',
    ],
  );
  const head = [text('Line'), text('Rule'), text('Problem'), text('Cure')];
  const sections: ReportSection[] = [
    { title: text('Problems'), parts: rows.length > 0 ? [{ kind: 'grid', head, rows }] : [] },
    { title: text('Not checked'), parts: notChecked.map(noteReportPart) },
    {
      title: text('Check the rest on real servers'),
      parts: isPartialLintResult(result)
        ? [
            noteReportPart(text('Run these commands in the project’s folder:')),
            { kind: 'commands', lines: [upCommand, 'redis-topology-lab status'] },
          ]
        : [],
    },
  ];
  return { heading: name, introduction: lead, sections: sections.filter(({ parts }) => parts.length > 0) };
}
