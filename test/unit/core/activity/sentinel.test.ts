import { describe, expect, test } from 'vitest';
import { ActivityLog } from '../../../../src/core/activity/activity-log';
import { mainFailoverSteps } from '../../../../src/core/activity/main-steps';
import {
  parseSentinelMessage,
  parseSwitchMaster,
  sentinelActivityEvent,
} from '../../../../src/core/activity/sentinel-events';
import { render } from '../../../../src/core/model/text';
import { observed } from '../../../fixtures/offline/observed';
import { play, RECORDINGS, read, snapshotOf } from './recorded';

const [first] = RECORDINGS;
if (!first) throw new Error('no recording');

/** The shape of the story, without what differs from run to run: times, ports, who led. */
const gist = (lines: readonly string[]) =>
  lines.map((l) =>
    l
      .replace(/^\+\d+ /, '')
      .replace(/sentinel-\d/g, 'S')
      .replace(/\d+\.\d s/, 'T'),
  );

describe.each(RECORDINGS)('the recording of $image', (recording) => {
  const [old, one, two] = recording.nodes.map((n) => n.name);
  const entries = play(recording).latestEntries(200);
  const [killed, byHand] = entries.filter((e) => e.kind === 'failover');
  const promoted = killed && read(killed).join().includes(`${one} is master`) ? one : two;
  const other = promoted === one ? two : one;

  test('has two failovers, and little beside them', () => {
    expect(gist(entries.map((e) => render(e.what)))).toEqual([
      `${old} → ${promoted}: a new master after T`,
      `${old} started`,
      `All sentinels: ${old} is responding again`,
      `${old} is reconfigured as a replica`,
      `${promoted} → ${old}: failed over within T`,
      `${promoted} is reconfigured as a replica`,
    ]);
  });

  test('lists every step of the killed master’s failover, from its cause to its completion', () => {
    expect(killed && gist(read(killed))).toEqual([
      `failover: ${old} → ${promoted}: a new master after T`,
      `${old} was killed (exit code 137)`,
      `All sentinels: ${old} is down (SDOWN: no reply for 1 s)`,
      `Enough sentinels agree that ${old} is down (ODOWN: 2, with a quorum of 2)`,
      `S requests a failover of ${old}`,
      'All sentinels voted for S to lead the failover (epoch 1)',
      'S leads the failover',
      'A replica is being chosen',
      `${promoted} is chosen`,
      `${promoted} is being promoted`,
      `Waiting for ${promoted} to become master`,
      `${promoted} is master`,
      'The other replicas are told to follow the new master',
      `${other} is told to follow the new master`,
      `All sentinels notified clients that ${promoted} is master`,
      `${other} follows the new master`,
      'The failover is complete',
    ]);
  });

  test('has five main steps after its cause', () => {
    expect(killed && gist(mainFailoverSteps(killed).map(({ what }) => render(what))).slice(1)).toEqual([
      `All sentinels: ${old} is down (SDOWN: no reply for 1 s)`,
      `Enough sentinels agree that ${old} is down (ODOWN: 2, with a quorum of 2)`,
      'S leads the failover',
      `${promoted} is master`,
      `All sentinels notified clients that ${promoted} is master`,
    ]);
  });

  test('counts its times from the cause', () => {
    const die = recording.events.find((e) => e.action === 'die');
    expect(killed?.at).toBe(die?.at);
    expect(killed?.steps?.[0]?.offsetMs).toBe(0);
    const offsets = killed?.steps?.map((s) => s.offsetMs) ?? [];
    expect(offsets).toEqual([...offsets].sort((a, b) => a - b));
  });

  test('shows a warning that there is no new master yet when it is played only half-way', () => {
    const tried = recording.messages.find(([, , channel]) => channel === '+try-failover');
    const half = play(recording, tried?.[1])
      .latestEntries(10)
      .find((e) => e.kind === 'failover');
    expect(half && render(half.what)).toBe(`Failover of ${old}: no new master yet`);
    expect(half?.severity).toBe('warning');
  });

  test.for(['012', '021', '102', '120', '201', '210'])(
    'is one entry if a window that stood still reads the sentinels in the order %s',
    (order) => {
      const sentinels = recording.nodes.filter((n) => n.intended === 'sentinel').map((n) => n.name);
      const end = recording.messages.find(([, , channel]) => channel === '+failover-end')?.[1] ?? 0;
      const heard = recording.messages.filter(([, at]) => at <= end);
      const [leader, , , master = ''] = heard.find(([, , channel]) => channel === '+try-failover') ?? [];
      const rival = sentinels.find((name) => name !== leader) ?? '';
      const withRival = [[rival, 0, '+try-failover', master] as const, ...heard];
      const messages = [...order]
        .flatMap((digit) => withRival.filter(([by]) => by === sentinels[Number(digit)]))
        .map(([by, , channel, payload], i) => [by, end + i, channel, payload] as const);
      const told = play({ ...recording, messages }, end + messages.length).latestEntries(200);
      expect(gist(told.map((e) => render(e.what)))).toEqual([`${old} → ${promoted}: a new master after T`]);
      // Without logs, as for servers that are watched by address.
      expect(told.flatMap(read).join('\n')).not.toMatch(
        / notified clients.*(leads the failover|Enough sentinels)/s,
      );
    },
  );

  test('leaves no address and no run id in the words', () => {
    const all = entries.flatMap(read).join('\n');
    expect(all).not.toMatch(/\d+\.\d+\.\d+\.\d+|[0-9a-f]{16}/);
  });

  test('shows a requested failover without a failure as its cause', () => {
    const told = byHand ? read(byHand) : [];
    expect(gist(told).slice(0, 2)).toEqual([
      `failover: ${promoted} → ${old}: failed over within T`,
      `S requests a failover of ${promoted}`,
    ]);
    expect(gist(told).at(-1)).toBe('The failover is complete');
  });
});

