import type { ConfigChange } from '../../core/model/config/edit';
import type { NodeSnapshot } from '../../core/model/snapshot';

/** Values by the name of their setting, as servers report them. */
export type SettingValues = ReadonlyMap<string, string>;

/** The differences that the nodes have after a rolling restart. */
export interface RollingRestartChange {
  readonly image?: string | undefined;
  /** For data nodes only. */
  readonly config?: ConfigChange | undefined;
}

/** Podman lists images with their registry and tag. */
const shortImageName = (image: string): string =>
  image.replace(/^(docker\.io\/|localhost\/)?(library\/)?/, '').replace(/:latest$/, '');

export const needsImageChange = ({ container }: NodeSnapshot, { image }: RollingRestartChange): boolean =>
  image !== undefined && container !== undefined && shortImageName(container.image) !== shortImageName(image);

export const isDataNode = ({ intendedRole: intended }: NodeSnapshot): boolean => intended !== 'sentinel';
