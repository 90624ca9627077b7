import { constants } from 'node:os';

export const EXIT_OK = 0;
/** Something failed or is not well. */
export const EXIT_FAILED = 1;
/** The command itself was wrong, or a file that it was to judge cannot be read. */
export const EXIT_USAGE_ERROR = 2;

/** The exit code of a command that did not finish: as a shell reports a signal, if one interrupted it. */
export const exitCodeForAbortSignal = ({ reason }: AbortSignal): number =>
  typeof reason === 'string' ? 128 + constants.signals[reason as NodeJS.Signals] : EXIT_FAILED;
