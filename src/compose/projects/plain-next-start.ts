import type { NextStart, Patch } from '../../core/model/observed/next-start';
import { render, type Text, type Translate, text } from '../../core/model/text';
import { afterPatch, fileNames, placesOf, startGaps, startObstacle } from '../describe-start';

/** The next start as JSON for other programs. It has no file's content, and so no password. */
export function plainNextStart(next: NextStart, translate?: Translate) {
  const say = (one: Text) => render(one, translate);
  return {
    files: next.files,
    checked: next.isRead,
    outlook: next.outlook.map(say),
    problems: next.problems.map(
      ({ rule, what, losesData, places, nodeIds, findingIds, isPatched, byHand }) => ({
        rule,
        what: say(what),
        losesData,
        places: places.map(({ file, line }) => ({ file, line })),
        nodeIds,
        findingIds,
        patched: isPatched,
        byHand: byHand.map(say),
      }),
    ),
    notChecked: next.notChecked.map(say),
    obstacle: next.obstacle && say(next.obstacle),
    obstaclePlace: next.obstaclePlace && {
      file: next.obstaclePlace.file,
      line: next.obstaclePlace.line,
      column: next.obstaclePlace.column,
    },
    patch: next.patch && plainPatch(next.patch),
  };
}

const plainPatch = ({ files, diff, review }: Patch) => ({
  files: files.map(({ path }) => path),
  diff,
  checkedByCompose: review?.isConfirmed === true,
  nextSteps: (review?.steps ?? []).map(({ folder, commands, emptied, atRisk }) => ({
    folder,
    commands,
    deletesKeysOf: [...emptied, ...atRisk],
  })),
});

/** The next start and its patch as Markdown, for assistants and reports. */
export function nextStartMarkdown(next: NextStart, translate?: Translate): string[] {
  const say = (one: Text | undefined) => (one ? [render(one, translate)] : []);
  const { patch } = next;
  const fence = '`'.repeat(Math.max(2, ...(patch?.diff.match(/`+/g) ?? []).map(({ length }) => length)) + 1);
  return [
    `## ${render(text('After “docker compose down” and “up”'), translate)}`,
    '',
    ...next.outlook.flatMap(say).map((line) => `- ${line}`),
    ...next.problems.flatMap((problem) => [
      `- **${render(problem.what, translate)}** (${placesOf(problem)})`,
      ...problem.byHand.flatMap(say).map((line) => `  - ${line}`),
    ]),
    ...[startGaps(next), startObstacle(next)].flatMap(say).map((line) => `- ${line}`),
    ...(patch
      ? [
          '',
          ...say(text('This patch for {0} has not been applied.', fileNames(patch))),
          ...say(afterPatch(patch)),
          '',
          `${fence}diff`,
          patch.diff,
          fence,
        ]
      : []),
    '',
  ];
}
