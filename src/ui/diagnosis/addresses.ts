import { type InputBoxOptions, window } from 'vscode';
import { parseServerUrl } from '../../core/model/addresses/server-url';
import { Cancelled, Failure } from '../../core/model/failure';
import type { Login } from '../../core/model/secrets';
import type { NotAskedReason, TopologySnapshot } from '../../core/model/snapshot';
import type { AddressEntryWithLogins, WatchedAddressEntry } from '../../diagnosis/addresses/address-entry';
import {
  AddressUnreachableFailure,
  ConnectionInputNeededFailure,
  surveyServersByAddress,
} from '../../diagnosis/watch/watch-address';
import type { CommandContext, CommandHandler } from '../core/command-context';
import { askInDialog } from '../core/dialogs/confirm';
import { pickerFor } from '../core/dialogs/pick';
import { withNotificationProgress } from '../core/dialogs/progress';
import { inputBox, quickPick } from '../core/dialogs/quick-pick';
import { failureSentence, joinNames, localize, t } from '../core/localize';
import { SavedAddressMonitor } from './saved-addresses';

/** Asks for an address, then only for what the servers turn out to need, and shows their topology. */
export const addServersCommand: CommandHandler = async (context) => {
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
      if (!(error instanceof AddressUnreachableFailure)) throw error;
      options = { value: address, prompt: failureSentence(error) };
    }
  }
};

/** @throws Failure, Cancelled */
async function addServersAt(context: CommandContext, address: string): Promise<void> {
  const savedAddresses = savedAddressMonitorOf(context);
  const { url, password, userMayBePassword } = parseServerUrl(address);
  const { user, ...entry } = url;
  let access: AddressEntryWithLogins = {
    entry: { ...entry, allowed: [] },
    logins: password ? [{ user, password }] : [],
  };
  let possiblePassword = userMayBePassword ? user : undefined;
  for (;;) {
    const result = await withNotificationProgress(
      context.log,
      t('Add Servers by Address'),
      true,
      (operation) => surveyServersByAddress({ monitor: savedAddresses, operation }, access),
    ).catch((error: unknown) => {
      if (error instanceof ConnectionInputNeededFailure) return error;
      throw error;
    });
    if (result instanceof ConnectionInputNeededFailure) {
      if (result.missingInput === 'login' && possiblePassword !== undefined) {
        access = { ...access, logins: [{ password: possiblePassword }] };
        possiblePassword = undefined;
      } else access = await askForMissingAccess(result, access, userMayBePassword ? undefined : user);
      continue;
    }
    const extendedAccess = await askToLogInToPeers(result.snapshot(), access).catch((error: unknown) => {
      result.dispose();
      throw error;
    });
    if (!extendedAccess) {
      await savedAddresses.add(result);
      return context.openDashboard(result.id);
    }
    result.dispose();
    access = extendedAccess;
  }
}

export const removeServersCommand: CommandHandler = async (context, args) => {
  const [id] = args;
  const savedAddresses = savedAddressMonitorOf(context);
  const items = savedAddresses.surveys
    .filter((one) => typeof id !== 'string' || one === savedAddresses.pollerOf(id))
    .map((one) => ({ label: one.name, id: one.id }));
  await savedAddresses.remove(
    (await pickerFor(args)(items, { placeHolder: t('Select the servers to stop watching') })).id,
  );
};

export function savedAddressMonitorOf({ engineSessions: sessions }: CommandContext): SavedAddressMonitor {
  const monitor = sessions.watchedAddressSession?.monitor;
  if (!(monitor instanceof SavedAddressMonitor)) throw new Error('this window has no list of addresses');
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
async function askForLogin(
  title: string,
  previousUser: string | undefined,
  hasFailed = false,
): Promise<Login> {
  const retryItem = { label: t('Enter the Password Again') };
  const otherUserItem = { label: t('Log In as Another User…') };
  const changesUser = hasFailed && (await quickPick([retryItem, otherUserItem], { title })) === otherUserItem;
  const prompt = t('The user name. Leave it empty if there is only a password.');
  const user = changesUser
    ? (await askForText({ title, value: previousUser, prompt })).trim()
    : (previousUser ?? '');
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
  { missingInput, what, why, choices }: ConnectionInputNeededFailure,
  access: AddressEntryWithLogins,
  user: string | undefined,
): Promise<AddressEntryWithLogins> {
  const title = localize(what);
  const withEntryChange = (change: Partial<WatchedAddressEntry>): AddressEntryWithLogins => ({
    ...access,
    entry: { ...access.entry, ...change },
  });
  const [triedLogin] = access.logins;
  if (missingInput === 'login')
    return {
      ...access,
      logins: [await askForLogin(title, triedLogin ? triedLogin.user : user, triedLogin !== undefined)],
    };
  if (missingInput === 'masterName') {
    const items = choices.map((label) => ({ label }));
    return withEntryChange({ masterName: (await quickPick(items, { title })).label });
  }
  const action = missingInput === 'serverName' ? t('Enter the Server’s Name…') : t('Choose a Certificate…');
  await askInDialog(title, why, action);
  if (missingInput === 'serverName')
    return withEntryChange({
      sni: (
        await askForText({ prompt: t('The host name that the server’s certificate must match.') })
      ).trim(),
    });
  if (missingInput === 'authority')
    return withEntryChange({ cacert: await chooseFile(t('The CA certificate (PEM)')) });
  return withEntryChange({
    cert: await chooseFile(t('Your client certificate (PEM)')),
    key: await chooseFile(t('The private key of your client certificate (PEM)')),
  });
}

/** Asks before a password goes to servers that the user did not name. Undefined if nothing is to be tried. @throws Cancelled */
async function askToLogInToPeers(
  { nodes }: TopologySnapshot,
  { entry, logins }: AddressEntryWithLogins,
): Promise<AddressEntryWithLogins | undefined> {
  const nodesNotQueriedFor = (reason: NotAskedReason): string[] =>
    nodes
      .filter(({ pollResult }) => pollResult.kind === 'notAsked' && pollResult.reason === reason)
      .map(({ name }) => name);
  const lacksConsent = nodesNotQueriedFor('noConsent').length > 0;
  const names = nodesNotQueriedFor(lacksConsent ? 'noConsent' : 'noLogin');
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
