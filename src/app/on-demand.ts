// What every command may need, and hardly any does. One import() for all of it keeps the bundler from splitting the rest
// into many small files.

export { findData } from '../operations/backup/data-sources';
export { imageForSources } from '../operations/backup/image-for-sources';
export { endLeftLockouts } from '../operations/lockout/admit-clients';
export { importIntoTopology } from './backup/backup';
export { loadTopologyFile } from './topology-file/load-topology-file';
