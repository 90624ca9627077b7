import { CA_FILE_VARIABLE, PASSWORD_VARIABLE } from '../../../../src/core/model/client-environment';
import type { TopologyShape } from '../../../../src/core/model/spec';
import { removeTopology } from '../../../../src/topologies/removal/remove-topology';
import { work } from '../../../fixtures/fixture';
import { forRelease, testRows } from '../../../fixtures/variants';
import { clientFixture } from '../connection-code/client-fixture';
import { AWKWARD, runCopiedCode } from '../connection-code/copied-code';

const clients = clientFixture();
const { fixture, scratch } = clients;

testRows<[TopologyShape, string]>([
  ['replication', 'valkey/valkey:8.1'],
  forRelease(['sentinel', 'redis:7.0']),
  forRelease(['cluster', 'redis:8.0']),
])(
  'code for a client on this machine works over TLS, and verifies whom it speaks to: %s on %s',
  async (shape, image) => {
    const spec = await fixture.spec(shape, image, { auth: 'password', tls: true });
    const { id } = await fixture.create(spec, { password: AWKWARD });
    const ca = scratch.file(`${shape}.crt`, (await fixture.monitor.credentials.caCertificateOf(id)) ?? '');
    await runCopiedCode(clients, id, { [PASSWORD_VARIABLE]: AWKWARD, [CA_FILE_VARIABLE]: ca });
    await removeTopology({ monitor: fixture.monitor, operation: work() }, id);
  },
  120_000,
);
