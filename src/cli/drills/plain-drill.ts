import { markdownText } from '../../core/document';
import type { DrillReport } from '../../core/model/observed/drill-report';
import type { ProgramImpact } from '../../core/model/observed/program-impact';
import type { Shape } from '../../core/model/spec';
import { text } from '../../core/model/text';
import { drillDocument } from '../../drills/drill/drill-reports';
import { drillOutcome, longestWait, lostWrites } from '../../drills/drill/drill-result';
import { adviceFor } from '../../drills/programs/advice/program-advice';
import { programName, programSummary, programVerdict } from '../../drills/programs/program-impact';
import { say } from '../core/output';
import type { DrillResult, ProgramResult } from '../library-types';

export const programLabel = (program: ProgramImpact): string => say(text('{0}', programName(program)));

/** The others only serve its label and its advice. */
const publicFields = ({
  command: _command,
  builtWith: _builtWith,
  work: _work,
  clients: _clients,
  isAmbiguous: _isAmbiguous,
  stillRunning: _stillRunning,
  hasExited: _hasExited,
  stuckSubscriptions: _stuck,
  waited: _waited,
  behavior: _behavior,
  ...fields
}: ProgramImpact) => fields;

/** What an event meant for the user's programs, for other programs. */
export const plainPrograms = (programs: readonly ProgramImpact[], shape: Shape): ProgramResult[] =>
  programs.map((program) => ({
    ...publicFields(program),
    label: programLabel(program),
    verdict: programVerdict(program),
    summary: say(programSummary(program)),
    lostWrites: program.lostWrites,
    possiblyLostWrites: program.possiblyLostWrites ?? 0,
    hung: program.hung ?? false,
    advice: adviceFor(program, shape, programs).map(({ what, code }) => ({ what: say(what), code })),
  }));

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
