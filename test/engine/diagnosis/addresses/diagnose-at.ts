import { parseServerUrl } from '../../../../src/core/model/addresses/server-url';
import { Diagnostics } from '../../../../src/diagnosis/evidence/diagnostics';
import { type Diagnosis, diagnoseTopology } from '../../../../src/diagnosis/findings/diagnose';
import { AddressMonitor } from '../../../../src/diagnosis/watch/address-monitor';
import { surveyServersByAddress } from '../../../../src/diagnosis/watch/watch-address';
import { testLog } from '../../../lab/test-log';

/** What `status` finds at an address, but in this process, where a test can answer name lookups. */
export async function diagnoseAt(address: string, password?: string): Promise<Diagnosis> {
  const monitor = new AddressMonitor({ log: testLog });
  const diagnostics = new Diagnostics(monitor);
  const entry = { ...parseServerUrl(address).url, allowed: 'all' as const };
  const operation = { signal: new AbortController().signal, reportStep() {} };
  try {
    const survey = await surveyServersByAddress(
      { monitor, operation },
      { entry, logins: password ? [{ password }] : [] },
    );
    monitor.watch(survey);
    return await diagnoseTopology({ diagnostics }, survey.id);
  } finally {
    diagnostics.dispose();
    monitor.dispose();
  }
}
