/**
 * One of the fields at the beginning of a snapshot (rdb.c, rdbSaveInfoAuxFields). Its value is a short string, or one
 * that looked like a number and was written as 1, 2 or 4 bytes.
 */
export function snapshotField(snapshot: Uint8Array, name: string): string | undefined {
  const bytes = Array.from(snapshot, (byte) => String.fromCharCode(byte)).join('');
  const field = `\xfa${String.fromCharCode(name.length)}${name}`;
  const found = bytes.indexOf(field);
  const at = found + field.length;
  if (found < 0 || at + 5 > snapshot.length) return undefined;
  const view = new DataView(snapshot.buffer, snapshot.byteOffset, snapshot.length);
  const kind = view.getUint8(at);
  if (kind < 0x40) return bytes.slice(at + 1, at + 1 + kind);
  if (kind === 0xc0) return String(view.getInt8(at + 1));
  if (kind === 0xc1) return String(view.getInt16(at + 1, true));
  return kind === 0xc2 ? String(view.getInt32(at + 1, true)) : undefined;
}

const HEADER_BYTES = 'REDIS0012'.length;
const FIELD = 0xfa;
const END = 0xff;

/** Whether a snapshot ends right after those fields, so that it has no keys, no functions and no data of modules. */
export function isEmptySnapshot(snapshot: Uint8Array): boolean {
  const afterString = (at: number): number => {
    const kind = snapshot[at] ?? Number.NaN;
    if (kind < 0x40) return at + 1 + kind;
    return kind >= 0xc0 && kind <= 0xc2 ? at + 1 + 2 ** (kind - 0xc0) : Number.NaN;
  };
  let at = HEADER_BYTES;
  while (snapshot[at] === FIELD) at = afterString(afterString(at + 1));
  return snapshot[at] === END;
}
