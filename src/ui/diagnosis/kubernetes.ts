import { Failure } from '../../core/model/failure';
import { text } from '../../core/model/text';
import { Forbidden, listContexts, listNamespaces } from '../../diagnosis/kubernetes/kubectl';
import type { PodSurvey } from '../../diagnosis/kubernetes/pod-survey';
import { certificateSecrets, passwordSecrets } from '../../diagnosis/kubernetes/secret-sources';
import { findPods, noServers, type PodQuery } from '../../diagnosis/kubernetes/watch-pods';
import type { Command, CommandContext } from '../core/command-context';
import { askInDialog } from '../core/dialogs/confirm';
import { withNotificationProgress, withViewProgress } from '../core/dialogs/progress';
import { inputBox, quickPick } from '../core/dialogs/quick-pick';
import { t } from '../core/localize';
import { addressesOf } from './addresses';

/** Asks for a context and a namespace, and shows the topologies in its pods from then on. */
export const addFromKubernetes: Command = async (context) => {
  const monitor = addressesOf(context);
  const find = (query: PodQuery): Promise<PodSurvey> =>
    withNotificationProgress(context.log, t('Add from Kubernetes'), true, (operation) =>
      findPods(monitor, query, operation),
    );
  const place = await choosePlace(context);
  let survey = await find(place);
  try {
    if (survey.topologies().length === 0) throw noServers(survey);
    if (await mayReadSecrets(survey)) {
      survey.dispose();
      survey = await find({ ...place, readsSecrets: true });
    }
    await monitor.addNamespace(survey);
  } catch (error) {
    survey.dispose();
    throw error;
  }
  const [only, ...others] = survey.topologies();
  if (only && others.length === 0) context.openDashboard(only.id);
};

async function choosePlace({ log }: CommandContext): Promise<PodQuery> {
  const title = t('Add from Kubernetes');
  const contexts = await listContexts();
  if (contexts.length === 0)
    throw new Failure(text('kubectl has no contexts'), {
      next: text('Check that “{0}” works in a terminal.', 'kubectl get pods'),
    });
  // Even the only context is asked for: no cluster is contacted until the user has named it.
  const { label: context } = await quickPick(
    contexts.map((label) => ({ label })),
    { title, placeHolder: t('Select a context. The extension only reads from the cluster.') },
  );
  const names = await withViewProgress(log, () => listNamespaces(context)).catch((error: unknown) => {
    if (error instanceof Forbidden) return [];
    throw error;
  });
  const other = { label: t('Type a Namespace…'), alwaysShow: true };
  const items = [...names.map((label) => ({ label })), other];
  const picked =
    names.length === 0 ? other : await quickPick(items, { title, placeHolder: t('Select a namespace') });
  const namespace =
    picked === other ? await inputBox({ title, prompt: t('The name of the namespace') }) : picked.label;
  return { context, namespace: namespace.trim() };
}

/** Asks only if a server needs them. @throws Cancelled */
async function mayReadSecrets({ routes }: PodSurvey): Promise<boolean> {
  const locked = routes.filter(({ answer }) => answer.kind === 'notAsked' && answer.reason === 'noConsent');
  if (locked.length === 0) return false;
  const secrets = locked.flatMap(({ candidate: { object, container } }) => [
    ...passwordSecrets(object, container),
    ...certificateSecrets(object, container),
  ]);
  const detail = t(
    'Some servers require a password or a certificate. Each is read from what its pod refers to ({0}), is sent only to that pod, and is not stored. This also applies to pods that are added to the namespace later.',
    [...new Set(secrets)].join(', ') || 'env',
  );
  const yes = t('Read Secrets');
  return (await askInDialog(t('Log in with the pods’ Secrets?'), detail, yes, t('Skip Them'))) === yes;
}
