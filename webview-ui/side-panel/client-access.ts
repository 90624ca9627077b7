import { CLIENT_ORIGINS, type ClientOrigin } from '../../src/core/model/observed/client-access';
import {
  accessFixSections,
  describeAccessVerdict,
  findFailingClientLocation,
  summarizeClientAccess,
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
 * It is open while a location that matters fails.
 */
export function clientAccessDetails({
  clientAccess: access,
  currentOutage,
  pageActions,
}: RenderContext): VNodeChild {
  if (!access) return undefined;
  const location = chosenLocation ?? findFailingClientLocation(access) ?? 'host';
  const { suggestedFix: accessFix } = access[location];
  const { line, isBlocked } = summarizeClientAccess(access, chosenLocation);
  // The last try may have been before the outage, and the header says what clients see now.
  if (currentOutage && access.host.canConnect === 'yes') return undefined;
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
    {
      key: 'access',
      class: `access conditions${isBlocked ? ' no' : ''}`,
      // The user's choice is left out, or choosing a location that works would close the list.
      open: summarizeClientAccess(access).isBlocked,
    },
    el('summary', {}, isBlocked && statusIcon('warning'), localize(line)),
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
