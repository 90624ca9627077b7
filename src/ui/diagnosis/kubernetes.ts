import { Failure } from '../../core/model/failure';
import { text } from '../../core/model/text';
import {
  KubernetesForbiddenFailure,
  listKubeContexts,
  listKubeNamespaces,
} from '../../diagnosis/kubernetes/kubectl';
import type { NamespacePodPoller } from '../../diagnosis/kubernetes/pod-survey';
import { passwordSecretNamesOf, tlsSecretNamesOf } from '../../diagnosis/kubernetes/secret-sources';
import { noPodServersFailure, type PodQuery, surveyPodServers } from '../../diagnosis/watch/watch-pods';
import type { CommandContext, CommandHandler } from '../core/command-context';
import { askInDialog } from '../core/dialogs/confirm';
import { withNotificationProgress, withViewProgress } from '../core/dialogs/progress';
import { inputBox, quickPick } from '../core/dialogs/quick-pick';
import { t } from '../core/localize';
import { savedAddressMonitorOf } from './addresses';

/** Asks for a context and a namespace, and shows the topologies in its pods from then on. */
export const addFromKubernetesCommand: CommandHandler = async (context) => {
  const savedAddresses = savedAddressMonitorOf(context);
  const surveyPods = (query: PodQuery): Promise<NamespacePodPoller> =>
    withNotificationProgress(context.log, t('Add from Kubernetes'), true, (operation) =>
      surveyPodServers({ monitor: savedAddresses, operation }, query),
    );
  const podQuery = await askForNamespace(context);
  let survey = await surveyPods(podQuery);
  try {
    if (survey.topologies().length === 0) throw noPodServersFailure(survey);
    if (await askToReadSecrets(survey)) {
      survey.dispose();
      survey = await surveyPods({ ...podQuery, readsSecrets: true });
    }
    await savedAddresses.addNamespace(survey);
  } catch (error) {
    survey.dispose();
    throw error;
  }
  const [firstTopology, ...others] = survey.topologies();
  if (firstTopology && others.length === 0) context.openDashboard(firstTopology.id);
};

async function askForNamespace({ log }: CommandContext): Promise<PodQuery> {
  const title = t('Add from Kubernetes');
  const contexts = await listKubeContexts();
  if (contexts.length === 0)
    throw new Failure(text('kubectl has no contexts'), {
      next: text('Check that “{0}” works in a terminal.', 'kubectl get pods'),
    });
  // Even the only context is asked for: no cluster is contacted until the user has named it.
  const { label: context } = await quickPick(
    contexts.map((label) => ({ label })),
    { title, placeHolder: t('Select a context. The extension only reads from the cluster.') },
  );
  const namespaces = await withViewProgress(log, () => listKubeNamespaces(context)).catch(
    (error: unknown) => {
      if (error instanceof KubernetesForbiddenFailure) return [];
      throw error;
    },
  );
  const enterNamespaceItem = { label: t('Type a Namespace…'), alwaysShow: true };
  const items = [...namespaces.map((label) => ({ label })), enterNamespaceItem];
  const picked =
    namespaces.length === 0
      ? enterNamespaceItem
      : await quickPick(items, { title, placeHolder: t('Select a namespace') });
  const namespace =
    picked === enterNamespaceItem
      ? await inputBox({ title, prompt: t('The name of the namespace') })
      : picked.label;
  return { context, namespace: namespace.trim() };
}

/** Asks whether the pods' Secrets may be read, but only if a server needs them. @throws Cancelled */
async function askToReadSecrets({ polledAddresses }: NamespacePodPoller): Promise<boolean> {
  const lockedRoutes = polledAddresses.filter(
    ({ pollResult }) => pollResult.kind === 'notAsked' && pollResult.reason === 'noConsent',
  );
  if (lockedRoutes.length === 0) return false;
  const secretNames = lockedRoutes.flatMap(({ candidate: { apiPod, container } }) => [
    ...passwordSecretNamesOf(apiPod, container),
    ...tlsSecretNamesOf(apiPod, container),
  ]);
  const detail = t(
    'Some servers require a password or a certificate. Each is read from what its pod refers to ({0}), is sent only to that pod, and is not stored. This also applies to pods that are added to the namespace later.',
    [...new Set(secretNames)].join(', ') || 'env',
  );
  const confirmLabel = t('Read Secrets');
  return (
    (await askInDialog(t('Log in with the pods’ Secrets?'), detail, confirmLabel, t('Skip Them'))) ===
    confirmLabel
  );
}
