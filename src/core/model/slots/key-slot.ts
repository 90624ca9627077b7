import type { SlotRange } from '../slot-ranges';

/** CRC16-CCITT (XMODEM) of each byte: polynomial 0x1021, initial value 0, as in appendix A of the cluster specification. */
const CRC16_TABLE = Uint16Array.from({ length: 256 }, (_, byte) => {
  let crc = byte << 8;
  for (let bit = 0; bit < 8; bit++) crc = crc & 0x8000 ? (crc << 1) ^ 0x1021 : crc << 1;
  return crc;
});

/**
 * The slot of a key: CRC16 modulo 16384 of the key or, if it has one, of its hash tag (the content of the first `{…}`
 * unless empty).
 */
export function keySlot(key: string): number {
  return keySlotOfBytes(new TextEncoder().encode(key));
}

/** Like {@link keySlot}, for a key that may not be text. A string has one character for each byte here. */
export function keySlotOfBytes(key: Uint8Array | string): number {
  const open = indexOf(key, '{', 0);
  const close = open < 0 ? -1 : indexOf(key, '}', open + 1);
  const hasTag = close > open + 1;
  const end = hasTag ? close : key.length;
  let crc = 0;
  for (let index = hasTag ? open + 1 : 0; index < end; index++) {
    const byte = typeof key === 'string' ? key.charCodeAt(index) : (key[index] ?? 0);
    crc = ((crc << 8) & 0xffff) ^ (CRC16_TABLE[((crc >> 8) ^ byte) & 0xff] ?? 0);
  }
  return crc % 16384;
}

const indexOf = (key: Uint8Array | string, char: string, from: number): number =>
  typeof key === 'string' ? key.indexOf(char, from) : key.indexOf(char.charCodeAt(0), from);

/** Finds a key that starts with `prefix` and belongs to one of these slots. */
export function findKeyInSlots(prefix: string, [first, last]: SlotRange): string {
  for (let n = 0; ; n++) {
    const key = `${prefix}${n}`;
    const slot = keySlot(key);
    if (slot >= first && slot <= last) return key;
  }
}
