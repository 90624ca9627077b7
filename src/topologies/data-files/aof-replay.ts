/** Loading an append-only file means running its commands, and a server goes on after most of those that fail. */

import { Failure } from '../../core/model/failure';
import { parseServerLog } from '../../core/model/parse/parse-log';
import { type Text, text } from '../../core/model/text';

/**
 * No server writes these to the file. In one from a stranger, they would run without the usual checks. CONFIG stays:
 * modules call it while they load.
 */
const DISABLED_COMMANDS = ['DEBUG', 'MIGRATE', 'MODULE', 'REPLICAOF', 'SLAVEOF'];

/** The configuration of a temporary server that loads an append-only file. */
export const AOF_REPLAY_CONFIG: readonly string[] = [
  'appendonly yes',
  'appendfsync no',
  'auto-aof-rewrite-percentage 0',
  ...DISABLED_COMMANDS.map((command) => `rename-command ${command} ""`),
];

const REJECTED_COMMAND_PATTERN = /sending an error to its AOF-loading-client: (.*)/;

const TRUNCATED_PATTERN = /short read while loading the AOF|Revert incomplete MULTI/i;

const UNKNOWN_COMMAND_PATTERN = /unknown command/i;

const MALFORMED_PATTERN = /Bad file format reading the append only file/i;

const messagesIn = (output: string): string[] => parseServerLog(output).map(({ message }) => message);

/** The commands that a started server has left out, according to its output. */
export function aofReplayLosses(file: string, image: string, output: string): Text[] {
  const rejections = messagesIn(output).flatMap((line) => REJECTED_COMMAND_PATTERN.exec(line)?.[1] ?? []);
  return [
    ...rejections
      .slice(-1)
      .map((why) =>
        text(
          'The server in image {0} rejects some commands in {1}, so the changes made by those commands are missing: {2}.',
          image,
          file,
          why,
        ),
      ),
    ...(TRUNCATED_PATTERN.test(output)
      ? [text('{0} ends in the middle of a command: it is truncated, and what followed is missing.', file)]
      : []),
  ];
}

/** Why a server exited, if that was because of the commands in the file. */
export function aofReplayFailure(file: string, image: string, output: string): Failure | undefined {
  const why = messagesIn(output).find(
    (line) => UNKNOWN_COMMAND_PATTERN.test(line) || MALFORMED_PATTERN.test(line),
  );
  if (why === undefined) return undefined;
  return new Failure(text('The data of {0} could not be loaded by the image {1}', file, image), {
    why,
    next: UNKNOWN_COMMAND_PATTERN.test(why)
      ? text(
          'Choose a topology that runs the product (Redis or Valkey) and the modules that wrote the snapshot, in the same or a newer version.',
        )
      : text('The file is truncated or damaged.'),
  });
}
