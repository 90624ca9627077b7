import type { TierResult } from './tier-run';

/**
 * For `--strict`: what did not run is a failure, unless it is for another operating system.
 * @param mayLack parts of the reasons that are expected on this machine
 */
export function failOnOmissions(result: TierResult, mayLack: readonly string[]): TierResult {
  const unexpected = result.notRun.filter(
    ({ why, isForOtherSystem }) => !isForOtherSystem && !mayLack.some((part) => why.includes(part)),
  );
  return {
    ...result,
    notRun: result.notRun.filter((one) => !unexpected.includes(one)),
    failures: [
      ...result.failures,
      ...unexpected.map(({ what, why }) => ({ ...(what && { file: what }), message: `did not run: ${why}` })),
    ],
  };
}
