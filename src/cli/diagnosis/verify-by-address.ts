import { plainConditions, plainGaps } from '../../api/core/plain-topology';
import { Failure } from '../../core/model/failure';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { checksOf } from '../../diagnosis/addresses/watch-address';
import { diagnoseTopology } from '../../diagnosis/findings/diagnose';
import { describeGaps } from '../../diagnosis/findings/inputs';
import { inCommands } from '../core/advice';
import type { Invocation } from '../core/invocation';
import { SIGNS, say } from '../core/output';
import { failoverLines } from '../topologies/failover-lines';

/** `verify` for a URL. @returns whether all checks passed */
export async function verifyByAddress(
  { app, out, operation }: Invocation,
  { id }: TopologySnapshot,
  writes: boolean,
): Promise<boolean> {
  if (writes)
    throw new Failure(
      text('Servers that are watched by address are read-only in Topology Lab, which never changes them.'),
      {
        next: text('Use {0}.', '--no-write'),
      },
    );
  const diagnosis = await diagnoseTopology(app, id, operation.signal);
  const { gaps = [], conditions = [] } = diagnosis;
  const checks = checksOf(diagnosis).map((check) => ({ ...check, what: say(check.what) }));
  const passed = checks.every(({ outcome }) => outcome === 'passed');
  const notes = [text('Writes were not checked.'), describeGaps(gaps) ?? []].flat();
  out.result(
    {
      passed,
      writes,
      checks,
      notChecked: plainGaps(gaps, inCommands),
      failoverConditions: plainConditions(conditions, inCommands),
    },
    [
      ...checks.flatMap(({ what, evidence }) => [
        `${passed ? SIGNS.ok : SIGNS.error} ${what}`,
        ...evidence.map((line) => `    ${line}`),
      ]),
      ...notes.map((note) => `${SIGNS.off} ${say(note)}`),
      ...failoverLines(conditions),
    ],
  );
  return passed;
}
