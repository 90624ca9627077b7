/** The options with which `run --drill` calls a web server. */
import { type Command, InvalidArgumentError } from 'commander';
import { parseRequestUrl } from '../../../drills/drill/with-programs/request-load';

type HttpHeader = readonly [name: string, value: string];

export interface HttpRequestFlags {
  readonly request?: URL;
  readonly requestHeader?: readonly HttpHeader[];
  readonly requestRate?: number;
  readonly requestStatus?: readonly number[];
}

/** At a lower rate, a recovery would take longer to show than a drill waits. */
const REQUESTS_PER_SECOND_LIMITS = { min: 0.5, max: 100 };

export function parseRequestUrlOption(input: string): URL {
  const url = parseRequestUrl(input);
  if (url) return url;
  throw new InvalidArgumentError('Use an http or https URL without a login, such as http://localhost:3000/.');
}

/** Parses `NAME=VARIABLE`. A header often holds a token, which must not be among the arguments. */
export function collectRequestHeader(
  input: string,
  previous: readonly HttpHeader[] = [],
): readonly HttpHeader[] {
  const [, name, variable = ''] = /^([\w-]+)=([a-z_]\w*)$/i.exec(input) ?? [];
  if (name === undefined)
    throw new InvalidArgumentError(
      'Name the header and the variable that has its value, as in Authorization=API_TOKEN.',
    );
  const value = process.env[variable];
  if (value === undefined || !/^[\t\x20-\x7e]*$/.test(value))
    throw new InvalidArgumentError('Set that variable to one line of ASCII text.');
  return [...previous, [name, value]];
}

export function parseRequestRate(input: string): number {
  const rate = Number(input);
  if (rate >= REQUESTS_PER_SECOND_LIMITS.min && rate <= REQUESTS_PER_SECOND_LIMITS.max) return rate;
  throw new InvalidArgumentError(
    `Use a number from ${REQUESTS_PER_SECOND_LIMITS.min} to ${REQUESTS_PER_SECOND_LIMITS.max}.`,
  );
}

export function collectRequestStatuses(input: string, previous: readonly number[] = []): readonly number[] {
  if (/^[45]\d\d(?:,[45]\d\d)*$/.test(input)) return [...previous, ...input.split(',').map(Number)];
  throw new InvalidArgumentError(
    'List statuses from 400 to 599, as in 401,404. Lower ones are always accepted.',
  );
}

export const withHttpRequestOptions = (command: Command): Command =>
  command
    .option(
      '--request <url>',
      'wait until this URL answers, and keep calling it during the drill',
      parseRequestUrlOption,
    )
    .option(
      '--request-header <name=variable>',
      'send this header, with the value of that variable; can be repeated',
      collectRequestHeader,
    )
    .option('--request-rate <n>', 'how many requests to send each second (default: 4)', parseRequestRate)
    .option(
      '--request-status <list>',
      'count these statuses as answers too, such as 401,404',
      collectRequestStatuses,
    );
