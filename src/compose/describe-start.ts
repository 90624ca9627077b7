/** Describes the next start, for every front end. */
import { joinNames } from '../core/model/node-names';
import type {
  ComposePatch,
  NextStartPrediction,
  NextStartProblem,
  PatchRolloutStep,
} from '../core/model/observed/next-start';
import { joinTexts, render, type Text, text } from '../core/model/text';
import { groupBy } from '../core/model/util/collections';

export const BACKUP_BEFORE_PATCH_MESSAGE = text(
  'Topology Lab backs that data up before it changes the files.',
);

/** The caveat that goes with “healthy” and “repaired”; undefined if the next start has no known problem. */
export function describeNextStartCaveat(nextStart: NextStartPrediction | undefined): Text | undefined {
  if (!nextStart || nextStart.problems.length === 0) return undefined;
  return nextStart.problems.some(({ losesData }) => losesData)
    ? text('the next start would lose data')
    : text('the next start would have problems');
}

export const formatProblemLocations = ({ filePositions: places }: NextStartProblem): string =>
  places.map(({ name, line }) => `${name}:${line}`).join(', ');

export const patchedFileNames = ({ patchedFiles: files }: ComposePatch): string => joinNames(files);

export const UNCHECKED_WITHOUT_COMPOSE_MESSAGE: Text = text(
  'whether Compose reads the files the same way (it is not installed)',
);

/** Merges texts that differ only in the service that they name. */
export const mergeTextsByService = (texts: readonly Text[]): Text[] =>
  groupBy(texts, (message) =>
    render(typeof message.args[0] === 'string' ? { ...message, args: message.args.with(0, '') } : message),
  ).map((group) => {
    const [first] = group;
    if (typeof first.args[0] !== 'string') return first;
    const names = new Set(group.flatMap(({ args }) => String(args[0]).split(', ')));
    return { ...first, args: first.args.with(0, [...names].join(', ')) };
  });

export function describeUncheckedInNextStart({
  notChecked,
}: Pick<NextStartPrediction, 'notChecked'>): Text | undefined {
  const joined = joinTexts(notChecked, '; ');
  return joined && text('Not checked: {0}', joined);
}

/** Why nothing is known about the next start, or why files are left alone. */
export const describeNextStartObstacle = ({
  obstacle,
  wereFilesRead: isRead,
}: Pick<NextStartPrediction, 'obstacle' | 'wereFilesRead'>): Text | undefined =>
  obstacle &&
  (isRead
    ? text('{0}, so it is left as it is.', obstacle)
    : text('The next start was not checked, and no file is changed. {0}.', obstacle));

/** A caveat if Compose has not checked the patch. */
export const describePatchCaveat = ({ review }: ComposePatch): Text | undefined =>
  review?.isCheckedByCompose
    ? undefined
    : text('Compose is not installed here, so it has not checked the patched files.');

/** Describes what is left to do once a patch is applied. @param commandPlacement `below` if the caller lists them afterwards */
export function describeStepsAfterPatch(
  patch: ComposePatch,
  commandPlacement: 'inline' | 'below' = 'inline',
): Text {
  const steps = patch.review?.rolloutSteps ?? [];
  const wouldStillLoseData = patch.nextStartAfterPatch.problems.some(({ losesData }) => losesData);
  const sentences = [
    describePatchCaveat(patch) ?? [],
    steps.length > 0 && wouldStillLoseData
      ? text('First solve the remaining problems that would lose data.')
      : [],
    ...steps.map((step) => describeRolloutStep(step, wouldStillLoseData, commandPlacement === 'below')),
  ].flat();
  const effect = joinTexts(sentences, ' ') ?? text('It takes effect at the next start.');
  const deletesData = steps.some(
    ({ emptiedServices, nodesAtRiskOfDataLoss }) => emptiedServices.length + nodesAtRiskOfDataLoss.length > 0,
  );
  const backupPromise = deletesData ? [BACKUP_BEFORE_PATCH_MESSAGE] : [];
  return joinTexts([effect, ...(patch.backupRemarks ?? backupPromise)], ' ') ?? effect;
}

function describeRolloutStep(
  {
    folder,
    commands,
    emptiedServices,
    emptiesReplicasToo,
    nodesAtRiskOfDataLoss,
    interruptedMasters,
    keepsKeys,
  }: PatchRolloutStep,
  wouldStillLoseData: boolean,
  areCommandsListedBelow: boolean,
): Text[] {
  const commandList = commands
    .map((command) => text('“{0}”', command))
    .reduce((first, later) => text('{0}, then {1}', first, later));
  const sentences = [
    areCommandsListedBelow
      ? text('It takes effect when you run the following in {0}.', folder)
      : text('It takes effect with {0}, run in {1}.', commandList, folder),
  ];
  if (emptiedServices.length > 0)
    sentences.push(
      emptiesReplicasToo
        ? text(
            'That deletes the present keys: {0} would come back empty, and the replicas would copy that.',
            emptiedServices.join(', '),
          )
        : text('That deletes the present keys: {0} would come back empty.', emptiedServices.join(', ')),
    );
  else if (keepsKeys && !wouldStillLoseData) sentences.push(text('That keeps the keys.'));
  if (nodesAtRiskOfDataLoss.length > 0)
    sentences.push(
      text('That deletes any data that {0} has saved in its container.', nodesAtRiskOfDataLoss.join(', ')),
    );
  if (interruptedMasters.length > 0)
    sentences.push(
      text('{0} would be down for a moment, which can start a failover.', interruptedMasters.join(', ')),
    );
  return sentences;
}
