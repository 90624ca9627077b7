export interface JunitCase {
  readonly title: string;
  readonly failureMessage?: string | undefined;
  readonly skipReason?: string | undefined;
}

export interface JunitSuite {
  readonly name: string;
  /** When it began, ms since 1970. */
  readonly startedAt: number;
  readonly cases: readonly JunitCase[];
  readonly output: readonly string[];
}

/** A suite that has just ended as JUnit XML, for the test reports of CI systems. */
export function junitXml({ name, startedAt: at, cases, output }: JunitSuite): string {
  const failureCount = cases.filter(({ failureMessage: failure }) => failure !== undefined).length;
  const skippedCount = cases.filter(({ skipReason: skipped }) => skipped !== undefined).length;
  const seconds = ((Date.now() - at) / 1000).toFixed(3);
  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    `<testsuites tests="${cases.length}" failures="${failureCount}">`,
    `  <testsuite name="${escapeXml(name)}" tests="${cases.length}" failures="${failureCount}" errors="0" skipped="${skippedCount}" time="${seconds}" timestamp="${new Date(at).toISOString().slice(0, 19)}">`,
    ...cases.flatMap(({ title: what, failureMessage: failure, skipReason: skipped }, i) => {
      // All cases judge the same run, and CI systems add their times up.
      const openTag = `    <testcase classname="${escapeXml(name)}" name="${escapeXml(what)}" time="${i === 0 ? seconds : 0}"`;
      const message = failure ?? skipped;
      if (message === undefined) return [`${openTag}/>`];
      return [
        `${openTag}>`,
        `      <${failure === undefined ? 'skipped' : 'failure'} message="${escapeXml(message)}"/>`,
        '    </testcase>',
      ];
    }),
    `    <system-out>${output.map(escapeXml).join('\n')}</system-out>`,
    '  </testsuite>',
    '</testsuites>',
    '',
  ].join('\n');
}

/** Names and errors come from servers. Control characters are not allowed in XML, not even escaped. */
const escapeXml = (content: string): string =>
  content.replace(/\p{Cc}/gu, ' ').replace(/[&<>"]/g, (char) => `&#${char.charCodeAt(0)};`);
