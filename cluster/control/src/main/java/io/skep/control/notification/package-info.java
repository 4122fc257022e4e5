/** Notification channels, and the decisions about which messages they get. */
@NullMarked
package io.skep.control.notification;

import org.jspecify.annotations.NullMarked;