describe('single messages', () => {
  const snapshot = snapshotOf(first);
  const [s1, s2, s3] = snapshot.nodes.filter((n) => n.intendedRole === 'sentinel');
  const m = snapshot.nodes[0] ?? observed(0, { kind: 'pending' });
  const say = (activity: ActivityLog, channel: string, payload: string, at = 1000, by = s1) => {
    const event = by && sentinelActivityEvent(snapshot, by, channel, payload, at);
    if (event) activity.add(event);
    return activity.latestEntries(10).map((e) => read(e).join(' | '));
  };
  const about = `master sessions ${m.container?.ip} ${m.port}`;

  test('are parsed into instance, address, master name and the rest', () => {
    expect(
      parseSentinelMessage('+sdown', 'slave 10.0.0.3:6380 10.0.0.3 6380 @ m 10.0.0.2 6379'),
    ).toMatchObject({
      instance: { kind: 'slave', name: '10.0.0.3:6380', ip: '10.0.0.3', port: 6380 },
      masterName: 'm',
      trailingText: '',
    });
    expect(parseSentinelMessage('+odown', 'master m fd00::2 6379 #quorum 2/2')).toMatchObject({
      instance: { ip: 'fd00::2' },
      masterName: 'm',
      trailingText: '#quorum 2/2',
    });
    expect(parseSwitchMaster('m 10.0.0.2 6379 10.0.0.3 6380')).toEqual({
      name: 'm',
      old: { ip: '10.0.0.2', port: 6379 },
      now: { ip: '10.0.0.3', port: 6380 },
    });
    expect(parseSwitchMaster('nonsense')).toBeUndefined();
  });

  test('that are unknown or malformed are shown verbatim', () => {
    expect(say(new ActivityLog(), '+something-new', 'with <b>words</b>')).toEqual([
      'sentinel: sentinel-1: +something-new with <b>words</b>',
    ]);
    expect(say(new ActivityLog(), '+switch-master', 'odd')).toEqual([
      'sentinel: sentinel-1: +switch-master odd',
    ]);
    expect(say(new ActivityLog(), '+sdown', `master others 10.9.9.9 6379`)).toEqual([
      'sentinel: sentinel-1: +sdown master others 10.9.9.9 6379',
    ]);
  });

  test('that several sentinels send alike are one entry; a state that ends and returns is a new entry', () => {
    const activity = new ActivityLog();
    say(activity, '+sdown', about, 1000);
    say(activity, '+sdown', about, 1100, s2);
    expect(say(activity, '+sdown', about, 1200)).toEqual([
      `sentinel: sentinel-1, sentinel-2: ${m.name} is down (SDOWN: no reply for 1 s)`,
    ]);
    say(activity, '-sdown', about, 2000);
    expect(say(activity, '+sdown', about, 3000).length).toBe(3);
  });

  test('that every sentinel sends say “All sentinels” instead of listing them', () => {
    const activity = new ActivityLog();
    say(activity, '+sdown', about, 1000, s2);
    say(activity, '+sdown', about, 1100, s1);
    expect(say(activity, '+sdown', about, 1200, s3)).toEqual([
      `sentinel: All sentinels: ${m.name} is down (SDOWN: no reply for 1 s)`,
    ]);
  });

  test('a failover that is given up says why', () => {
    const activity = new ActivityLog();
    say(activity, '+sdown', about, 1000);
    say(activity, '+try-failover', about, 1100);
    const [entry] = say(activity, '-failover-abort-no-good-slave', about, 1200);
    expect(entry).toContain(`Failover of ${m.name} aborted`);
    expect(entry).toContain('no replica is suitable');
    expect(activity.latestEntries(1)[0]?.severity).toBe('error');
  });

  test('hello messages, new epochs and role reports are not recorded, but TILT mode is', () => {
    const activity = new ActivityLog();
    say(activity, '__sentinel__:hello', 'x');
    say(activity, '+new-epoch', '7');
    say(activity, '-role-change', `${about} new reported role is slave`);
    say(activity, '+slave', `slave a ${m.container?.ip} ${m.port} @ sessions 10.0.0.9 1`);
    expect(say(activity, '+tilt', '#tilt mode entered')).toEqual([
      'sentinel: sentinel-1 is in TILT mode (monitors, but takes no action) because its clock jumped or it ran too slowly',
    ]);
  });
});
