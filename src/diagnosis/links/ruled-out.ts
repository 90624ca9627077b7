// What cannot be why a link is down. That `checkLink` finds no mismatch is not enough: it finds none in what it cannot see.

import { networksOf } from '../../core/model/rules/networks';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { isOwnHost, type Listener, listenersOf, setting, usesTls } from './ends';
import { isLoginAccepted } from './handshake';
import type { Link } from './link';

/** The files that a configuration includes are not read. */
const hasAllSettings = (node: NodeSnapshot): boolean =>
  node.evidence?.settings !== undefined && (node.evidence.config !== undefined || !setting(node, 'include'));

/** What listens where `from` has tried. Any other host may map its ports, or be another server. */
function dialedListener(link: Link): Listener | undefined {
  const { to, dialed } = link;
  return dialed && isOwnHost(to, dialed.host) && hasAllSettings(to)
    ? listenersOf(link).find(({ port }) => port === dialed.port)
    : undefined;
}

/** Only a replica's log is searched for errors of its link. Lines without a time are not the server's. */
const hasCleanLog = ({ kind, from: { evidence } }: Link): boolean =>
  kind === 'replication' &&
  evidence?.log?.some(({ at }) => at !== undefined) === true &&
  evidence.linkError === undefined;

/** The settings may be right, while a connection from before their change is still not logged in. */
const refusesLogins = ({ evidence }: NodeSnapshot): boolean =>
  Object.keys(evidence?.newErrors ?? {}).some((name) => /NOAUTH|WRONGPASS/.test(name));

export function ruledOutFor(link: Link): Text[] {
  const { from, to } = link;
  const listener = dialedListener(link);
  return [
    networksOf(from)?.some((name) => networksOf(to)?.includes(name)) && text('separate networks'),
    listener && text('a wrong port'),
    listener &&
      hasAllSettings(from) &&
      listener.isTls === usesTls(from, link) &&
      text('TLS on only one side'),
    hasAllSettings(from) && isLoginAccepted(link) && !refusesLogins(to) && text('the login'),
    hasCleanLog(link) && text('known errors in the log'),
  ].flatMap((one) => one || []);
}
