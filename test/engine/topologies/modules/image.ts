import { chosenImage } from '../../../lab/chosen-image';

const chosen: string = chosenImage() ?? '';

/**
 * The official image has the modules, and the one built from Debian's packages only RediSearch 1. LAB_IMAGE counts only
 * if it is to have modules: those of Valkey, and of Redis before 8, load none.
 */
export const IMAGE: string =
  process.env.LAB_MODULES_IMAGE || (/^redis(:(?![67]\b)|$)/.test(chosen) ? chosen : 'redis:8.0');
