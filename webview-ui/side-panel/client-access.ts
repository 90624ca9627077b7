import { CLIENT_ORIGINS, type ClientOrigin } from '../../src/core/model/observed/client-access';
import {
  accessFixSections,
  describeAccessVerdict,
  describeClientAccess,
  findClientLocationToWarnAbout,
  findFailingClientLocation,
} from '../../src/diagnosis/client-access/client-access';
import { localize, t } from '../l10n';
import { radioGroup } from '../migration/fields';
import { el, type VNodeChild } from '../rendering/elements';
import type { RenderContext } from '../state/render-context';
import { statusIcon } from '../widgets/status-icon';

/** Where the user has said that their client runs. */
let chosenLocation: ClientOrigin | undefined;

/**
 * One line on whether a client can connect. It expands to the three client locations, and the fix for the chosen one.
 */
export function clientAccessDetails({ clientAccess: access, pageActions }: RenderContext): VNodeChild {
  if (!access) return undefined;
  const location = chosenLocation ?? findFailingClientLocation(access) ?? 'host';
  const { suggestedFix: accessFix } = access[location];
  const isBlocked = findClientLocationToWarnAbout(access, chosenLocation) !== undefined;
  const question = t('Where does your client run?');
  const labelsByLocation = {
    host: t('On this machine'),
    container: t('In a container'),
    remote: t('On another machine'),
  };
  const label = (one: ClientOrigin): VNodeChild =>
    el(
      'span',
      {},
      labelsByLocation[one],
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
    ...(accessFix ? accessFixSections(accessFix) : []).flatMap(({ instruction: what, lines }) => [
      el('p', {}, localize(what)),
      lines.length > 0 && el('pre', { class: 'mono' }, lines.join('\n')),
    ]),
  );
}
