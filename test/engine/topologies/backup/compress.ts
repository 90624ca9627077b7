import { execFileSync } from 'node:child_process';
import { programOf } from '../../../lab/engines/program';

/** What Valkey 9.2 writes with `rdbcompression lz4` or `zstd`. @param line a program with its options */
export async function compress(snapshot: Buffer, line: string): Promise<Buffer> {
  const [codec = '', ...options] = line.split(' ');
  const program = await programOf(codec, [codec]);
  const frame = execFileSync(program, ['-cq', ...options], { input: snapshot, maxBuffer: 2 ** 26 });
  return Buffer.concat([Buffer.from([0x56, 0x43, 0x53, 1, codec === 'lz4' ? 1 : 2, 0, 1]), frame]);
}
