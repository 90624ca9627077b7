/**
 * Refuses a snapshot before it is copied, if its beginning shows that it cannot load. A server of the target's image
 * judges that: only it knows which versions, types and opcodes it can read.
 */

import type { Engine } from '../../core/docker/engine';
import { writeContainerFiles } from '../../core/docker/files/files';
import { isVersionAtLeast, serverVersionOf } from '../../core/model/images/server-version';
import { readRdbAuxField } from '../../core/model/rdb/snapshot-fields';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { generatePassword } from '../create/new-secrets';
import { hasRejectedRdb, rdbLoadFailure } from '../nodes/load-failure';
import { readServerVersion } from '../servers/inspect-image';
import { startTemporaryServer } from '../servers/temporary-server';
import { DUMP_FILE } from './backup-layout';
import { RDB_VERSION_HEADER_BYTES, readFileStart } from './data-file';
import { oldestOrNewestMasterImage } from './data-masters';
import type { ImportSource } from './data-sources';

/** How much of a file the server gets. A shorter file is simply loaded. */
const TRIAL_HEAD_BYTES = 1024 * 1024;

/** Beside the import of a file of this size, one more server costs next to nothing. */
const LARGE_FILE_BYTES = 100 * 1024 * 1024;

/**
 * Refuses a snapshot before it is copied, if its beginning shows that it cannot load. A server of the target's image
 * judges that: only it knows which versions, types and opcodes it can read.
 * @throws Failure, Cancelled
 */
export async function assertRdbHeadsLoadable(
  engine: Engine,
  masters: readonly NodeSnapshot[],
  sources: readonly ImportSource[],
  signal: AbortSignal,
): Promise<void> {
  for (const { name, parts, bytes } of sources) {
    const [file] = parts;
    // A frame that is cut off does not decode to a beginning of its content.
    if (file?.contentKind !== 'snapshot' || file.hasValkeyCompression) continue;
    // A read error is ignored here: the file is read again as a whole, which reports it.
    const head = Buffer.from(await readFileStart(file, TRIAL_HEAD_BYTES).catch(() => ''), 'latin1');
    if (head.length < TRIAL_HEAD_BYTES) continue;
    const mayBeLarge = file.isGzipped || bytes >= LARGE_FILE_BYTES;
    if (mayBeLarge || !masters.every((master) => supportsWriterVersion(master, head)))
      await tryLoadingHead(
        engine,
        await oldestOrNewestMasterImage(engine, masters, 'oldest'),
        name,
        head,
        signal,
      );
  }
}

/** Whether a snapshot says that a server's own product wrote it, in the same or an older version. */
function supportsWriterVersion({ pollResult }: NodeSnapshot, head: Buffer): boolean {
  const server = pollResult.kind === 'data' ? serverVersionOf(pollResult.server) : undefined;
  if (!server) return false;
  const version = readRdbAuxField(head.subarray(0, RDB_VERSION_HEADER_BYTES), `${server.product}-ver`);
  const writerVersion =
    version === undefined ? undefined : serverVersionOf({ product: server.product, version });
  return writerVersion !== undefined && isVersionAtLeast(server, writerVersion.major, writerVersion.minor);
}

async function tryLoadingHead(
  engine: Engine,
  image: string,
  name: string,
  head: Buffer,
  signal: AbortSignal,
): Promise<void> {
  const { product } = await readServerVersion(engine, image, signal);
  const password = generatePassword();
  const filePermissions = { mode: 0o600, uid: 0, gid: 0 };
  let truncationFailure: unknown;
  const options = {
    name,
    image,
    setupScript: 'cd /',
    command: `${product}-server /beginning.conf`,
    waitMessage: text('Loading the backup of {0}', name),
    copyFilesInto: (id: string, port: number) => {
      const conf = `port ${port}\nrequirepass ${password}\ndatabases 1024\nsave ""\n`;
      const files = [
        { ...filePermissions, path: 'beginning.conf', content: conf },
        { ...filePermissions, path: DUMP_FILE, content: head },
      ];
      return writeContainerFiles(engine, id, '/', files, { signal });
    },
    readLogin: async () => ({ password }),
    startFailureFrom: (output: string) => {
      const failure = rdbLoadFailure(name, image, output);
      // Any other complaint may be about the cut, or about a module that this server was not given.
      if (!hasRejectedRdb(output)) truncationFailure = failure;
      return failure;
    },
  };
  try {
    await (await startTemporaryServer(engine, options, signal)).stopAndRemove();
  } catch (error) {
    if (error !== truncationFailure) throw error;
  }
}
