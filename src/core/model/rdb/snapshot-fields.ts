/**
 * One of the fields at the beginning of a snapshot (rdb.c, rdbSaveInfoAuxFields). Its value is a short string, or one
 * that looked like a number and was written as 1, 2 or 4 bytes.
 */
export function readRdbAuxField(rdb: Uint8Array, name: string): string | undefined {
  const bytes = Array.from(rdb, (byte) => String.fromCharCode(byte)).join('');
  const field = `\xfa${String.fromCharCode(name.length)}${name}`;
  const fieldOffset = bytes.indexOf(field);
  const offset = fieldOffset + field.length;
  if (fieldOffset < 0 || offset + 5 > rdb.length) return undefined;
  const view = new DataView(rdb.buffer, rdb.byteOffset, rdb.length);
  const encoding = view.getUint8(offset);
  if (encoding < 0x40) return bytes.slice(offset + 1, offset + 1 + encoding);
  if (encoding === 0xc0) return String(view.getInt8(offset + 1));
  if (encoding === 0xc1) return String(view.getInt16(offset + 1, true));
  return encoding === 0xc2 ? String(view.getInt32(offset + 1, true)) : undefined;
}

const HEADER_BYTES = 'REDIS0012'.length;
const RDB_OPCODE_AUX = 0xfa;
const RDB_OPCODE_EOF = 0xff;

/** Whether a snapshot ends right after those fields, so that it has no keys, no functions and no data of modules. */
export function isEmptyRdb(rdb: Uint8Array): boolean {
  const skipString = (offset: number): number => {
    const encoding = rdb[offset] ?? Number.NaN;
    if (encoding < 0x40) return offset + 1 + encoding;
    return encoding >= 0xc0 && encoding <= 0xc2 ? offset + 1 + 2 ** (encoding - 0xc0) : Number.NaN;
  };
  let at = HEADER_BYTES;
  while (rdb[at] === RDB_OPCODE_AUX) at = skipString(skipString(at + 1));
  return rdb[at] === RDB_OPCODE_EOF;
}
