import type { Text } from '../../core/model/text';

/** A button of a notification. */
export interface NotificationButton {
  readonly title: string;
  readonly run: () => unknown;
}

export interface Notice {
  readonly message: Text;
  readonly severity?: 'warning' | 'error';
  readonly buttons?: readonly NotificationButton[];
}
