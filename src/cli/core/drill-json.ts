import { renderMarkdown } from '../../core/document';
import type { DrillReport } from '../../core/model/observed/drill-report';
import type { ClientProgramImpact } from '../../core/model/observed/program-impact';
import type { TopologyShape } from '../../core/model/spec';
import { text } from '../../core/model/text';
import { drillReportDocument } from '../../drills/drill/drill-reports';
import { countLostWrites, describeDrillOutcome, longestWaitMs } from '../../drills/drill/drill-result';
import { adviceForProgram } from '../../drills/programs/advice/program-advice';
import {
  programDisplayName,
  programVerdict,
  summarizeProgramImpact,
} from '../../drills/programs/program-impact';
import type { DrillResult, ProgramResult } from '../library-types';
import { renderForCli } from './output';

export const programLabel = (program: ClientProgramImpact): string =>
  renderForCli(text('{0}', programDisplayName(program)));

/** The omitted fields only serve a program's label and its advice. */
const withoutInternalFields = ({
  command: _command,
  builtWith: _builtWith,
  work: _commands,
  clients: _clients,
  isAmbiguous: _isAmbiguous,
  stillRunning: _stillRunning,
  hasExited: _hasExited,
  stuckSubscriptions: _stuck,
  waited: _stalledWorkloads,
  behavior: _behavior,
  ...fields
}: ClientProgramImpact) => fields;

/** Converts program impacts to JSON results. */
export const toPublicProgramResults = (
  programs: readonly ClientProgramImpact[],
  shape: TopologyShape,
): ProgramResult[] =>
  programs.map((program) => ({
    ...withoutInternalFields(program),
    label: programLabel(program),
    verdict: programVerdict(program),
    summary: renderForCli(summarizeProgramImpact(program)),
    lostWrites: program.lostWrites,
    possiblyLostWrites: program.possiblyLostWrites ?? 0,
    hung: program.hung ?? false,
    advice: adviceForProgram(program, shape, programs).map(({ message: what, snippets: code }) => ({
      what: renderForCli(what),
      code,
    })),
  }));

/** Converts a drill's report to its JSON result. */
export const toPublicDrillResult = (topologyName: string, report: DrillReport): DrillResult => ({
  outcome: renderForCli(describeDrillOutcome(report)),
  recovered: report.trouble === undefined,
  longestOutageMs: longestWaitMs(report.felt),
  lostWrites: countLostWrites(report),
  programs: toPublicProgramResults(report.programs ?? [], report.shape),
  notes: (report.remarks ?? []).map(renderForCli),
  report: renderMarkdown(drillReportDocument(topologyName, report), renderForCli),
});
