import { renderMarkdown } from '../../core/document';
import type { DrillReport } from '../../core/model/observed/drill-report';
import type { ProgramImpact } from '../../core/model/observed/program-impact';
import type { Shape } from '../../core/model/spec';
import { text } from '../../core/model/text';
import { drillDocument } from '../../drills/drill/drill-reports';
import { describeDrillOutcome, longestWaitMs, lostWrites } from '../../drills/drill/drill-result';
import { adviceForProgram } from '../../drills/programs/advice/program-advice';
import { programName, programSummary, programVerdict } from '../../drills/programs/program-impact';
import type { DrillResult, ProgramResult } from '../library-types';
import { renderForCli } from './output';

export const programLabel = (program: ProgramImpact): string =>
  renderForCli(text('{0}', programName(program)));

/** The omitted fields only serve a program's label and its advice. */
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

/** Converts program impacts to JSON results. */
export const plainPrograms = (programs: readonly ProgramImpact[], shape: Shape): ProgramResult[] =>
  programs.map((program) => ({
    ...publicFields(program),
    label: programLabel(program),
    verdict: programVerdict(program),
    summary: renderForCli(programSummary(program)),
    lostWrites: program.lostWrites,
    possiblyLostWrites: program.possiblyLostWrites ?? 0,
    hung: program.hung ?? false,
    advice: adviceForProgram(program, shape, programs).map(({ what, code }) => ({
      what: renderForCli(what),
      code,
    })),
  }));

/** Converts a drill's report to its JSON result. */
export const plainDrill = (topology: string, report: DrillReport): DrillResult => ({
  outcome: renderForCli(describeDrillOutcome(report)),
  recovered: report.trouble === undefined,
  longestOutageMs: longestWaitMs(report.felt),
  lostWrites: lostWrites(report),
  programs: plainPrograms(report.programs ?? [], report.shape),
  notes: (report.remarks ?? []).map(renderForCli),
  report: renderMarkdown(drillDocument(topology, report), renderForCli),
});
