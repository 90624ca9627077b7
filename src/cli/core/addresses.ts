import type { Command } from 'commander';
import { parseServerUrl } from '../../core/model/addresses/server-url';
import { Failure, requireTopologyExists } from '../../core/model/failure';
import type { Login } from '../../core/model/secrets';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import type { AddressEntryWithLogins, AddressTlsOptions } from '../../diagnosis/addresses/address-entry';
import { Diagnostics } from '../../diagnosis/evidence/diagnostics';
import { AddressMonitor } from '../../diagnosis/watch/address-monitor';
import { ConnectionInputNeededFailure, surveyServersByAddress } from '../../diagnosis/watch/watch-address';
import { PASSWORD_OPTIONS_TEXT } from './arguments/password';
import { exampleArgsOf, parseCommandLineParts } from './arguments/typed-line';
import { UsageError } from './arguments/usage-error';
import type { CliInvocation } from './invocation';

interface ServerUrlOptions extends AddressTlsOptions {
  readonly trustAnnounced?: true;
  readonly sentinelPasswordEnv?: string;
}

/** For each need: the options that meet it, and the arguments that an example adds. */
const OPTIONS_BY_NEED: Readonly<
  Record<ConnectionInputNeededFailure['missingInput'], { options: string; exampleArgs: readonly string[] }>
> = {
  login: { options: `--user, and ${PASSWORD_OPTIONS_TEXT}`, exampleArgs: ['--ask-password'] },
  authority: { options: '--cacert', exampleArgs: ['--cacert', 'FILE'] },
  certificate: { options: '--cert and --key', exampleArgs: ['--cert', 'FILE', '--key', 'FILE'] },
  serverName: { options: '--sni', exampleArgs: ['--sni', 'NAME'] },
  masterName: { options: 'redis://HOST:PORT#NAME', exampleArgs: [] },
};

const useOptionAdvice = (option: string): Text => text('Use {0}.', option);

function toMissingAccessFailure(
  { missingInput, what, why, choices: [master = 'NAME'] }: ConnectionInputNeededFailure,
  command: Command,
  url: string,
  hasLogin: boolean,
): Failure {
  const { options, exampleArgs } = OPTIONS_BY_NEED[missingInput];
  const next = useOptionAdvice(options);
  // Only the user knows a better login.
  if (missingInput === 'login' && hasLogin) return new Failure(what, { why, next });
  const suggestedUrl =
    missingInput === 'masterName' ? `${url.replace(/#.*/s, '')}#${encodeURIComponent(master)}` : url;
  const keptParts = parseCommandLineParts(command)
    .filter(({ flag = '' }) => !exampleArgs.includes(flag))
    .map((part) => (part.value === url ? { ...part, value: suggestedUrl } : part));
  return new UsageError(what, {
    why,
    choices: next,
    exampleArgs: [...exampleArgsOf(command, keptParts), ...exampleArgs],
  });
}

/** Does a command's work on the servers at a URL. No engine is contacted. @throws Failure, Cancelled */
export async function runOnServersAtUrl(
  url: string,
  invocation: CliInvocation,
  callback: (invocation: CliInvocation, topology: TopologySnapshot) => Promise<unknown>,
): Promise<unknown> {
  const { command, out, operation, login } = invocation;
  if (invocation.options.complete)
    throw new Failure(text('{0} is only for topologies in containers', '--complete'));
  const access = addressAccessOf(url, command.opts<ServerUrlOptions>(), login);
  const monitor = new AddressMonitor({ log: out.log });
  const diagnostics = new Diagnostics(monitor);
  try {
    const survey = await surveyServersByAddress({ monitor, operation }, access).catch((error: unknown) => {
      throw error instanceof ConnectionInputNeededFailure
        ? toMissingAccessFailure(error, command, url, login !== undefined)
        : error;
    });
    monitor.watch(survey);
    const topology = requireTopologyExists(monitor.store.get(survey.id));
    const notQueriedReasons = topology.nodes.flatMap(({ pollResult }) =>
      pollResult.kind === 'notAsked' ? pollResult.reason : [],
    );
    if (notQueriedReasons.includes('noConsent'))
      out.printNote(
        'The password went only to the servers that you named. To send it to those that they announce, add --trust-announced.',
      );
    else if (notQueriedReasons.includes('noLogin') && !login)
      out.printNote(
        `Some servers require a password. Give it with ${PASSWORD_OPTIONS_TEXT}, and add --trust-announced.`,
      );
    else if (notQueriedReasons.includes('noLogin') && topology.shape === 'sentinel')
      out.printNote('If the sentinels have a password of their own, give it with --sentinel-password-env.');
    if (topology.shape === 'replication' && access.entry.seeds.length === 1)
      out.printNote(
        'A master lists only connected replicas. To check the others, name them too: redis://HOST:PORT,HOST:PORT',
      );
    return await callback({ ...invocation, app: { ...invocation.app, diagnostics } }, topology);
  } finally {
    diagnostics.dispose();
    monitor.dispose();
  }
}

function addressAccessOf(
  urlText: string,
  options: ServerUrlOptions,
  login: Login | undefined,
): AddressEntryWithLogins {
  const { url, password } = parseServerUrl(urlText);
  const { cacert, cert, key, sni, trustAnnounced, sentinelPasswordEnv } = options;
  // redis-cli takes a single word before the @ for a password.
  if (password !== undefined || (url.user !== undefined && !login))
    throw new Failure(
      text('A password in the URL is not accepted, because other users of this machine could see it'),
      { next: useOptionAdvice(PASSWORD_OPTIONS_TEXT) },
    );
  if (!url.tls && (cacert ?? cert ?? key ?? sni) !== undefined)
    throw new Failure(text('Certificates are only used with TLS'), { next: useOptionAdvice('rediss://') });
  const logins: Login[] = login ? [{ ...(url.user && { user: url.user }), ...login }] : [];
  if (sentinelPasswordEnv !== undefined) {
    const sentinelPassword = process.env[sentinelPasswordEnv];
    if (!sentinelPassword)
      throw new Failure(text('The environment variable given with --sentinel-password-env is not set'));
    logins.push({ password: sentinelPassword });
  }
  return { entry: { ...url, cacert, cert, key, sni, allowed: trustAnnounced ? 'all' : [] }, logins };
}
