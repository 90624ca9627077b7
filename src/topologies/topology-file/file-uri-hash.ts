import { createHash } from 'node:crypto';

/**
 * A hash that identifies a file in the labels of the topology created from it. The path itself would be visible to
 * everyone who uses the engine.
 * @param uri a VS Code URI. Node's file URLs differ in some characters, and in the drives of Windows.
 */
export const hashFileUri = (uri: { toString(): string }): string =>
  createHash('sha256').update(uri.toString()).digest('hex').slice(0, 16);
