// Watches a namespace or a URL as the editor does, until it is killed.

import { findByAddress } from '../../../src/app/addresses/watch-address';
import { findPods } from '../../../src/app/kubernetes/watch-pods';
import { isUrl, parseServerUrl } from '../../../src/domain/model/addresses/server-url';
import { silentLog } from '../../../src/domain/model/log';
import { NEVER } from '../../../src/domain/model/operation-context';
import { FEATURES } from '../../../src/features';
import { AddressMonitor } from '../../../src/monitor/addresses/address-monitor';
import { Session } from '../../../src/monitor/engine-sessions';

const [, , what] = process.argv;
const { monitor } = new Session(
  { monitor: new AddressMonitor({ log: silentLog }), intervalMs: () => 1000 },
  FEATURES,
);
const operation = { signal: NEVER, step() {} };

void (
  isUrl(what)
    ? findByAddress(monitor, { entry: { ...parseServerUrl(what).url, allowed: [] }, logins: [] }, operation)
    : findPods(monitor, { namespace: what }, operation)
).then((survey) => {
  monitor.show(survey);
  monitor.attention('tree', 'all');
  if (survey.routes.filter(({ answer }) => answer.kind === 'data').length !== 6)
    throw new Error('not six servers');
  process.send?.('watching');
});
