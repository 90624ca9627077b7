import { maskArgumentsEchoedIn } from '../../core/model/mask';

/** Errors repeat arguments, and end up in the logs of CI jobs. */
export const maskArgumentSecrets = (message: string): string =>
  maskArgumentsEchoedIn(message, process.argv.slice(2));
