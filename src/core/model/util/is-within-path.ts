/** Whether a folder is the mount point itself or lies below it. */
export const isWithinPath = (folder: string, mountPoint: string): boolean =>
  `${folder}/`.startsWith(`${mountPoint}/`);
