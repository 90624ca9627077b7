import { describeNextStartObstacle, describeUncheckedInNextStart } from '../../src/compose/describe-start';
import type { NextStartProblem } from '../../src/core/model/observed/next-start';
import { localize, t } from '../l10n';
import { el, type VNode, type VNodeChild } from '../rendering/elements';
import type { RenderContext } from '../state/render-context';
import { textButton } from '../widgets/controls';
import { icon } from '../widgets/icons';

/** What “docker compose down” and “up” would do. It is open while that would go wrong. */
export function nextStartDetails(context: RenderContext): VNodeChild {
  const { nextStart, pageActions } = context;
  if (!nextStart) return undefined;
  const notes = [
    ...nextStart.outlook,
    describeUncheckedInNextStart(nextStart) ?? [],
    describeNextStartObstacle(nextStart) ?? [],
  ].flat();
  const losesData = nextStart.problems.some((problem) => problem.losesData);
  const summary = losesData
    ? t('The next start would lose data')
    : nextStart.problems.length > 0
      ? t('The next start would have problems')
      : t('After “docker compose down” and “up”');
  return el(
    'details',
    {
      key: 'next start',
      class: 'conditions next-start',
      open: nextStart.problems.length > 0 ? '' : undefined,
    },
    el('summary', {}, summary),
    el(
      'ul',
      { key: 'problems' },
      ...nextStart.problems.map((problem, i) =>
        el(
          'li',
          { key: `${i}`, class: problem.losesData ? 'error' : 'warning' },
          icon(problem.losesData ? 'error' : 'warning'),
          el(
            'span',
            {},
            localize(problem.what),
            ' ',
            ...sourceLineButtons(context, [problem]),
            ...problem.manualSteps.map((edit) => el('p', { class: 'dim' }, localize(edit))),
          ),
        ),
      ),
    ),
    nextStart.hasPatch &&
      textButton(t('Show Patch'), () => pageActions.runCommand({ name: 'topology', action: 'fixFiles' }), {
        key: 'patch',
        kind: 'second',
      }),
    ...notes.map((note, i) => el('p', { key: `note ${i}`, class: 'dim' }, localize(note))),
  );
}

/** Links to the lines that cause these problems. */
export const sourceLineButtons = (
  { pageActions }: RenderContext,
  problems: readonly NextStartProblem[],
): VNode[] =>
  problems
    .flatMap(({ filePositions: places }) => places)
    .map(({ file, name, line }, i) =>
      el(
        'button',
        {
          key: `place ${i}`,
          class: 'link place',
          type: 'button',
          title: file,
          on: {
            click: () =>
              pageActions.runCommand({ name: 'topology', action: 'fixFiles', place: { file, line } }),
          },
        },
        `${name}:${line}`,
      ),
    );
