import { type DrillReport, drillOutcome, longestWait, lostWrites } from '../domain/drill/drill-result';
import { exactDuration, formatCount } from '../domain/format';
import { say } from './output';

interface Limits {
  /** The longest that clients may have to wait, ms. */
  readonly maxOutage?: number;
  /** How many acknowledged writes may be lost. */
  readonly maxLost?: number;
}

/** What a drill had to prove. */
interface Expectation {
  readonly what: string;
  /** How it was instead; undefined if it was as expected. */
  readonly failure?: string | undefined;
}

export { lostWrites };

/** Judges a drill. A topology that does not recover is never as expected. */
export function expectationsOf(report: DrillReport, { maxOutage, maxLost }: Limits): Expectation[] {
  const outage = longestWait(report.felt);
  const lost = lostWrites(report);
  return [
    { what: 'The topology recovers', failure: report.trouble && say(report.trouble) },
    ...(maxOutage === undefined
      ? []
      : [
          {
            what: `Clients wait for ${exactDuration(maxOutage)} at most`,
            failure: outage > maxOutage ? `they waited for ${exactDuration(outage)}` : undefined,
          },
        ]),
    ...(maxLost === undefined
      ? []
      : [
          {
            what: `At most ${formatCount(maxLost)} acknowledged writes are lost`,
            failure:
              lost === undefined
                ? 'it could not be determined how many were lost'
                : lost > maxLost
                  ? `${formatCount(lost)} were lost`
                  : undefined,
          },
        ]),
  ];
}

/** The drill as a test suite, for the test reports of CI systems. */
export function junitReport(
  topology: string,
  report: DrillReport,
  expectations: readonly Expectation[],
): string {
  const failures = expectations.filter(({ failure }) => failure !== undefined).length;
  const seconds = (report.lastedMs / 1000).toFixed(3);
  const name = `Failure drill on ${topology}`;
  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    `<testsuites tests="${expectations.length}" failures="${failures}">`,
    `  <testsuite name="${xml(name)}" tests="${expectations.length}" failures="${failures}" errors="0" skipped="0" time="${seconds}" timestamp="${new Date(report.at).toISOString().slice(0, 19)}">`,
    ...expectations.flatMap(({ what, failure }) => {
      const test = `    <testcase classname="${xml(name)}" name="${xml(what)}" time="${seconds}"`;
      return failure === undefined
        ? [`${test}/>`]
        : [`${test}>`, `      <failure message="${xml(failure)}"/>`, '    </testcase>'];
    }),
    `    <system-out>${xml(say(drillOutcome(report)))}</system-out>`,
    '  </testsuite>',
    '</testsuites>',
    '',
  ].join('\n');
}

/** Names and errors come from servers. Control characters are not allowed in XML, not even escaped. */
const xml = (words: string): string =>
  words.replace(/\p{Cc}/gu, ' ').replace(/[&<>"]/g, (char) => `&#${char.charCodeAt(0)};`);
