/**
 * Refuses a snapshot before it is copied, if its beginning shows that it cannot load. A server of the target's image
 * judges that: only it knows which versions, types and opcodes it can read.
 */

import type { Engine } from '../../core/docker/engine';
import { putFiles } from '../../core/docker/files/files';
import { atLeast, versionOf } from '../../core/model/images/server-version';
import { loadFailure, rejectsWhatItRead } from '../../core/model/rdb/load-failure';
import { snapshotField } from '../../core/model/rdb/snapshot-fields';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { generatePassword } from '../create/new-secrets';
import { serverVersionOf } from '../servers/inspect-image';
import { startTemporaryServer } from '../servers/temporary-server';
import { DUMP_FILE } from './backup-layout';
import { readText, VERSION_WITHIN_BYTES } from './data-file';
import { imageOf } from './data-masters';
import type { DataSource } from './data-sources';

/** How much of a file the server gets. A shorter file is simply loaded. */
const BEGINNING_BYTES = 1024 * 1024;

/** Beside the import of a file of this size, one more server costs next to nothing. */
const LARGE_BYTES = 100 * 1024 * 1024;

/** @throws Failure if a beginning cannot load; Cancelled */
export async function checkBeginnings(
  engine: Engine,
  masters: readonly NodeSnapshot[],
  sources: readonly DataSource[],
  signal: AbortSignal,
): Promise<void> {
  for (const { name, parts, bytes } of sources) {
    const [file] = parts;
    // A frame that is cut off does not decode to a beginning of its content.
    if (file?.content !== 'snapshot' || file.hasEnvelope) continue;
    // The file is read again as a whole, and that says why it cannot be.
    const beginning = Buffer.from(await readText(file, BEGINNING_BYTES).catch(() => ''), 'latin1');
    if (beginning.length < BEGINNING_BYTES) continue;
    const mayBeLarge = file.isCompressed || bytes >= LARGE_BYTES;
    if (mayBeLarge || !masters.every((master) => knowsWriter(master, beginning)))
      await tryBeginning(engine, await imageOf(engine, masters, 'oldest'), name, beginning, signal);
  }
}

/** Whether a snapshot says that a server's own product wrote it, in the same or an older version. */
function knowsWriter({ answer }: NodeSnapshot, beginning: Buffer): boolean {
  const server = answer.kind === 'data' ? versionOf(answer.server) : undefined;
  if (!server) return false;
  const version = snapshotField(beginning.subarray(0, VERSION_WITHIN_BYTES), `${server.product}-ver`);
  const writer = version === undefined ? undefined : versionOf({ product: server.product, version });
  return writer !== undefined && atLeast(server, writer.major, writer.minor);
}

async function tryBeginning(
  engine: Engine,
  image: string,
  name: string,
  beginning: Buffer,
  signal: AbortSignal,
): Promise<void> {
  const { product } = await serverVersionOf(engine, image, signal);
  const password = generatePassword();
  const owner = { mode: 0o600, uid: 0, gid: 0 };
  let ranOut: unknown;
  const options = {
    name,
    image,
    setup: 'cd /',
    command: `${product}-server /beginning.conf`,
    waitingFor: text('Loading the backup of {0}', name),
    fill: (id: string, port: number) => {
      const conf = `port ${port}\nrequirepass ${password}\ndatabases 1024\nsave ""\n`;
      const files = [
        { ...owner, path: 'beginning.conf', content: conf },
        { ...owner, path: DUMP_FILE, content: beginning },
      ];
      return putFiles(engine, id, '/', files, { signal });
    },
    login: async () => ({ password }),
    failure: (output: string) => {
      const failure = loadFailure(name, image, output);
      // Any other complaint may be about the cut, or about a module that this server was not given.
      if (!rejectsWhatItRead(output)) ranOut = failure;
      return failure;
    },
  };
  try {
    await (await startTemporaryServer(engine, options, signal)).end();
  } catch (error) {
    if (error !== ranOut) throw error;
  }
}
