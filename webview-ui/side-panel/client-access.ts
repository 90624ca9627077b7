import { CLIENT_ORIGINS, type ClientOrigin } from '../../src/core/model/observed/client-access';
import {
  accessFixSections,
  describeAccessVerdict,
  describeClientAccess,
  findFailingLocation,
  findLocationToWarnAbout,
} from '../../src/diagnosis/client-access/client-access';
import { localize, t } from '../l10n';
import { radioGroup } from '../migration/fields';
import { type Child, el } from '../rendering/elements';
import type { PageScene } from '../state/scene';
import { statusIcon } from '../widgets/marks';

/** Where the user has said that their client runs. */
let chosenLocation: ClientOrigin | undefined;

/** One line on whether a client can connect, which expands to the three places and the cure for one of them. */
export function accessDetails({ access, pageActions }: PageScene): Child {
  if (!access) return undefined;
  const location = chosenLocation ?? findFailingLocation(access) ?? 'host';
  const { cure } = access[location];
  const isBlocked = findLocationToWarnAbout(access, chosenLocation) !== undefined;
  const question = t('Where does your client run?');
  const names = {
    host: t('On this machine'),
    container: t('In a container'),
    remote: t('On another machine'),
  };
  const label = (one: ClientOrigin): Child =>
    el(
      'span',
      {},
      names[one],
      ' ',
      el('span', { class: 'reason dim' }, localize(describeAccessVerdict(access, one))),
    );
  return el(
    'details',
    { key: 'access', class: `access conditions${isBlocked ? ' no' : ''}` },
    el('summary', {}, isBlocked && statusIcon('warning'), localize(describeClientAccess(access, location))),
    el('p', { 'aria-hidden': 'true' }, question),
    radioGroup(
      'client-place',
      question,
      CLIENT_ORIGINS.map((one) => [one, label(one)]),
      location,
      (one) => {
        chosenLocation = one;
        pageActions.redraw();
      },
    ),
    ...(cure ? accessFixSections(cure) : []).flatMap(({ what, lines }) => [
      el('p', {}, localize(what)),
      lines.length > 0 && el('pre', { class: 'mono' }, lines.join('\n')),
    ]),
  );
}
