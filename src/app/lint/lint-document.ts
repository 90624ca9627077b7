import type { LintResult } from '../../domain/compose/lint/lint-result';
import { joinTexts, type Text, text } from '../../domain/text';
import { type Document, note, type Section } from '../reports/document';

/** The check of a project as a report, with what a list of problems leaves out. */
export function lintDocument(
  name: string,
  { problems, notChecked, ignored, services }: LintResult,
  nameOf: (file: string) => string,
): Document {
  const lead: Text[] = [];
  if (services.length > 0) lead.push(text('Checked from the files alone: {0}.', services.join(', ')));
  else if (notChecked.length === 0)
    lead.push(text('No replication, Sentinel or Cluster was found in this project.'));
  if (services.length > 0 && problems.length === 0) lead.push(text('No problem was found.'));
  if (ignored > 0) lead.push(text('Problems that comments have accepted: {0}.', ignored));
  const rows = problems.map(({ place, rule, what, cure }) => [
    `${nameOf(place.file)}:${place.line}`,
    rule,
    what,
    joinTexts(cure, '; ') ?? '',
  ]);
  const head = [text('Line'), text('Rule'), text('Problem'), text('Cure')];
  const sections: Section[] = [
    { title: text('Problems'), parts: rows.length > 0 ? [{ kind: 'grid', head, rows }] : [] },
    { title: text('Not checked'), parts: notChecked.map(note) },
  ];
  return { heading: name, lead, sections: sections.filter(({ parts }) => parts.length > 0) };
}
