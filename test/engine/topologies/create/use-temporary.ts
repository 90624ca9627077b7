// Creates a temporary Sentinel topology, and prints what a program on this machine gets.

import { createApplication } from '../../../../src/cli/core/application';
import { silentLog } from '../../../../src/core/model/log';
import { createTemporaryTopology } from '../../../../src/topologies/runs/temporary-topology';
import { work } from '../../../fixtures/fixture';

async function main(): Promise<void> {
  const app = createApplication({}, silentLog);
  const temporary = await createTemporaryTopology(
    app,
    { spec: JSON.parse(process.argv[2] ?? ''), portRequirements: { firstPort: 'required' } },
    work(),
  );
  const { connectionSettings: access, needsAddressMap } = temporary;
  const mapped = Object.keys(JSON.parse(access.variables.REDIS_NAT_MAP ?? '')).length;
  process.stdout.write(JSON.stringify({ mapped, needsAddressMap }));
  await temporary.remove(work());
  await app.close();
}

void main();
