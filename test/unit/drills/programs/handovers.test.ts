import { expect, test } from 'vitest';
import {
  endFaultForPrograms,
  evidenceFromForwardedTraffic,
} from '../../../../src/drills/programs/forwarded/forwarded-evidence';
import { excuseWorkloadsTakenOver } from '../../../../src/drills/programs/handovers';
import { judgeProgram } from '../../../../src/drills/programs/judge';
import { programVerdict } from '../../../../src/drills/programs/program-impact';
import { AFTER, BEFORE, connect, END, every, FAULT, newTrafficLog, TAKEOVER } from './scenario';

const LEADS = ['EVAL renew 1 leader', 'INCR cron'];
const STANDS_BY = ['SET leader me NX'];

test.each([
  ['swap roles', STANDS_BY, LEADS, 'survived'],
  ['both stand by', STANDS_BY, STANDS_BY, 'failed'],
  ['go on without their leader', [], LEADS, 'failed'],
])(
  'of two peers that %s, the former leader passes only if it hands its work over and goes on',
  (_, first, second, verdict) => {
    const log = newTrafficLog();
    const work = (name: string, period: readonly [number, number], lines: string[]): void =>
      connect(log, log.master).play([
        { at: period[0], line: `CLIENT SETNAME ${name}` },
        ...lines.flatMap((line) => every(400, period, line)),
      ]);
    work('a', BEFORE, LEADS);
    work('b', BEFORE, STANDS_BY);
    log.beginFault('old', FAULT, 'kill');
    log.changeMaster('new', TAKEOVER);
    work('a', AFTER, first);
    work('b', AFTER, second);
    endFaultForPrograms(log, END, true);
    const programs = excuseWorkloadsTakenOver(evidenceFromForwardedTraffic(log, 'forwarder', END));
    expect(programs.map((one) => programVerdict(judgeProgram(one, { faultAt: FAULT, until: END })))).toEqual([
      verdict,
      'survived',
    ]);
  },
);
