// The code that any command may need, but few do. One import() for all of it keeps the bundler from splitting the rest
// into many small files.

export { importIntoTopology } from './backup/backup';
export { findImportData, imageForImportSources } from './backup/data-sources';
export { undoLeftoverChanges } from './temporary-changes/undo-leftover-changes';
export { loadTopologyFile } from './topology-file/load-topology-file';
