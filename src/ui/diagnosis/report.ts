import { env, type Uri, window } from 'vscode';
import { type Document, markdownText } from '../../core/document';
import { topologyCapabilities } from '../../core/model/capabilities';
import { wordsText } from '../../core/model/exercise-plan';
import { STEPS } from '../../core/model/exercise-steps';
import { Cancelled, errorMessage } from '../../core/model/failure';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { explainTopology, reportTopology } from '../../diagnosis/reports/report';
import type { Exercise } from '../../learn/exercises/exercise-volumes';
import { WIRING_PLANS } from '../../learn/exercises/plan-of';
import { htmlText } from '../../learn/report/exercise-html';
import { exercisesOn, reportExercises } from '../../learn/report/report-exercises';
import { plainName } from '../../topologies/export/blueprint';
import type { Command, CommandContext } from '../core/command-context';
import { chooseFileToSave, exists, placeOf, writeChosenFile } from '../core/dialogs/chosen-files';
import { pickTopology } from '../core/dialogs/pick';
import { withNotificationProgress } from '../core/dialogs/progress';
import { quickPick } from '../core/dialogs/quick-pick';
import { localize, t } from '../core/localize';
import { showMarkdown } from '../core/report-documents';
import { offerToOpen } from '../learn/open-report';
import { mayWrite } from './repair';

/** Shows the commands that would connect a topology's nodes by hand, and explains their configuration. */
export const howBuilt: Command = async (from, args) => {
  const { context, topology } = await pickTopology(from, args, text('Select a topology'), 'removable');
  const title = t('How {0} was built', topology.name);
  const document = await withNotificationProgress(context.log, title, true, (operation) =>
    explainTopology(context, topology.id, operation),
  );
  await context.showReport(title, document);
};

/** Saves a report as Markdown and opens it: on exercises, or on how a topology was built and, if it runs, its checks. */
export const saveReport: Command = async (from, args) => {
  const { context, topology } = await pickTopology(from, args, text('Select a topology'), 'showable');
  const exercises = await chooseExercises(context, topology);
  const isRunning = topologyCapabilities(topology).includes('verifiable');
  const writes =
    topology.origin === 'created' ||
    (isRunning && topology.origin === 'discovered' && (await mayWrite(topology)));
  const title = exercises.length > 0 ? t('Exercise report') : t('Report on {0}', topology.name);
  const shapes = new Set(
    exercises.map(({ progress }) => localize(wordsText(WIRING_PLANS[progress.shape].title))),
  );
  const name =
    shapes.size > 0
      ? [t('Redis exercise report'), ...shapes].join(' ').replaceAll(' ', '-').toLowerCase()
      : `${plainName(topology.name)}-report`;
  const target = await chooseFileToSave(`${name}.md`, { title, filters: { Markdown: ['md'] } });
  const document = await withNotificationProgress(context.log, title, true, async (operation) => {
    if (exercises.length > 0) return reportExercises(context, exercises, operation);
    if (!isRunning) return explainTopology(context, topology.id, operation);
    return (await reportTopology(context, topology, writes, operation)).document;
  });
  await writeChosenFile(target, markdownText(document, localize), 0o644);
  window.setStatusBarMessage(t('Saved {0}', placeOf(target)), 5000);
  if (exercises.length > 0) await saveForPrinting(context, document, target);
  await showMarkdown(target);
};

/** Writes the report as HTML beside its Markdown file. @throws Failure */
async function saveForPrinting(context: CommandContext, document: Document, markdown: Uri): Promise<void> {
  const file = markdown.with({ path: `${markdown.path.replace(/\.md$/i, '')}.html` });
  // The save dialog has asked only about the Markdown file.
  if (await exists(file)) {
    const question = t('{0} already exists. Replace it?', placeOf(file));
    if (!(await window.showWarningMessage(question, { modal: true }, t('Replace')))) return;
  }
  const html = htmlText(document, localize, env.language);
  await writeChosenFile(file, html, 0o644);
  offerToOpen(context.storageFolder, file, html).catch((error: unknown) =>
    window.showErrorMessage(
      t(
        'The report could not be opened: {0}. Open {1} in a browser yourself.',
        errorMessage(error),
        placeOf(file),
      ),
    ),
  );
}

/** The exercises to write up; none for a report on the topology itself. @throws Failure, Cancelled */
async function chooseExercises(
  context: CommandContext,
  topology: TopologySnapshot,
): Promise<readonly Exercise[]> {
  const all = topology.origin === 'created' ? await exercisesOn(context) : [];
  const own = all.find((one) => one.topology.id === topology.id);
  if (!own) return [];
  if (!topology.exercise) {
    const kinds = [
      { label: t('Configuration and checks'), isExercise: false },
      { label: t('Exercise report'), isExercise: true },
    ];
    if (!(await quickPick(kinds, { placeHolder: t('Select a report') })).isExercise) return [];
  }
  if (all.length === 1) return all;
  const ranked = [
    own,
    ...all.filter(({ progress }) => progress.done > 0).sort((a, b) => b.progress.done - a.progress.done),
  ];
  const items = all.map((exercise) => {
    const { shape, done } = exercise.progress;
    return {
      label: localize(wordsText(WIRING_PLANS[shape].title)),
      description: `${exercise.topology.name} · ${done}/${STEPS[shape].length}`,
      picked: exercise === ranked.find(({ progress }) => progress.shape === shape),
      exercise,
    };
  });
  const placeHolder = t('Select the exercises for the report');
  const picked = await window.showQuickPick(items, { placeHolder, canPickMany: true, ignoreFocusOut: true });
  if (!picked?.length) throw new Cancelled();
  return all.filter((one) => picked.some(({ exercise }) => exercise === one));
}
