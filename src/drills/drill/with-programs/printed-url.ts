import { stripVTControlCharacters } from 'node:util';
import { parseRequestUrl } from './request-load';

/** A server that listens on one of these is reached as `localhost`. */
const WILDCARD_HOSTS = ['0.0.0.0', '[::]'];

const LOOPBACK_PATTERN = /^(?:localhost|127(?:\.\d+){3}|\[::1\])$/;

/** How much of an unfinished line is kept: a progress bar may never end its line. */
const MAX_LINE_LENGTH = 2000;

/** The first URL in a line that leads to this machine. Others are links, for example to a framework's manual. */
function localUrlIn(line: string): URL | undefined {
  for (const [candidate] of stripVTControlCharacters(line).matchAll(/https?:\/\/[!#-&(-;=?-_a-~]+/g)) {
    const url = parseRequestUrl(candidate.replace(/[.,;:!)]+$/, ''));
    if (url && WILDCARD_HOSTS.includes(url.hostname)) url.hostname = 'localhost';
    if (url && LOOPBACK_PATTERN.test(url.hostname)) return url;
  }
  return undefined;
}

/** Returns a reader for one output of a program, which reports the local URLs in it. A line may arrive in pieces. */
export function createPrintedUrlReader(onUrl: (url: URL) => void): (output: string) => void {
  let unfinishedLine = '';
  return (output) => {
    const lines = (unfinishedLine + output).split(/[\r\n]/);
    unfinishedLine = (lines.pop() ?? '').slice(-MAX_LINE_LENGTH);
    for (const url of lines.flatMap((line) => localUrlIn(line) ?? [])) onUrl(url);
  };
}
