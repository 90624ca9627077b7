import { setTimeout as sleep } from 'node:timers/promises';
import { text } from '../../core/model/text';
import { parseRequestUrl } from '../../drills/drill/with-programs/request-load';
import { promptForText, validationError } from '../core/dialogs/prompt';
import { t } from '../core/localize';

/** A program that works without requests has begun to work by then, so no URL is offered for it. ms */
const OFFER_DELAY_MS = 2000;

/** An empty answer means that no requests are sent. */
export const validateRequestUrl = (input: string): ReturnType<typeof validationError> =>
  input.trim() === '' || parseRequestUrl(input.trim())
    ? undefined
    : validationError(text('Use an http or https URL without a login, such as http://localhost:3000/.'));

interface UrlPromptOptions {
  readonly title: string;
  /** The name under which the program is shown. */
  readonly command: string;
  readonly printedUrl: Promise<URL>;
  /** A URL that did not work in the previous attempt. */
  readonly failedUrl: string | undefined;
}

/**
 * Offers to request the URL that an idle program has printed.
 * @param signal withdraws the offer
 * @returns undefined if the offer is declined or withdrawn
 */
export async function askToRequestPrintedUrl(
  { title, command, printedUrl, failedUrl }: UrlPromptOptions,
  signal: AbortSignal,
): Promise<URL | undefined> {
  const { href } = await printedUrl;
  await sleep(OFFER_DELAY_MS);
  if (signal.aborted) return undefined;
  const didUrlFailBefore = href === parseRequestUrl(failedUrl ?? '')?.href;
  const input = await promptForText(title, {
    prompt: didUrlFailBefore
      ? t('{0} is idle, and {1} did not work last time. Enter a URL that makes it use Redis.', command, href)
      : t(
          '{0} is idle, and has printed this URL. Request it during the drill, so that it uses Redis?',
          command,
        ),
    value: didUrlFailBefore ? '' : href,
    validate: validateRequestUrl,
    signal,
  });
  return parseRequestUrl(input?.trim() ?? '');
}
