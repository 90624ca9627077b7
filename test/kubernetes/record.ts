import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Diagnostics } from '../../src/diagnosis/evidence/diagnostics';
import { AddressMonitor } from '../../src/diagnosis/watch/address-monitor';
import { surveyPodServers } from '../../src/diagnosis/watch/watch-pods';
import { work } from '../fixtures/fixture';
import { projectDir } from '../lab/paths';
import { testLog } from '../lab/test-log';
import type { Namespace } from './namespace';

const UNREAD = ['managedFields', 'tolerations', 'annotations', 'volumeMounts', 'env', 'counters', 'log'];

/** With LAB_RECORD=1, keeps what the pods and their servers say for the quick tests in test/unit/diagnosis/kubernetes. */
export async function record(ns: Namespace, name: string): Promise<void> {
  if (!process.env.LAB_RECORD) return;
  const monitor = new AddressMonitor({ log: testLog });
  const diagnostics = new Diagnostics(monitor);
  const survey = await surveyPodServers(
    { monitor, operation: work() },
    { namespace: ns.name, readsSecrets: true },
  );
  monitor.watch(survey);
  const evidence: Record<string, unknown> = {};
  for (const { id } of monitor.store.topologies) {
    await diagnostics.examine(id);
    for (const node of diagnostics.topologyWithEvidence(id)?.nodes ?? []) evidence[node.name] = node.evidence;
  }
  const list = async (kind: string) => JSON.parse(await ns.kubectl('get', kind, '-o', 'json')).items;
  const recorded = {
    listing: {
      namespace: ns.name,
      kubectl: ['kubectl'],
      pods: await list('pods'),
      services: await list('services'),
    },
    answers: Object.fromEntries(
      survey.polledAddresses.map(({ candidate, pollResult }) => [candidate.name, pollResult]),
    ),
    evidence,
  };
  diagnostics.dispose();
  monitor.dispose();
  const json = JSON.stringify(recorded, (key, value) => (UNREAD.includes(key) ? undefined : value), 2);
  writeFileSync(
    join(projectDir, 'test/unit/diagnosis/kubernetes/recorded', `${name}.json`),
    `${json.replaceAll(ns.name, 'shop')}\n`,
  );
}
