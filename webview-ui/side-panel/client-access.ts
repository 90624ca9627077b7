import { CLIENT_PLACES, type ClientPlace } from '../../src/core/model/observed/client-access';
import {
  accessAnswer,
  accessStatement,
  alarmingPlace,
  cureParts,
  failingPlace,
} from '../../src/diagnosis/client-access/client-access';
import { localize, t } from '../l10n';
import { radioGroup } from '../migration/fields';
import { type Child, el } from '../rendering/elements';
import type { Scene } from '../state/scene';
import { statusIcon } from '../widgets/marks';

/** Where the user has said that their client runs. */
let chosen: ClientPlace | undefined;

/** One line on whether a client can connect, which expands to the three places and the cure for one of them. */
export function accessDetails({ access, act }: Scene): Child {
  if (!access) return undefined;
  const place = chosen ?? failingPlace(access) ?? 'host';
  const { cure } = access[place];
  const isShutOut = alarmingPlace(access, chosen) !== undefined;
  const question = t('Where does your client run?');
  const names = {
    host: t('On this machine'),
    container: t('In a container'),
    remote: t('On another machine'),
  };
  const label = (one: ClientPlace): Child =>
    el('span', {}, names[one], ' ', el('span', { class: 'reason dim' }, localize(accessAnswer(access, one))));
  return el(
    'details',
    { key: 'access', class: `access conditions${isShutOut ? ' no' : ''}` },
    el('summary', {}, isShutOut && statusIcon('warning'), localize(accessStatement(access, place))),
    el('p', { 'aria-hidden': 'true' }, question),
    radioGroup(
      'client-place',
      question,
      CLIENT_PLACES.map((one) => [one, label(one)]),
      place,
      (one) => {
        chosen = one;
        act.redraw();
      },
    ),
    ...(cure ? cureParts(cure) : []).flatMap(({ what, lines }) => [
      el('p', {}, localize(what)),
      lines.length > 0 && el('pre', { class: 'mono' }, lines.join('\n')),
    ]),
  );
}
