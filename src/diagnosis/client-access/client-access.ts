import {
  type AccessCure,
  CLIENT_PLACES,
  type ClientAccess,
  type ClientPlace,
} from '../../core/model/observed/client-access';
import { type Text, text } from '../../core/model/text';

/** The place that the user names if it fails, or else the first that fails although a client may be meant to be there. */
export function failingPlace(access: ClientAccess | undefined, named?: ClientPlace): ClientPlace | undefined {
  if (named) return access?.[named].answer === 'no' ? named : undefined;
  return CLIENT_PLACES.find((place) => access?.[place].answer === 'no' && !access[place].isIntended);
}

/**
 * The failing place, if a check mark would promise that the user's program works. Docker publishes a port to other
 * machines by default, so that alone does not say that a client is there.
 */
export function alarmingPlace(
  access: ClientAccess | undefined,
  named?: ClientPlace,
): ClientPlace | undefined {
  const place = failingPlace(access, named);
  return place === 'remote' && !named ? undefined : place;
}

export const CLIENT_IN: Readonly<Record<ClientPlace, Text>> = {
  host: text('A client on this machine'),
  container: text('A client in a container'),
  remote: text('A client on another machine'),
};

/** What has to be added to “healthy”. */
export const SHUT_OUT: Readonly<Record<ClientPlace, Text>> = {
  host: text('clients on this machine cannot connect'),
  container: text('clients in containers cannot connect'),
  remote: text('clients on other machines cannot connect'),
};

/** The answer for one place, how we know, and why. It follows {@link CLIENT_IN}. */
export function accessAnswer(access: ClientAccess, place: ClientPlace): Text {
  const { answer, isTried, reason, way } = access[place];
  const basis = isTried ? text('tried from the computer “{0}”', access.machine) : text('worked out');
  if (answer === 'no') return text('cannot connect ({0}): {1}', basis, reason ?? '');
  if (answer === 'unknown')
    return text('unknown ({0}): {1}', isTried ? basis : text('not tried'), reason ?? '');
  if (reason) return text('can connect ({0}), but {1}', basis, reason);
  return way ? text('can connect ({0}) {1}', basis, way) : text('can connect ({0})', basis);
}

export const accessStatement = (access: ClientAccess, place: ClientPlace): Text =>
  text('{0}: {1}', CLIENT_IN[place], accessAnswer(access, place));

export const CURE_FOR: Readonly<Record<ClientPlace, Text>> = {
  host: text('For a client on this machine'),
  container: text('For a client in a container'),
  remote: text('For a client on another machine'),
};

/** A sentence, and the lines to copy that it leads up to. */
export interface CurePart {
  readonly what: Text;
  readonly lines: readonly string[];
}

/** A cure in the order in which it is read. */
export function cureParts({ nodes, notes, alternative, addressMap }: AccessCure): CurePart[] {
  const changes = nodes.flatMap(({ name, publish, settings }) => [
    `# ${name}${publish.map((ports) => ` -p ${ports}`).join('')}`,
    ...settings,
  ]);
  return [
    { what: alternative, lines: Object.entries(addressMap).map(([from, to]) => `${from} → ${to}`) },
    ...(changes.length > 0
      ? [
          {
            what: nodes.some(({ publish }) => publish.length > 0)
              ? text('For any client there, publish these ports (-p), and give the nodes these settings:')
              : text('For any client there, give the nodes these settings:'),
            lines: changes,
          },
        ]
      : []),
    ...notes.map((what) => ({ what, lines: [] })),
  ];
}
