import { findingToFailedCheck, type ReadinessCheck } from '../../core/model/checks';
import { Failure, raceWithCancellation, throwIfCancelled } from '../../core/model/failure';
import { seriousFindings } from '../../core/model/health/topology-health';
import type { PollResult } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import type { OperationScope } from '../../topologies/nodes/operation-scope';
import type { AddressEntryWithLogins } from '../addresses/address-entry';
import type { AddressTopologyPoller } from '../addresses/address-survey';
import type { Diagnosis } from '../findings/diagnose';
import type { AddressMonitor } from './address-monitor';

type MissingConnectionInput = 'login' | 'authority' | 'certificate' | 'serverName' | 'masterName';

/** No server answers at an address that the user named, which may be mistyped. */
export class AddressUnreachableFailure extends Failure {}

/** A failure that the user can resolve by providing one more input. */
export class ConnectionInputNeededFailure extends Failure {
  constructor(
    readonly missingInput: MissingConnectionInput,
    what: Text,
    why: string,
    readonly choices: readonly string[] = [],
  ) {
    super(what, { why });
  }
}

/**
 * Finds the topology of the servers that the user named.
 * @returns its survey, to be watched by the monitor or disposed of
 * @throws ConnectionInputNeededFailure, Failure if none of the servers can be queried; Cancelled
 */
export async function surveyServersByAddress(
  { monitor, operation }: OperationScope<AddressMonitor>,
  access: AddressEntryWithLogins,
): Promise<AddressTopologyPoller> {
  const survey = await monitor.createAddressPoller(access);
  operation.reportStep(text('Checking {0}', survey.name));
  try {
    throwIfCancelled(operation.signal);
    await raceWithCancellation(survey.poll(), operation.signal);
    const seeds = survey.polledAddresses.filter(({ isSeed }) => isSeed);
    const failures = seeds.flatMap(({ name, pollResult }) =>
      pollResult.kind === 'unreachable' ? toSeedFailure(name, pollResult, access) : [],
    );
    if (failures.length === seeds.length)
      throw failures.find((one) => one instanceof ConnectionInputNeededFailure) ?? failures[0];
    for (const { name, pollResult } of seeds)
      assertMasterNameIsUnambiguous(name, pollResult, access.entry.masterName);
    return survey;
  } catch (error) {
    survey.dispose();
    throw error;
  }
}

function assertMasterNameIsUnambiguous(
  sentinelName: string,
  pollResult: PollResult,
  wantedMasterName: string | undefined,
): void {
  if (pollResult.kind !== 'sentinel') return;
  const names = pollResult.masterViews.map(({ masterName }) => masterName).sort();
  if (wantedMasterName === undefined ? names.length < 2 : names.includes(wantedMasterName)) return;
  const what =
    wantedMasterName === undefined
      ? text('{0} monitors several masters', sentinelName)
      : text('{0} does not monitor {1}', sentinelName, wantedMasterName);
  throw new ConnectionInputNeededFailure(
    'masterName',
    what,
    `${wantedMasterName === undefined ? '' : 'it monitors '}${names.join(', ') || 'none'}`,
    names,
  );
}

function toSeedFailure(
  name: string,
  { reason, cause: why, failure }: Extract<PollResult, { kind: 'unreachable' }>,
  { entry, logins }: AddressEntryWithLogins,
): Failure {
  if (failure) return new Failure(failure.what, failure);
  if (reason === 'auth') {
    if (why.startsWith('NOPERM'))
      return new ConnectionInputNeededFailure(
        'login',
        text('This user does not have permission to read the state of {0}', name),
        why,
      );
    const what =
      logins.length === 0
        ? text('{0} requires a password', name)
        : text('{0} rejects the user or the password', name);
    return new ConnectionInputNeededFailure('login', what, why);
  }
  if (reason === 'trust') {
    if (/alert|key values/i.test(why))
      return new ConnectionInputNeededFailure(
        'certificate',
        text('{0} requires a client certificate that it trusts', name),
        why,
      );
    const missingInput = /altnames|cert's/.test(why) ? 'serverName' : 'authority';
    return new ConnectionInputNeededFailure(
      missingInput,
      text('The certificate of {0} could not be verified', name),
      why.replace(/; if the root CA.*/, ''),
    );
  }
  // A connection counts as lost only after its PING was answered.
  if (/^connection lost|names no role|(unknown|unsupported) command|invalid request/i.test(why))
    return new Failure(
      text('{0} answers PING, but does not report its role in INFO, so it is probably a proxy', name),
      {
        why,
        next: text(
          'Use the address of a server behind the proxy. If this is a server and not a proxy, allow the INFO command on it.',
        ),
      },
    );
  if (/^[A-Z]{3,}( |$)/.test(why))
    return new Failure(text('{0} rejects the commands that Topology Lab sends', name), { why });
  if (/^(connect|getaddrinfo|no connection) /.test(why))
    return new AddressUnreachableFailure(text('{0} cannot be reached from here', name), {
      why,
      next: text(
        'Check the host and the port, and that the server is running. If it is in a container, its port must be published.',
      ),
    });
  return new AddressUnreachableFailure(
    text('{0} accepts connections, but does not answer as a Redis or Valkey server', name),
    {
      why,
      next: entry.tls
        ? text('Check the port. If the server does not use TLS, begin the address with {0}', 'redis://')
        : text('Check the port. If the server uses TLS, begin the address with {0}', 'rediss://'),
    },
  );
}

/** The checks that need no writes, and no connection to every node. */
export function checksFromDiagnosis({ health, findings }: Diagnosis): ReadinessCheck[] {
  const failedChecks = seriousFindings(findings).map(findingToFailedCheck);
  return failedChecks.length > 0
    ? failedChecks
    : [{ what: health.sentence, outcome: health.level === 'ok' ? 'passed' : 'failed', evidence: [] }];
}
