// Watches a namespace or a URL as the editor does, until it is killed.

import { isUrl, parseServerUrl } from '../../../src/core/model/addresses/server-url';
import { silentLog } from '../../../src/core/model/log';
import { NEVER_ABORTED } from '../../../src/core/model/operation-context';
import { MonitoringSession } from '../../../src/core/sessions/engine-sessions';
import { AddressMonitor } from '../../../src/diagnosis/watch/address-monitor';
import { surveyServersByAddress } from '../../../src/diagnosis/watch/watch-address';
import { surveyPodServers } from '../../../src/diagnosis/watch/watch-pods';
import { FEATURES } from '../../../src/features';

const [, , what] = process.argv;
const { monitor } = new MonitoringSession(
  { monitor: new AddressMonitor({ log: silentLog }), intervalMs: () => 1000 },
  FEATURES,
);
const operation = { signal: NEVER_ABORTED, reportStep() {} };

void (
  isUrl(what)
    ? surveyServersByAddress(
        { monitor, operation },
        { entry: { ...parseServerUrl(what).url, allowed: [] }, logins: [] },
      )
    : surveyPodServers({ monitor, operation }, { namespace: what })
).then((survey) => {
  monitor.watch(survey);
  monitor.setViewing('tree', 'all');
  if (survey.polledAddresses.filter(({ pollResult }) => pollResult.kind === 'data').length !== 6)
    throw new Error('not six servers');
  process.send?.('watching');
});
