import { type ClientAccess, cureParts } from '../../src/domain/diagnosis/client-access/client-access';
import { localize, t } from '../l10n';
import { type Child, el } from '../rendering/elements';
import { statusIcon } from '../widgets/marks';

/** A statement, because in a narrow panel the answer to a question would wrap away from it. */
function statement({ answer, reason }: ClientAccess): string {
  if (!reason) return t('Clients on this machine can connect');
  const why = localize(reason);
  if (answer === 'yes') return t('Clients on this machine can connect, but {0}', why);
  return answer === 'no'
    ? t('Clients on this machine cannot connect: {0}', why)
    : t('It is not known whether clients on this machine can connect: {0}', why);
}

/** One line on whether a client can connect, which expands to the cure. */
export function accessDetails(access: ClientAccess | undefined): Child {
  if (!access) return undefined;
  const { answer, cure } = access;
  const outlook = [answer === 'no' && statusIcon('warning'), statement(access)];
  const title = t('Tried from {0}', access.machine);
  if (!cure) return el('p', { key: 'access', class: `access ${answer}`, title }, ...outlook);
  return el(
    'details',
    { key: 'access with cure', class: `access conditions ${answer}` },
    el('summary', { title }, ...outlook),
    ...cureParts(cure).flatMap(({ what, lines }) => [
      el('p', {}, localize(what)),
      lines.length > 0 && el('pre', { class: 'mono' }, lines.join('\n')),
    ]),
  );
}
