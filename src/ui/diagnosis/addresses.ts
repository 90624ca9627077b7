import { type InputBoxOptions, window } from 'vscode';
import { parseServerUrl } from '../../core/model/addresses/server-url';
import { Cancelled, Failure } from '../../core/model/failure';
import type { Login } from '../../core/model/secrets';
import type { NotAskedReason, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import type { AddressAccess, AddressEntry } from '../../diagnosis/addresses/address-entry';
import { AccessNeeded, AddressUnreachable, findByAddress } from '../../diagnosis/addresses/watch-address';
import { KubernetesForbidden, listKubeContexts, listNamespaces } from '../../diagnosis/kubernetes/kubectl';
import type { PodSurvey } from '../../diagnosis/kubernetes/pod-survey';
import { passwordSecretNamesOf, tlsSecretNamesOf } from '../../diagnosis/kubernetes/secret-sources';
import { findPods, noPodServersFailure, type PodQuery } from '../../diagnosis/kubernetes/watch-pods';
import type { CommandContext, CommandHandler } from '../core/command-context';
import { askInDialog } from '../core/dialogs/confirm';
import { withNotificationProgress, withViewProgress } from '../core/dialogs/progress';
import { inputBox, pickUnlessSingle, quickPick } from '../core/dialogs/quick-pick';
import { failureSentence, joinNames, localize, t } from '../core/localize';
import { SavedAddresses } from './saved-addresses';

/** Asks for an address, then only for what the servers turn out to need, and shows their topology. */
export const addServers: CommandHandler = async (context) => {
  let options: InputBoxOptions = {
    prompt: t(
      'The address of a data node or a sentinel. The other servers are discovered through it. The extension only reads from the servers.',
    ),
  };
  for (;;) {
    const address = await askForText({
      ...options,
      placeHolder: 'redis://host:6379',
      validateInput: urlProblem,
    });
    try {
      return await addServersAt(context, address);
    } catch (error) {
      if (!(error instanceof AddressUnreachable)) throw error;
      options = { value: address, prompt: failureSentence(error) };
    }
  }
};

/** @throws Failure, Cancelled */
async function addServersAt(context: CommandContext, address: string): Promise<void> {
  const monitor = savedAddressesOf(context);
  const { url, password, mayBePassword } = parseServerUrl(address);
  const { user, ...entry } = url;
  let access: AddressAccess = {
    entry: { ...entry, allowed: [] },
    logins: password ? [{ user, password }] : [],
  };
  let possiblePassword = mayBePassword ? user : undefined;
  for (;;) {
    const result = await withNotificationProgress(
      context.log,
      t('Add Servers by Address'),
      true,
      (operation) => findByAddress(monitor, access, operation),
    ).catch((error: unknown) => {
      if (error instanceof AccessNeeded) return error;
      throw error;
    });
    if (result instanceof AccessNeeded) {
      if (result.need === 'login' && possiblePassword !== undefined) {
        access = { ...access, logins: [{ password: possiblePassword }] };
        possiblePassword = undefined;
      } else access = await askForMissingAccess(result, access, mayBePassword ? undefined : user);
      continue;
    }
    const extendedAccess = await askToReachPeers(result.snapshot(), access).catch((error: unknown) => {
      result.dispose();
      throw error;
    });
    if (!extendedAccess) {
      await monitor.add(result);
      return context.openDashboard(result.id);
    }
    result.dispose();
    access = extendedAccess;
  }
}

export const removeServers: CommandHandler = async (context, [id]) => {
  const monitor = savedAddressesOf(context);
  const items = monitor.surveys
    .filter((one) => typeof id !== 'string' || one === monitor.surveyOf(id))
    .map((one) => ({ label: one.name, id: one.id }));
  await monitor.remove(
    (await pickUnlessSingle(items, { placeHolder: t('Select the servers to stop watching') })).id,
  );
};

function savedAddressesOf({ sessions }: CommandContext): SavedAddresses {
  const monitor = sessions.addressSession?.monitor;
  if (!(monitor instanceof SavedAddresses)) throw new Error('this window has no list of addresses');
  return monitor;
}

function urlProblem(address: string): string | undefined {
  try {
    parseServerUrl(address);
    return undefined;
  } catch (error) {
    if (error instanceof Failure) return failureSentence(error);
    throw error;
  }
}

const askForText = (options: InputBoxOptions): Promise<string> =>
  inputBox({ title: t('Add Servers by Address'), ...options });

/** Most servers have only a password, so the user name is asked for only on request. @throws Cancelled */
async function askForLogin(title: string, knownUser: string | undefined, hasFailed = false): Promise<Login> {
  const retryItem = { label: t('Enter the Password Again') };
  const otherUserItem = { label: t('Log In as Another User…') };
  const changesUser = hasFailed && (await quickPick([retryItem, otherUserItem], { title })) === otherUserItem;
  const prompt = t('The user name. Leave it empty if there is only a password.');
  const user = changesUser
    ? (await askForText({ title, value: knownUser, prompt })).trim()
    : (knownUser ?? '');
  const hasUserName = user !== '' && user !== 'default';
  const password = await askForText({
    title,
    password: true,
    prompt: hasUserName
      ? t('The password of {0}. It is kept in VS Code’s secret storage.', user)
      : t('The password. It is kept in VS Code’s secret storage.'),
  });
  return hasUserName ? { user, password } : { password };
}

async function chooseFile(title: string): Promise<string> {
  const [file] = (await window.showOpenDialog({ title })) ?? [];
  if (!file) throw new Cancelled();
  return file.fsPath;
}

/** Asks for what the named server needs. @throws Cancelled */
async function askForMissingAccess(
  { need, what, why, choices }: AccessNeeded,
  access: AddressAccess,
  user: string | undefined,
): Promise<AddressAccess> {
  const title = localize(what);
  const withEntryChange = (change: Partial<AddressEntry>): AddressAccess => ({
    ...access,
    entry: { ...access.entry, ...change },
  });
  const [triedLogin] = access.logins;
  if (need === 'login')
    return {
      ...access,
      logins: [await askForLogin(title, triedLogin ? triedLogin.user : user, triedLogin !== undefined)],
    };
  if (need === 'masterName') {
    const items = choices.map((label) => ({ label }));
    return withEntryChange({ masterName: (await quickPick(items, { title })).label });
  }
  const action = need === 'serverName' ? t('Enter the Server’s Name…') : t('Choose a Certificate…');
  await askInDialog(title, why, action);
  if (need === 'serverName')
    return withEntryChange({
      sni: (
        await askForText({ prompt: t('The host name that the server’s certificate must match.') })
      ).trim(),
    });
  if (need === 'authority')
    return withEntryChange({ cacert: await chooseFile(t('The CA certificate (PEM)')) });
  return withEntryChange({
    cert: await chooseFile(t('Your client certificate (PEM)')),
    key: await chooseFile(t('The private key of your client certificate (PEM)')),
  });
}

/** Asks before a password goes to servers that the user did not name. Undefined if nothing is to be tried. @throws Cancelled */
async function askToReachPeers(
  { nodes }: TopologySnapshot,
  { entry, logins }: AddressAccess,
): Promise<AddressAccess | undefined> {
  const namesWith = (reason: NotAskedReason): string[] =>
    nodes
      .filter(({ answer }) => answer.kind === 'notAsked' && answer.reason === reason)
      .map(({ name }) => name);
  const lacksConsent = namesWith('noConsent').length > 0;
  const names = namesWith(lacksConsent ? 'noConsent' : 'noLogin');
  if (names.length === 0) return undefined;
  const [message, confirmLabel] = lacksConsent
    ? [t('Send the password to these servers too?'), t('Send Password')]
    : [t('These servers need different credentials'), t('Enter Password…')];
  const detail = `${joinNames(names)}\n\n${t('These servers were reported by the server whose address you entered. If you skip them, they are not checked.')}`;
  if ((await askInDialog(message, detail, confirmLabel, t('Skip Them'))) !== confirmLabel) return undefined;
  return {
    entry: {
      ...entry,
      allowed: entry.allowed === 'all' ? 'all' : [...new Set([...entry.allowed, ...names])],
    },
    logins: lacksConsent
      ? logins
      : [...logins.slice(0, 1), await askForLogin(message, logins[1]?.user, logins.length > 1)],
  };
}

/** Asks for a context and a namespace, and shows the topologies in its pods from then on. */
export const addFromKubernetes: CommandHandler = async (context) => {
  const monitor = savedAddressesOf(context);
  const surveyPods = (query: PodQuery): Promise<PodSurvey> =>
    withNotificationProgress(context.log, t('Add from Kubernetes'), true, (operation) =>
      findPods(monitor, query, operation),
    );
  const podQuery = await askForNamespace(context);
  let survey = await surveyPods(podQuery);
  try {
    if (survey.topologies().length === 0) throw noPodServersFailure(survey);
    if (await askToReadSecrets(survey)) {
      survey.dispose();
      survey = await surveyPods({ ...podQuery, readsSecrets: true });
    }
    await monitor.addNamespace(survey);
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
  const names = await withViewProgress(log, () => listNamespaces(context)).catch((error: unknown) => {
    if (error instanceof KubernetesForbidden) return [];
    throw error;
  });
  const typeItem = { label: t('Type a Namespace…'), alwaysShow: true };
  const items = [...names.map((label) => ({ label })), typeItem];
  const picked =
    names.length === 0 ? typeItem : await quickPick(items, { title, placeHolder: t('Select a namespace') });
  const namespace =
    picked === typeItem ? await inputBox({ title, prompt: t('The name of the namespace') }) : picked.label;
  return { context, namespace: namespace.trim() };
}

/** Asks whether the pods' Secrets may be read, but only if a server needs them. @throws Cancelled */
async function askToReadSecrets({ routes }: PodSurvey): Promise<boolean> {
  const lockedRoutes = routes.filter(
    ({ answer }) => answer.kind === 'notAsked' && answer.reason === 'noConsent',
  );
  if (lockedRoutes.length === 0) return false;
  const secrets = lockedRoutes.flatMap(({ candidate: { apiPod, container } }) => [
    ...passwordSecretNamesOf(apiPod, container),
    ...tlsSecretNamesOf(apiPod, container),
  ]);
  const detail = t(
    'Some servers require a password or a certificate. Each is read from what its pod refers to ({0}), is sent only to that pod, and is not stored. This also applies to pods that are added to the namespace later.',
    [...new Set(secrets)].join(', ') || 'env',
  );
  const confirmLabel = t('Read Secrets');
  return (
    (await askInDialog(t('Log in with the pods’ Secrets?'), detail, confirmLabel, t('Skip Them'))) ===
    confirmLabel
  );
}
