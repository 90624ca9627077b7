import { Failure } from '../../core/model/failure';
import { parseServerLog } from '../../core/model/parse/parse-log';
import { type Text, text } from '../../core/model/text';

const MALFORMED_RDB_MESSAGE = /Duplicated key found|Unknown (RDB (string )?|length )encoding|Invalid LZF/i;

const RDB_TOO_NEW_MESSAGE = /can't handle RDB format|foreign RDB/i;

/** Whether a server has rejected bytes that it has read, so that nothing after them could make a snapshot load. */
export const hasRejectedRdb = (output: string): boolean =>
  MALFORMED_RDB_MESSAGE.test(output) || RDB_TOO_NEW_MESSAGE.test(output);

/**
 * Whether a server has logged that it will not go on. Its exit may be far off: it first checks the whole file again, or
 * writes a crash report, in which it can hang.
 */
export const hasLoggedFatalError = (output: string): boolean =>
  /BUG REPORT START|Fatal error loading|Internal error in RDB reading(?!.*resuming operation)/.test(output);

/** The messages that servers log when they cannot load a snapshot (rdb.c), the most specific first. */
const LOAD_ERROR_ADVICE: readonly (readonly [RegExp, Text])[] = [
  [
    /no matching module|module data I can't load/i,
    text(
      'The snapshot contains data of a module that this image does not load. Choose a topology that has the module.',
    ),
  ],
  [
    /unsupported RDB stream envelope/i,
    text(
      'The snapshot is compressed in a way that this image cannot read, or its first bytes are damaged. Choose the image that wrote the snapshot, or save the snapshot again with “rdbcompression yes”.',
    ),
  ],
  [/corrupt streaming-compressed RDB/i, text('The file is truncated or damaged.')],
  // Older servers do not recognize a compressed snapshot.
  [
    /wrong signature/i,
    text(
      'The snapshot’s format is too new for this image. Choose a topology that runs the product (Redis or Valkey) that wrote the snapshot, in the same or a newer version. A snapshot that was saved with “rdbcompression lz4” or “zstd” needs Valkey 9.2 or later.',
    ),
  ],
  [
    RDB_TOO_NEW_MESSAGE,
    text(
      'The snapshot’s format is too new for this image. Choose a topology that runs the product (Redis or Valkey) that wrote the snapshot, in the same or a newer version.',
    ),
  ],
  [/wrong RDB checksum|CRC error/i, text('The file is damaged: its checksum does not match.')],
  [MALFORMED_RDB_MESSAGE, text('The file is truncated or damaged.')],
  [/unexpected EOF|short read/i, text('The file is truncated or damaged.')],
  // A file that ends inside a stream gets other messages, such as "Stream listpacks loading failed."
  [/-> (Stream .* loading failed|Error reading the consumer)/, text('The file is truncated or damaged.')],
];

/** Warnings that servers log on some machines, whether they start or not. */
const IRRELEVANT_WARNING =
  /^(WARNING|Warning: no config file|Server (started|initialized))|bus port is not authenticated/;

/** A module may warn and carry on. If it gives up, the server says so itself. */
const MODULE_MESSAGE = /^<\w+> /;

const ERROR_MESSAGE =
  /error|can't|fatal|unknown|unresolved|invalid|wrong|fail|exiting|abort|not found|denied/i;

/**
 * Why a server exited while it started, in its own words. Only warnings count: the banners of modules are full of words
 * such as `bf-error-rate` and `git sha: unknown`.
 * @returns undefined if it did not complain, as when it was killed
 */
export function findStartupError(output: string): string | undefined {
  const warnings = parseServerLog(output)
    .filter(({ level, message }) => level !== 'notice' && !IRRELEVANT_WARNING.test(message))
    .map(({ message }) => message);
  return warnings.some((message) => !MODULE_MESSAGE.test(message) && ERROR_MESSAGE.test(message))
    ? warnings.slice(-3).join('; ')
    : undefined;
}

/** A crash report (debug.c), of which the output may have only a part. */
const CRASH_REPORT = /BUG REPORT (START|END)|Preparing to test memory region/;

/** Explains from a server's last output why it exited instead of loading a snapshot. */
export function rdbLoadFailure(snapshotName: string, image: string, output: string): Failure {
  const lines = parseServerLog(output).map(({ message }) => message);
  const what = text('The data of {0} could not be loaded by the image {1}', snapshotName, image);
  for (const [pattern, next] of LOAD_ERROR_ADVICE) {
    const why = lines.find((line) => pattern.test(line));
    if (why) return new Failure(what, { why, next });
  }
  if (CRASH_REPORT.test(output))
    return new Failure(what, {
      why: lines.find((line) => /crashed by signal|==> /.test(line)) ?? 'the server crashed',
      next: text(
        'Choose a topology that runs the product (Redis or Valkey) and the modules that wrote the snapshot, in the same or a newer version.',
      ),
    });
  return new Failure(what, {
    why: findStartupError(output) ?? 'the server exited without a complaint',
    next: text('Check that the file is intact, and that the engine has enough memory to load it.'),
    remedies: ['showLog'],
  });
}
