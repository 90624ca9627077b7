import { markdownText } from '../../app/reports/document';
import { drillDocument } from '../../app/reports/operation-reports';
import { drillOutcome, longestWait } from '../../domain/clients/drill/drill-result';
import type { DrillReport } from '../../domain/model/observed/drill-report';
import { lostWrites } from '../drill/drill-expectations';
import type { DrillResult } from '../library-types';
import { say } from '../output';
import { plainPrograms } from './plain-programs';

/** A drill's result for other programs. */
export const plainDrill = (topology: string, report: DrillReport): DrillResult => ({
  outcome: say(drillOutcome(report)),
  recovered: report.trouble === undefined,
  longestOutageMs: longestWait(report.felt),
  lostWrites: lostWrites(report),
  programs: plainPrograms(report.programs ?? [], report.shape),
  notes: (report.remarks ?? []).map(say),
  report: markdownText(drillDocument(topology, report), say),
});
