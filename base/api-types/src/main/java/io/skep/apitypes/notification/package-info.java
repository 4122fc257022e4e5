/** Notification channels. */
@NullMarked
package io.skep.apitypes.notification;

import org.jspecify.annotations.NullMarked;
