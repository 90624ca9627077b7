import { describeStartGaps, describeStartObstacle } from '../../src/compose/describe-start';
import type { StartProblem } from '../../src/core/model/observed/next-start';
import { localize, t } from '../l10n';
import { type Child, el, type VNode } from '../rendering/elements';
import type { PageScene } from '../state/scene';
import { textButton } from '../widgets/controls';
import { icon } from '../widgets/icons';

/** What “docker compose down” and “up” would do. It is open while that would go wrong. */
export function nextStartDetails(scene: PageScene): Child {
  const { nextStart: next, pageActions } = scene;
  if (!next) return undefined;
  const notes = [...next.outlook, describeStartGaps(next) ?? [], describeStartObstacle(next) ?? []].flat();
  const losesData = next.problems.some((problem) => problem.losesData);
  const summary = losesData
    ? t('The next start would lose data')
    : next.problems.length > 0
      ? t('The next start would have problems')
      : t('After “docker compose down” and “up”');
  return el(
    'details',
    { key: 'next start', class: 'conditions next-start', open: next.problems.length > 0 ? '' : undefined },
    el('summary', {}, summary),
    el(
      'ul',
      { key: 'problems' },
      ...next.problems.map((problem, i) =>
        el(
          'li',
          { key: `${i}`, class: problem.losesData ? 'error' : 'warning' },
          icon(problem.losesData ? 'error' : 'warning'),
          el(
            'span',
            {},
            localize(problem.what),
            ' ',
            ...sourceLineButtons(scene, [problem]),
            ...problem.byHand.map((edit) => el('p', { class: 'dim' }, localize(edit))),
          ),
        ),
      ),
    ),
    next.hasPatch &&
      textButton(t('Show Patch'), () => pageActions.call({ name: 'topology', action: 'fixFiles' }), {
        key: 'patch',
        kind: 'second',
      }),
    ...notes.map((note, i) => el('p', { key: `note ${i}`, class: 'dim' }, localize(note))),
  );
}

/** Links to the lines that cause these problems. */
export const sourceLineButtons = ({ pageActions }: PageScene, problems: readonly StartProblem[]): VNode[] =>
  problems
    .flatMap(({ places }) => places)
    .map(({ file, name, line }, i) =>
      el(
        'button',
        {
          key: `place ${i}`,
          class: 'link place',
          type: 'button',
          title: file,
          on: {
            click: () => pageActions.call({ name: 'topology', action: 'fixFiles', place: { file, line } }),
          },
        },
        `${name}:${line}`,
      ),
    );
