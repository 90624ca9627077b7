import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { currentProcessLabels, hasVolumeCreatorExited } from '../../../../src/core/docker/holder-process';
import { LeaseWatcher } from '../../../../src/core/locks/lease-watch';
import { LABEL } from '../../../../src/core/stored/labels';

const [scope, pid, started] = currentProcessLabels()[LABEL.leaseProcess]?.split(' ') ?? [];

const volumeOf = (...maker: unknown[]) => ({
  name: maker.join('-'),
  labels: { [LABEL.lease]: 'lease', [LABEL.leaseProcess]: maker.join(' ') },
});

function stateOf(...volumes: ReturnType<typeof volumeOf>[]): string {
  const watch = new LeaseWatcher();
  watch.observe(volumes, Date.now());
  return watch.holderStateOf('lease');
}

describe.runIf(process.platform === 'linux')('the holder of a lease on this machine', () => {
  test('is gone as soon as it is killed, but not while it stands still', async () => {
    const child = spawn('sleep', ['60']);
    onTestFinished(() => void child.kill('SIGKILL'));
    await once(child, 'spawn');
    const since = readFileSync(`/proc/${child.pid}/stat`, 'latin1').split(' ')[21];
    const volume = volumeOf(scope, child.pid, since);
    child.kill('SIGSTOP');
    expect(stateOf(volume)).toBe('unsure');
    child.kill('SIGKILL');
    await once(child, 'exit');
    expect(stateOf(volume)).toBe('gone');
    expect(stateOf(volume, volumeOf(scope, pid, started))).toBe('unsure');
    expect(stateOf(volumeOf('elsewhere', child.pid, since))).toBe('unsure');
  });

  test('has ended if another process has its id', () => {
    expect(hasVolumeCreatorExited(volumeOf(scope, pid, started))).toBe(false);
    expect(hasVolumeCreatorExited(volumeOf(scope, pid, Number(started) - 1))).toBe(true);
  });
});

test('a label that is missing or unreadable proves nothing', () => {
  expect(hasVolumeCreatorExited({ labels: {} })).toBe(false);
  for (const id of ['0', '-1', 'self', '9'.repeat(30)])
    expect(hasVolumeCreatorExited(volumeOf(scope, id, 1))).toBe(false);
});
