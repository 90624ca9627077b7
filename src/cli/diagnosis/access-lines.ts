import { CLIENT_PLACES, type ClientAccess, type ClientPlace } from '../../core/model/observed/client-access';
import {
  accessAnswer,
  CLIENT_IN,
  CURE_FOR,
  cureParts,
  failingPlace,
} from '../../diagnosis/client-access/client-access';
import { say } from '../core/output';
import { sentenceLines, withSentences } from '../core/wrap-lines';

/** Whether a client can connect, in one line for each place. */
export const accessLines = (access: ClientAccess): string[] =>
  withSentences(
    CLIENT_PLACES.map((place) => `  ${say(CLIENT_IN[place])}:`),
    CLIENT_PLACES.map((place) => say(accessAnswer(access, place))),
  );

/** The cure for the place that the user names, or else for the first that fails. --verbose also has that for a limit. */
export function cureLines(access: ClientAccess, named: ClientPlace | undefined, isBrief: boolean): string[] {
  const place = named ?? failingPlace(access) ?? (isBrief ? undefined : 'host');
  const cure = place && access[place].cure;
  if (!cure) return [];
  const others = CLIENT_PLACES.filter((other) => other !== place).join(' or ');
  return [
    `${say(CURE_FOR[place])}${named ? '' : ` (if yours is elsewhere, add --client ${others})`}:`,
    ...cureParts(cure).flatMap(({ what, lines }) => [
      ...sentenceLines(say(what), '  '),
      ...lines.map((line) => `    ${line}`),
    ]),
  ];
}
