import type { ComposePatch, NextStartPrediction } from '../../core/model/observed/next-start';
import { render, type Text, type Translate, text } from '../../core/model/text';
import {
  describeNextStartObstacle,
  describeStepsAfterPatch,
  describeUncheckedInNextStart,
  formatProblemLocations,
  patchedFileNames,
} from '../describe-start';

/** The next start as JSON for other programs. It has no file's content, and so no password. */
export function nextStartToJson(nextStart: NextStartPrediction, translate?: Translate) {
  const renderText = (one: Text) => render(one, translate);
  return {
    files: nextStart.files,
    checked: nextStart.wereFilesRead,
    outlook: nextStart.outlook.map(renderText),
    problems: nextStart.problems.map(
      ({
        rule,
        what,
        losesData,
        filePositions: places,
        nodeIds,
        findingIds,
        isPatched,
        manualSteps: byHand,
      }) => ({
        rule,
        what: renderText(what),
        losesData,
        places: places.map(({ file, line }) => ({ file, line })),
        nodeIds,
        findingIds,
        patched: isPatched,
        byHand: byHand.map(renderText),
      }),
    ),
    notChecked: nextStart.notChecked.map(renderText),
    obstacle: nextStart.obstacle && renderText(nextStart.obstacle),
    obstaclePlace: nextStart.obstaclePosition && {
      file: nextStart.obstaclePosition.file,
      line: nextStart.obstaclePosition.line,
      column: nextStart.obstaclePosition.column,
    },
    patch: nextStart.patch && patchToJson(nextStart.patch),
  };
}

const patchToJson = ({ patchedFiles: files, diff, review }: ComposePatch) => ({
  files: files.map(({ path }) => path),
  diff,
  checkedByCompose: review?.isCheckedByCompose === true,
  nextSteps: (review?.rolloutSteps ?? []).map(
    ({ folder, commands, emptiedServices, nodesAtRiskOfDataLoss }) => ({
      folder,
      commands,
      deletesKeysOf: [...emptiedServices, ...nodesAtRiskOfDataLoss],
    }),
  ),
});

/** The next start and its patch as Markdown, for assistants and reports. */
export function nextStartMarkdown(nextStart: NextStartPrediction, translate?: Translate): string[] {
  const renderText = (one: Text | undefined) => (one ? [render(one, translate)] : []);
  const { patch } = nextStart;
  const fence = '`'.repeat(Math.max(2, ...(patch?.diff.match(/`+/g) ?? []).map(({ length }) => length)) + 1);
  return [
    `## ${render(text('After “docker compose down” and “up”'), translate)}`,
    '',
    ...nextStart.outlook.flatMap(renderText).map((line) => `- ${line}`),
    ...nextStart.problems.flatMap((problem) => [
      `- **${render(problem.what, translate)}** (${formatProblemLocations(problem)})`,
      ...problem.manualSteps.flatMap(renderText).map((line) => `  - ${line}`),
    ]),
    ...[describeUncheckedInNextStart(nextStart), describeNextStartObstacle(nextStart)]
      .flatMap(renderText)
      .map((line) => `- ${line}`),
    ...(patch
      ? [
          '',
          ...renderText(text('This patch for {0} has not been applied.', patchedFileNames(patch))),
          ...renderText(describeStepsAfterPatch(patch)),
          '',
          `${fence}diff`,
          patch.diff,
          fence,
        ]
      : []),
    '',
  ];
}
