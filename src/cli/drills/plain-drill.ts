import { markdownText } from '../../core/document';
import type { DrillReport } from '../../core/model/observed/drill-report';
import { drillDocument } from '../../drills/drill/drill-reports';
import { drillOutcome, longestWait, lostWrites } from '../../drills/drill/drill-result';
import { say } from '../core/output';
import type { DrillResult } from '../library-types';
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
