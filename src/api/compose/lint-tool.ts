import { isAbsolute, resolve } from 'node:path';
import { lintToJson } from '../../compose/lint/lint-json';
import { planLintFixes } from '../../compose/lint/lint-run';
import { describeUnknownRule } from '../../compose/lint/unknown-rule';
import { patchNeedsBackup } from '../../compose/projects/write-after-backups';
import { isLintRule } from '../../compose/rules';
import { Failure } from '../../core/model/failure';
import { text } from '../../core/model/text';
import { type AssistantTool, defineReadOnlyTool } from '../core/tool';
import { invalidToolInputFailure } from '../core/unknown-arguments';
import { maskedPatchNote, withheldPatchNote } from './masked-patch';

/** The problems of Compose files and their patch, as JSON. It starts no process, and writes nothing. */
export const lintTool: AssistantTool = defineReadOnlyTool(
  'lint',
  ({ path }) => text('Reading {0}', path),
  async (app, { path, files = [], envFiles = [], profiles, ignore = [] }, { operation, translate }) => {
    // The content of any file that a project refers to would reach the assistant, wherever on this machine it is.
    if (app.isWorkspaceTrusted?.() === false)
      throw new Failure(text('Compose files are read only in a trusted workspace'));
    // An editor's working folder is not the workspace.
    if (!isAbsolute(path)) throw invalidToolInputFailure('“path” must be absolute');
    const unknownRuleId = ignore.find((id) => !isLintRule(id));
    if (unknownRuleId !== undefined) throw invalidToolInputFailure(describeUnknownRule(unknownRuleId));
    const selection = {
      paths: files.length > 0 ? [] : [resolve(path)],
      files: files.map((file) => resolve(path, file)),
      envFiles: envFiles.map((file) => resolve(path, file)),
      profiles: profiles?.length ? profiles : undefined,
    };
    const lintRun = planLintFixes(selection, { ignore: ignore.filter(isLintRule), log: app.log });
    const dataAtRisk = lintRun.projects.flatMap(({ fixOutcome: outcome }) =>
      outcome?.kind === 'planned' ? outcome.findServersToBackUp() : [],
    );
    // Each patch builds on those before it, so none can be given without the others.
    const isPatchWithheld = await patchNeedsBackup(app, dataAtRisk, operation);
    const projects = lintRun.projects.map((one) =>
      isPatchWithheld ? { ...one, fixOutcome: undefined } : one,
    );
    const result = lintToJson({ ...lintRun, projects }, undefined, translate);
    const cliOptions = {
      '--file': selection.files,
      '--env-file': selection.envFiles,
      '--profile': profiles ?? [],
      '--ignore': ignore,
    };
    const args = Object.entries(cliOptions).flatMap(([option, values]) =>
      values.flatMap((value) => [option, value]),
    );
    const diffs = result.projects.map(({ fix }) => fix?.diff).join();
    const command = ['lint', ...selection.paths, ...args, '--fix'];
    return JSON.stringify({
      note: isPatchWithheld ? withheldPatchNote(command) : maskedPatchNote(diffs, command),
      ...result,
    });
  },
);
