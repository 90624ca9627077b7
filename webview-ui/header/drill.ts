import type { DrillStage, RunningDrill } from '../../src/drills/drill/running-drills';
import { faultTextsOf } from '../../src/drills/faults/faults';
import { localize, t } from '../l10n';
import { el, type VNode } from '../rendering/elements';
import type { RenderContext } from '../state/render-context';
import { textButton } from '../widgets/controls';
import { icon } from '../widgets/icons';
import { type HeaderContent, labeledTextCells } from './parts';

/** The header during a drill, which must not look like a real outage. */
export function drillHeader(
  drill: RunningDrill,
  { snapshotTime, pageActions }: RenderContext,
): HeaderContent {
  const { stage, faultAt, currentStep: activity, isCanceling = false, victim = '' } = drill;
  const style = { tone: 'busy', iconName: 'beaker' } as const;
  if (!stage)
    return {
      ...style,
      headline: drill.fault === 'none' ? t('Failure drill') : t('Failure drill on {0}', victim),
      cells: labeledTextCells(
        [t('Fault'), localize(faultTextsOf(drill).name)],
        [
          t('What happens'),
          t(
            'This drill is run by another window or from the command line. You can cancel it there, and the fault will be undone from there.',
          ),
        ],
      ),
    };
  const cancel = (): void => void pageActions.callExtension({ name: 'cancelDrill' });
  return {
    ...style,
    headline: t('Failure drill: {0}', isCanceling ? t('canceling') : describeStage(stage, drill)),
    trailingControls: [
      faultAt !== undefined &&
        el(
          'span',
          { key: 'count', class: 'count' },
          t('{0} s', Math.max(0, Math.round((snapshotTime - faultAt) / 1000))),
        ),
      textButton(t('Cancel'), cancel, { key: 'cancel drill', kind: 'second', disabled: isCanceling }),
    ],
    cells: el(
      'div',
      { key: 'drill', class: 'cells drill-progress' },
      stageList(stage),
      activity && el('p', { class: 'dim', title: localize(activity) }, localize(activity)),
    ),
  };
}

function describeStage(stage: DrillStage, drill: RunningDrill): string {
  const { victim = '', command = '' } = drill;
  const isOnlyScript = drill.fault === 'none';
  switch (stage) {
    case 'starting':
      return t('starting {0}', command);
    case 'preparing':
      return isOnlyScript ? t('about to run the script') : t('about to break {0}', victim);
    case 'fault':
      return isOnlyScript
        ? t('running the script')
        : localize(faultTextsOf(drill).describeInPastTense(victim));
    case 'recovery':
      return isOnlyScript
        ? t('the script has ended, waiting for recovery')
        : t('the fault is undone, waiting for recovery');
    case 'checking':
      return t('checking the results');
  }
}

const STEP_INDEX_BY_STAGE: Readonly<Record<DrillStage, number>> = {
  starting: 0,
  preparing: 0,
  fault: 1,
  recovery: 2,
  checking: 3,
};

function stageList(stage: DrillStage): VNode {
  const currentIndex = STEP_INDEX_BY_STAGE[stage];
  return el(
    'ol',
    { 'aria-label': t('Phases of the drill') },
    ...[t('Preparation'), t('Fault'), t('Recovery'), t('Report')].map((name, i) =>
      el(
        'li',
        {
          class: i < currentIndex ? 'done' : undefined,
          'aria-current': i === currentIndex ? 'step' : undefined,
        },
        icon(i < currentIndex ? 'pass-filled' : 'circle-large'),
        name,
      ),
    ),
  );
}
