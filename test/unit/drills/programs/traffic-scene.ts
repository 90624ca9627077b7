import { expect } from 'vitest';
import { isProgramImpact } from '../../../../src/core/stored/program-reports';
import type { ForwardedCommand, ForwardedReply } from '../../../../src/drills/forwarder/exchange';
import { ConnectionTrafficRecorder } from '../../../../src/drills/programs/forwarded/connection-log';
import { evidenceFromForwardedTraffic } from '../../../../src/drills/programs/forwarded/forwarded-evidence';
import { TrafficLog } from '../../../../src/drills/programs/forwarded/traffic-log';
import { hasUnrecoveredWorkload, judgeProgram } from '../../../../src/drills/programs/judge';
import { programVerdict } from '../../../../src/drills/programs/program-impact';

export const [FAULT, TAKEOVER, END] = [30_000, 35_000, 60_000];

export const programsBehind = (log: TrafficLog, now: number) =>
  evidenceFromForwardedTraffic(log, 'forwarder', now).filter(hasUnrecoveredWorkload);

/** One program whose connections are forwarded, and whose master `old` is replaced by `new`. */
export function scene() {
  const log = new TrafficLog('old', new Set(['incr', 'rpush', 'blpop']), { command: 'shop' });
  const connect = (node = log.master, clientName?: string) => {
    const waiting: ForwardedCommand[] = [];
    const listener = new ConnectionTrafficRecorder(log, {
      node,
      host: '127.0.0.1',
      getUnansweredCommands: () => waiting,
    });
    const send = (line: string, sentAt: number): void => {
      const [name = '', key] = line.split(' ');
      const command = {
        name,
        key,
        sentAt,
        isBlocking: name === 'blpop',
        ...(name.endsWith('subscribe') && key && { channels: [key] }),
        clientName: name === 'client' ? clientName : undefined,
        library: undefined,
      };
      waiting.push(command);
      listener.onCommand(command);
    };
    const answer = (at: number, reply: Partial<ForwardedReply> = {}): void =>
      listener.onReply(waiting.shift() as ForwardedCommand, {
        ...{
          kind: reply.errorCode ? 'error' : 'value',
          errorCode: undefined,
          isSubscribed: false,
          receivedAt: at,
        },
        ...reply,
      });
    const call = (line: string, at: number, reply?: Partial<ForwardedReply>): void => {
      send(line, at);
      answer(at, reply);
    };
    const repeat = (line: string, until: number, everyMs = 250): void => {
      for (const i of [3, 2, 1, 0]) call(line, until - i * everyMs);
    };
    if (clientName) call('client', 0);
    /** Works from then to the end. */
    const goOn = (line: string, from: number, everyMs = 250): void => {
      for (let at = from; at <= END; at += everyMs) call(line, at);
    };
    return Object.assign(listener, { send, answer, call, repeat, goOn });
  };
  const verdict = () => {
    log.endFault(END);
    const [impact] = evidenceFromForwardedTraffic(log, 'forwarder', END).map((one) =>
      judgeProgram(one, { faultAt: FAULT, until: END }),
    );
    expect(isProgramImpact(JSON.parse(JSON.stringify(impact)))).toBe(true);
    return impact && { ...impact, verdict: programVerdict(impact) };
  };
  const fail = (): void => log.beginFault('old', FAULT, 'kill');
  return { log, connect, verdict, fail, takeOver: () => log.changeMaster('new', TAKEOVER) };
}
