import {
  CLIENT_ORIGINS,
  type ClientAccess,
  type ClientAccessFix,
  type ClientOrigin,
} from '../../core/model/observed/client-access';
import { type Text, text } from '../../core/model/text';

/**
 * The location that the user requested, if it fails; without a request, the first that fails although a client may be
 * meant to be there.
 */
export function findFailingClientLocation(
  access: ClientAccess | undefined,
  requestedLocation?: ClientOrigin,
): ClientOrigin | undefined {
  if (requestedLocation)
    return access?.[requestedLocation].canConnect === 'no' ? requestedLocation : undefined;
  return CLIENT_ORIGINS.find(
    (location) => access?.[location].canConnect === 'no' && !access[location].isIntentionallyClosed,
  );
}

/**
 * The failing location, if a check mark would promise that the user's program works. Docker publishes a port to other
 * machines by default, so that alone does not say that a client is there.
 */
export function findClientLocationToWarnAbout(
  access: ClientAccess | undefined,
  requestedLocation?: ClientOrigin,
): ClientOrigin | undefined {
  const location = findFailingClientLocation(access, requestedLocation);
  return location === 'remote' && !requestedLocation ? undefined : location;
}

export const CLIENT_LOCATION_LABELS: Readonly<Record<ClientOrigin, Text>> = {
  host: text('A client on this machine'),
  container: text('A client in a container'),
  remote: text('A client on another machine'),
};

/** The phrase that is appended to “healthy” if clients in a location fail. */
export const CANNOT_CONNECT_MESSAGES: Readonly<Record<ClientOrigin, Text>> = {
  host: text('clients on this machine cannot connect'),
  container: text('clients in containers cannot connect'),
  remote: text('clients on other machines cannot connect'),
};

/**
 * Describes whether a client in one location can connect, how we know, and why. The text follows one of {@link
 * CLIENT_LOCATION_LABELS}.
 */
export function describeAccessVerdict(access: ClientAccess, location: ClientOrigin): Text {
  const { canConnect, wasConnectionTried: isTried, reason, howToConnect: way } = access[location];
  const basis = isTried ? text('tried from the computer “{0}”', access.localHostName) : text('worked out');
  if (canConnect === 'no') return text('cannot connect ({0}): {1}', basis, reason ?? '');
  if (canConnect === 'unknown')
    return text('unknown ({0}): {1}', isTried ? basis : text('not tried'), reason ?? '');
  if (reason) return text('can connect ({0}), but {1}', basis, reason);
  return way ? text('can connect ({0}) {1}', basis, way) : text('can connect ({0})', basis);
}

export const describeClientAccess = (access: ClientAccess, location: ClientOrigin): Text =>
  text('{0}: {1}', CLIENT_LOCATION_LABELS[location], describeAccessVerdict(access, location));

const CANNOT_CONNECT_LINES: Readonly<Record<ClientOrigin, Text>> = {
  host: text('Clients on this machine cannot connect'),
  container: text('Clients in containers cannot connect'),
  remote: text('Clients on other machines cannot connect'),
};

export interface ClientAccessSummary {
  readonly line: Text;
  /** Whether clients fail in a location that matters. Only then are all locations shown without a request. */
  readonly isBlocked: boolean;
}

/** Client access in one line. It is short if all is well, and then speaks only of the location that was tried. */
export function summarizeClientAccess(
  access: ClientAccess,
  requestedLocation?: ClientOrigin,
): ClientAccessSummary {
  const blockedLocation = findClientLocationToWarnAbout(access, requestedLocation);
  if (blockedLocation) return { line: CANNOT_CONNECT_LINES[blockedLocation], isBlocked: true };
  const location = requestedLocation ?? 'host';
  const { canConnect, wasConnectionTried, reason } = access[location];
  if (location !== 'host' || canConnect !== 'yes' || !wasConnectionTried || reason)
    return { line: describeClientAccess(access, location), isBlocked: false };
  const line = findFailingClientLocation(access, requestedLocation)
    ? text('Clients can connect from here, but not from other machines')
    : text('Clients can connect from here');
  return { line, isBlocked: false };
}

export const ACCESS_FIX_HEADINGS: Readonly<Record<ClientOrigin, Text>> = {
  host: text('For a client on this machine'),
  container: text('For a client in a container'),
  remote: text('For a client on another machine'),
};

/** A sentence, followed by lines to copy. */
export interface AccessFixSection {
  readonly instruction: Text;
  readonly lines: readonly string[];
}

/** Splits a fix into sections, in reading order. */
export function accessFixSections({
  nodes,
  notes,
  alternative,
  addressMap,
}: ClientAccessFix): AccessFixSection[] {
  const changes = nodes.flatMap(({ name, publish, settings }) => [
    `# ${name}${publish.map((ports) => ` -p ${ports}`).join('')}`,
    ...settings,
  ]);
  return [
    { instruction: alternative, lines: Object.entries(addressMap).map(([from, to]) => `${from} → ${to}`) },
    ...(changes.length > 0
      ? [
          {
            instruction: nodes.some(({ publish }) => publish.length > 0)
              ? text('For any client there, publish these ports (-p), and give the nodes these settings:')
              : text('For any client there, give the nodes these settings:'),
            lines: changes,
          },
        ]
      : []),
    ...notes.map((what) => ({ instruction: what, lines: [] })),
  ];
}
