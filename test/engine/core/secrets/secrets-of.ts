import { createHash } from 'node:crypto';
import { readContainerFile } from '../../../../src/core/docker/files/files';
import { DATA_DIR, TLS_FOLDER } from '../../../../src/core/model/config/node-paths';
import type { TopologySecrets } from '../../../../src/core/model/secrets';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import { CA_KEY_PATH } from '../../../../src/topologies/server-config/tls';
import type { Fixture } from '../../../fixtures/fixture';

/**
 * Every secret of a topology: passwords, their hashes as servers store them, and the lines of private keys. Keys are
 * split into lines so that they are found both as base64 without line breaks and as text with escaped ones.
 */
export async function secretsOf(fixture: Fixture, topology: TopologySnapshot): Promise<string[]> {
  const { password, userPasswords: users }: TopologySecrets = await fixture.monitor.credentials.secretsOf(
    topology.id,
  );
  const words = [...(password === undefined ? [] : [password]), ...Object.values(users ?? {})];
  const hashes = words.map((word) => createHash('sha256').update(word).digest('hex'));
  return [...words, ...hashes, ...(await keyLines(fixture, topology))];
}

async function keyLines(fixture: Fixture, topology: TopologySnapshot): Promise<string[]> {
  if (!topology.spec?.tls) return [];
  const engine = await fixture.engine();
  const files = topology.nodes.flatMap(({ container }) =>
    [CA_KEY_PATH, `${TLS_FOLDER}/node.key`].map((path) =>
      readContainerFile(engine, container?.id ?? '', `${DATA_DIR}/${path}`),
    ),
  );
  const keys = (await Promise.all(files)).flatMap((file) => (file ? [file.toString('utf8')] : []));
  const lines = keys.flatMap((key) => key.split('\n').filter((line) => line !== '' && !line.startsWith('-')));
  // The first line of a key states its type and is the same in all keys, so only its end is used. A short last line
  // could occur anywhere and is left out.
  return lines.map((line) => line.slice(-40)).filter((line) => line.length === 40);
}
