import { type InputBoxOptions, window } from 'vscode';
import { parseServerUrl } from '../../core/model/addresses/server-url';
import { Cancelled, Failure } from '../../core/model/failure';
import type { Login } from '../../core/model/secrets';
import type { NotAskedReason, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import type { AddressAccess, AddressEntry } from '../../diagnosis/addresses/address-entry';
import { AccessNeeded, findByAddress, Unreachable } from '../../diagnosis/addresses/watch-address';
import { Forbidden, listContexts, listNamespaces } from '../../diagnosis/kubernetes/kubectl';
import type { PodSurvey } from '../../diagnosis/kubernetes/pod-survey';
import { certificateSecrets, passwordSecrets } from '../../diagnosis/kubernetes/secret-sources';
import { findPods, noServers, type PodQuery } from '../../diagnosis/kubernetes/watch-pods';
import type { Command, CommandContext } from '../core/command-context';
import { askInDialog } from '../core/dialogs/confirm';
import { withNotificationProgress, withViewProgress } from '../core/dialogs/progress';
import { inputBox, pickUnlessSingle, quickPick } from '../core/dialogs/quick-pick';
import { failureSentence, joinNames, localize, t } from '../core/localize';
import { SavedAddresses } from './saved-addresses';

/** Asks for an address, then only for what the servers turn out to need, and shows their topology. */
export const addServers: Command = async (context) => {
  let options: InputBoxOptions = {
    prompt: t(
      'The address of a data node or a sentinel. The other servers are discovered through it. The extension only reads from the servers.',
    ),
  };
  for (;;) {
    const typed = await input({ ...options, placeHolder: 'redis://host:6379', validateInput: urlProblem });
    try {
      return await addServersAt(context, typed);
    } catch (error) {
      if (!(error instanceof Unreachable)) throw error;
      options = { value: typed, prompt: failureSentence(error) };
    }
  }
};

/** @throws Failure, Cancelled */
async function addServersAt(context: CommandContext, typed: string): Promise<void> {
  const monitor = addressesOf(context);
  const { url, password, mayBePassword } = parseServerUrl(typed);
  const { user, ...entry } = url;
  let access: AddressAccess = {
    entry: { ...entry, allowed: [] },
    logins: password ? [{ user, password }] : [],
  };
  let untried = mayBePassword ? user : undefined;
  for (;;) {
    const found = await withNotificationProgress(
      context.log,
      t('Add Servers by Address'),
      true,
      (operation) => findByAddress(monitor, access, operation),
    ).catch((error: unknown) => {
      if (error instanceof AccessNeeded) return error;
      throw error;
    });
    if (found instanceof AccessNeeded) {
      if (found.need === 'login' && untried !== undefined) {
        access = { ...access, logins: [{ password: untried }] };
        untried = undefined;
      } else access = await supply(found, access, mayBePassword ? undefined : user);
      continue;
    }
    const wider = await reachPeers(found.snapshot(), access).catch((error: unknown) => {
      found.dispose();
      throw error;
    });
    if (!wider) {
      await monitor.add(found);
      return context.openDashboard(found.id);
    }
    found.dispose();
    access = wider;
  }
}

export const removeServers: Command = async (context, [id]) => {
  const monitor = addressesOf(context);
  const items = monitor.surveys
    .filter((one) => typeof id !== 'string' || one === monitor.surveyOf(id))
    .map((one) => ({ label: one.name, id: one.id }));
  await monitor.remove(
    (await pickUnlessSingle(items, { placeHolder: t('Select the servers to stop watching') })).id,
  );
};

function addressesOf({ sessions }: CommandContext): SavedAddresses {
  const monitor = sessions.addresses?.monitor;
  if (!(monitor instanceof SavedAddresses)) throw new Error('this window has no list of addresses');
  return monitor;
}

function urlProblem(typed: string): string | undefined {
  try {
    parseServerUrl(typed);
    return undefined;
  } catch (error) {
    if (error instanceof Failure) return failureSentence(error);
    throw error;
  }
}

const input = (options: InputBoxOptions): Promise<string> =>
  inputBox({ title: t('Add Servers by Address'), ...options });

/** Most servers have only a password, so the user name is asked for only on request. @throws Cancelled */
async function askLogin(title: string, known: string | undefined, hasFailed = false): Promise<Login> {
  const again = { label: t('Enter the Password Again') };
  const asOther = { label: t('Log In as Another User…') };
  const changesUser = hasFailed && (await quickPick([again, asOther], { title })) === asOther;
  const prompt = t('The user name. Leave it empty if there is only a password.');
  const user = changesUser ? (await input({ title, value: known, prompt })).trim() : (known ?? '');
  const isNamed = user !== '' && user !== 'default';
  const password = await input({
    title,
    password: true,
    prompt: isNamed
      ? t('The password of {0}. It is kept in VS Code’s secret storage.', user)
      : t('The password. It is kept in VS Code’s secret storage.'),
  });
  return isNamed ? { user, password } : { password };
}

async function chooseFile(title: string): Promise<string> {
  const [file] = (await window.showOpenDialog({ title })) ?? [];
  if (!file) throw new Cancelled();
  return file.fsPath;
}

/** Asks for what the named server needs. @throws Cancelled */
async function supply(
  { need, what, why, choices }: AccessNeeded,
  access: AddressAccess,
  user: string | undefined,
): Promise<AddressAccess> {
  const title = localize(what);
  const changed = (change: Partial<AddressEntry>): AddressAccess => ({
    ...access,
    entry: { ...access.entry, ...change },
  });
  const [tried] = access.logins;
  if (need === 'login')
    return { ...access, logins: [await askLogin(title, tried ? tried.user : user, tried !== undefined)] };
  if (need === 'masterName') {
    const items = choices.map((label) => ({ label }));
    return changed({ masterName: (await quickPick(items, { title })).label });
  }
  const action = need === 'serverName' ? t('Enter the Server’s Name…') : t('Choose a Certificate…');
  await askInDialog(title, why, action);
  if (need === 'serverName')
    return changed({
      sni: (await input({ prompt: t('The host name that the server’s certificate must match.') })).trim(),
    });
  if (need === 'authority') return changed({ cacert: await chooseFile(t('The CA certificate (PEM)')) });
  return changed({
    cert: await chooseFile(t('Your client certificate (PEM)')),
    key: await chooseFile(t('The private key of your client certificate (PEM)')),
  });
}

/** Asks before a password goes to servers that the user did not name. Undefined if nothing is to be tried. @throws Cancelled */
async function reachPeers(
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
  const [message, yes] = lacksConsent
    ? [t('Send the password to these servers too?'), t('Send Password')]
    : [t('These servers need different credentials'), t('Enter Password…')];
  const detail = `${joinNames(names)}\n\n${t('These servers were reported by the server whose address you entered. If you skip them, they are not checked.')}`;
  if ((await askInDialog(message, detail, yes, t('Skip Them'))) !== yes) return undefined;
  return {
    entry: {
      ...entry,
      allowed: entry.allowed === 'all' ? 'all' : [...new Set([...entry.allowed, ...names])],
    },
    logins: lacksConsent
      ? logins
      : [...logins.slice(0, 1), await askLogin(message, logins[1]?.user, logins.length > 1)],
  };
}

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
