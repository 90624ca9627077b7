import { AOF_LOADING_DEFAULT_USER_LINE } from '../model/config/acl';

/** Corrects the default user in the configuration of a data node that release 1.4 or an earlier one has created. */
export const withUpgradedDefaultUser = (conf: string): string =>
  conf.replace(/^user default off (?:[a-z-]+ )*-@all$/m, AOF_LOADING_DEFAULT_USER_LINE);

/** Whether the rules of a sentinel's default user let everyone change it, as up to release 1.8. */
export const allowsAllWithoutPassword = (rules: readonly string[]): boolean =>
  ['on', 'nopass', '+@all'].every((rule) => rules.includes(rule));
